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

// patchTalos gives the EPHEMERAL volume of a container a location, without which Talos refuses to reset it.
// An overlay cannot replace a file of the module cache, so work gets a copy of the module and a go.mod that uses it.
func patchTalos(ctx context.Context, module, work string) error {
	const (
		file   = "internal/app/machined/pkg/controllers/block/internal/volumes/locate.go"
		anchor = "func handleSimpleVolumeTypes(vc ManagerContext) bool {\n"
		added  = `if vc.Cfg.Metadata().ID() == "EPHEMERAL" { vc.Status.Location = "/dev/simulated" }` + "\n"
	)
	download := exec.CommandContext(ctx, "go", "mod", "download", "-json", talosModule)
	download.Dir = module
	out, err := download.Output()
	var found struct{ Dir string }
	if err = errors.Join(err, json.Unmarshal(out, &found)); err != nil {
		return fmt.Errorf("download Talos: %w: %s", err, out)
	}
	copied := filepath.Join(work, "talos")
	if err := errors.Join(os.RemoveAll(work), os.CopyFS(copied, os.DirFS(found.Dir))); err != nil {
		return fmt.Errorf("copy Talos: %w", err)
	}
	edit := func(from, to string, change func([]byte) []byte) error {
		content, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		return os.WriteFile(to, change(content), 0o644)
	}
	var missing error
	err = errors.Join(
		edit(filepath.Join(copied, file), filepath.Join(copied, file), func(source []byte) []byte {
			if !bytes.Contains(source, []byte(anchor)) {
				missing = fmt.Errorf("%s has no line %q", file, anchor)
			}
			return bytes.Replace(source, []byte(anchor), []byte(anchor+added), 1)
		}),
		edit(filepath.Join(module, "go.mod"), filepath.Join(work, "go.mod"), func(mod []byte) []byte {
			return fmt.Appendf(mod, "replace %s => %q\n", talosModule, copied)
		}),
		edit(filepath.Join(module, "go.sum"), filepath.Join(work, "go.sum"), bytes.Clone),
	)
	if err = errors.Join(err, missing); err != nil {
		return fmt.Errorf("patch Talos: %w", err)
	}
	return nil
}
