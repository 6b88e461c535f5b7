package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

const talosModule = "github.com/siderolabs/talos"

// talosPlan returns the plan for machined, the first process of a Talos node. Its makers publish it only
// inside images, so it is always compiled.
func talosPlan(root string) (*plan, error) {
	module := filepath.Join(root, "test", "tools", "talos")
	version, err := pinned(module, talosModule)
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(root, "bin", "talos-"+version)
	work := filepath.Join(dir, "_source")
	return &plan{dir: dir, targets: []target{{
		name: "machined", version: version, module: module, pkg: talosModule + "/internal/app/machined",
		flags:   []string{"-modfile=" + filepath.Join(work, "go.mod"), "-tags=tcell_minimal,grpcnotrace", "-ldflags=-s -w"},
		prepare: func(ctx context.Context) error { return patchTalos(ctx, module, work) },
	}}}, nil
}

// patch replaces one text in a file of a module.
type patch struct{ module, file, before, after string }

const locateVolume = "func handleSimpleVolumeTypes(vc ManagerContext) bool {\n"

var talosPatches = []patch{
	// Talos refuses to reset the EPHEMERAL volume of a container unless it has a location.
	{talosModule, "internal/app/machined/pkg/controllers/block/internal/volumes/locate.go", locateVolume,
		locateVolume + `if vc.Cfg.Metadata().ID() == "EPHEMERAL" { vc.Status.Location = "/dev/simulated" }` + "\n"},
	// This library does not compile with a Go that it does not know. Only debug builds run the file's code.
	{"github.com/siderolabs/go-debug", "debug_on_124.go", " && !go1.27", ""},
}

// patchTalos gives work patched copies of the modules, and a go.mod that uses them, because an overlay cannot
// replace a file of the module cache.
func patchTalos(ctx context.Context, module, work string) error {
	mod, modErr := os.ReadFile(filepath.Join(module, "go.mod"))
	sum, sumErr := os.ReadFile(filepath.Join(module, "go.sum"))
	if err := errors.Join(modErr, sumErr, os.RemoveAll(work)); err != nil {
		return fmt.Errorf("patch Talos: %w", err)
	}
	for _, p := range talosPatches {
		copied := filepath.Join(work, filepath.Base(p.module))
		if err := p.apply(ctx, module, copied); err != nil {
			return fmt.Errorf("patch %s: %w", p.module, err)
		}
		mod = fmt.Appendf(mod, "replace %s => %q\n", p.module, copied)
	}
	return errors.Join(os.WriteFile(filepath.Join(work, "go.mod"), mod, 0o644), os.WriteFile(filepath.Join(work, "go.sum"), sum, 0o644))
}

// apply copies the version of the module that pinnedBy requires, and edits the copy.
func (p patch) apply(ctx context.Context, pinnedBy, copied string) error {
	download := exec.CommandContext(ctx, "go", "mod", "download", "-json", p.module)
	download.Dir = pinnedBy
	out, err := download.Output()
	var found struct{ Dir string }
	if err = errors.Join(err, json.Unmarshal(out, &found)); err != nil {
		return fmt.Errorf("download the module: %w: %s", err, out)
	}
	if err := os.CopyFS(copied, os.DirFS(found.Dir)); err != nil {
		return err
	}
	file := filepath.Join(copied, p.file)
	source, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if !bytes.Contains(source, []byte(p.before)) {
		return fmt.Errorf("%s does not contain %q", p.file, p.before)
	}
	return os.WriteFile(file, bytes.Replace(source, []byte(p.before), []byte(p.after), 1), 0o644)
}
