package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// installAzurite installs the packages of test/tools/azurite's lock file, and prints their folder.
// The folder is named after that file, and appears only when it is complete.
func installAzurite(ctx context.Context, root string, stdout, stderr io.Writer) error {
	source := filepath.Join(root, "test", "tools", "azurite")
	pins, err := os.ReadFile(filepath.Join(source, "package-lock.json"))
	if err != nil {
		return fmt.Errorf("read the pinned version of Azurite: %w", err)
	}
	sum := sha256.Sum256(pins)
	dir := filepath.Join(root, "bin", fmt.Sprintf("azurite-%x", sum[:6]))
	err = fillOnce(ctx, dir, stderr, func(partial string) error {
		if err := os.CopyFS(partial, os.DirFS(source)); err != nil {
			return err
		}
		cmd := exec.CommandContext(ctx, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier", "--loglevel=error")
		cmd.Dir, cmd.Stdout, cmd.Stderr = partial, stderr, stderr
		return cmd.Run()
	})
	if err != nil {
		return fmt.Errorf("install Azurite, which needs Node.js and npm: %w", err)
	}
	_, err = fmt.Fprintln(stdout, dir)
	return err
}
