package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// compiledPackage is a line of go build -v: the path of a package that it compiles.
var compiledPackage = regexp.MustCompile(`^[\w.~-]+(/[\w.~-]+)*$`)

// build compiles programs of the repository for a platform, static and the same for
// the same commit. Without debug tables they are a third smaller. It puts their notices beside them.
func build(ctx context.Context, root, out, version string, p platform, names []string, s *step) error {
	s.doing("building")
	cmd := goCommand(ctx, root, p, names, "build", "-v", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -X main.version="+version, "-o", out+string(filepath.Separator))
	said, err := cmd.StderrPipe()
	if err != nil {
		return fmt.Errorf("start go build: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start go build: %w", err)
	}
	var complaints []string
	lines := bufio.NewScanner(said)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		if compiledPackage.MatchString(lines.Text()) {
			s.compiled.Add(1)
		} else {
			complaints = append(complaints, lines.Text())
		}
	}
	if err := cmd.Wait(); err != nil {
		if ctx.Err() != nil {
			return fmt.Errorf("go build was stopped: %w", context.Cause(ctx))
		}
		return fmt.Errorf("go build: %w\n%s", err, strings.Join(complaints, "\n"))
	}
	return writeNotices(ctx, root, out, p, names)
}

// goCommand returns a go command for these programs of the repository on a platform.
func goCommand(ctx context.Context, root string, p platform, names []string, args ...string) *exec.Cmd {
	for _, name := range names {
		args = append(args, "./cmd/"+name)
	}
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.WaitDelay = root, 10*time.Second
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}
