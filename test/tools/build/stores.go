package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// aptTimeout bounds the download and the unpacking of Debian packages.
const aptTimeout = 15 * time.Minute

// condaStores are the object stores that come from conda-forge.
var condaStores = map[string]condaPackage{
	"minio":     {"minio-server", "2025.01.20.14.49.07"},
	"garage":    {"garage", "2.2.0"},
	"seaweedfs": {"seaweedfs", "4.18"},
}

// installStore installs an object store, and prints the folder that contains its bin folder.
func installStore(ctx context.Context, root, name string, stdout, stderr io.Writer) error {
	dir := filepath.Join(root, "bin", name)
	var err error
	switch pkg, isConda := condaStores[name]; {
	case isConda:
		dir += "-" + pkg.version
		err = pkg.installOnce(ctx, dir, stderr)
	case name == "ceph":
		err = fillOnce(ctx, dir, stderr, func(partial string) error {
			return unpackDebian(ctx, partial, "radosgw", "ceph-mon", "ceph-osd", "ceph-base", "ceph-common")
		})
		dir = filepath.Join(dir, "usr")
	default:
		err = errors.New("the known stores are minio, garage, seaweedfs and ceph")
	}
	if err != nil {
		return fmt.Errorf("install the object store %s: %w", name, err)
	}
	_, err = fmt.Fprintln(stdout, dir)
	return err
}

// installProxy installs the HTTP proxy that tests put in front of an object store, and prints its folder.
func installProxy(ctx context.Context, root string, stdout, stderr io.Writer) error {
	dir := filepath.Join(root, "bin", "tinyproxy")
	if err := fillOnce(ctx, dir, stderr, func(partial string) error { return unpackDebian(ctx, partial, "tinyproxy-bin") }); err != nil {
		return fmt.Errorf("install Tinyproxy: %w", err)
	}
	_, err := fmt.Fprintln(stdout, filepath.Join(dir, "usr", "bin"))
	return err
}

// unpackDebian unpacks packages into dir, with the dependencies that this machine lacks.
// Installing them would need root, and would start their services.
func unpackDebian(ctx context.Context, dir string, packages ...string) error {
	ctx, cancel := context.WithTimeout(ctx, aptTimeout)
	defer cancel()
	downloads := filepath.Join(dir, "downloads")
	if err := os.MkdirAll(downloads, 0o755); err != nil {
		return err
	}
	defer os.RemoveAll(downloads)
	output := func(program string, args ...string) (string, error) {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Dir, cmd.WaitDelay = downloads, 2*time.Second
		out, err := cmd.CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("%s %s: %w: %s", program, args[0], err, bytes.TrimSpace(out))
		}
		return string(out), nil
	}
	simulation, err := output("apt-get", append([]string{"install", "--simulate", "--reinstall", "--no-install-recommends"}, packages...)...)
	if err != nil {
		return fmt.Errorf("find the packages, which needs Debian and a recent apt-get update: %w", err)
	}
	download := []string{"download", "-qq"}
	for line := range strings.Lines(simulation) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == "Inst" {
			download = append(download, fields[1])
		}
	}
	if _, err := output("apt-get", download...); err != nil {
		return err
	}
	files, err := os.ReadDir(downloads)
	if err != nil {
		return err
	}
	for _, file := range files {
		if _, err := output("dpkg", "--extract", file.Name(), dir); err != nil {
			return err
		}
	}
	return nil
}
