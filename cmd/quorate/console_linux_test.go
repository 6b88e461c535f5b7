package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
)

func TestLoginLinkIsOnNoCommandLine(t *testing.T) {
	dir := t.TempDir()
	arguments := filepath.Join(dir, "arguments")
	if err := syscall.Mkfifo(arguments, 0o600); err != nil {
		t.Fatal(err)
	}
	//nolint:gosec // It stands in for the program that opens the browser.
	if err := os.WriteFile(filepath.Join(dir, "xdg-open"), []byte("#!/bin/sh\necho \"$@\" >"+arguments+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	cmd := &cobra.Command{}
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	links := &linkPrinter{cmd: cmd, opensBrowser: true}
	links.print("http://127.0.0.1:8417/?token=first")

	given, err := os.ReadFile(arguments)
	if err != nil || strings.Contains(string(given), "first") {
		t.Fatalf("the command line is %q: %v", given, err)
	}
	page := strings.TrimPrefix(strings.TrimSpace(string(given)), "file://")
	content, _ := os.ReadFile(page)
	if info, err := os.Stat(page); err != nil || info.Mode().Perm() != 0o600 || !strings.Contains(string(content), "token=first") {
		t.Errorf("the page is %v with %q: %v", info, content, err)
	}
	links.print("http://127.0.0.1:8417/?token=second")
	if _, err := os.Stat(page); !os.IsNotExist(err) {
		t.Errorf("the page of a used link is left: %v", err)
	}
}
