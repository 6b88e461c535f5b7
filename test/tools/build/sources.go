package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// downloadsVariable limits where prebuilt programs may come from: "on" (the default) allows
// official releases and conda-forge, "conda" only conda-forge, and "off" neither.
const downloadsVariable = "QUORATE_DOWNLOADS"

// source provides prebuilt programs.
type source interface {
	// take installs the jobs that it can into the plan's folder, and returns the others.
	take(ctx context.Context, p *plan, jobs []job, show *progress) ([]job, error)
}

// installer fills the folders of plans.
type installer struct {
	root     string
	official *downloads // nil if official releases are switched off
	prebuilt []source   // in order of preference
	stderr   io.Writer
}

func newInstaller(root string, stderr io.Writer) (*installer, error) {
	in := &installer{root: root, stderr: stderr}
	switch value := os.Getenv(downloadsVariable); value {
	case "off":
		return in, nil
	case "", "on":
		var err error
		if in.official, err = newDownloads(root); err != nil {
			return nil, err
		}
		in.prebuilt = append(in.prebuilt, in.official)
	case "conda":
	default:
		return nil, fmt.Errorf("%s=%s: give on, conda or off", downloadsVariable, value)
	}
	if c := newConda(); c != nil {
		in.prebuilt = append(in.prebuilt, c)
	}
	return in, nil
}

// install provides what the plan's folder lacks, and compiles only what no source has.
func (in *installer) install(ctx context.Context, p *plan) error {
	_, err := in.fill(ctx, p, append(slices.Clone(in.prebuilt), compiler{}))
	return err
}

// fill asks the sources in order for what the plan's folder lacks, and reports whether the
// folder is complete. A complete folder is used at once, even while another is being filled.
func (in *installer) fill(ctx context.Context, p *plan, sources []source) (complete bool, err error) {
	jobs, err := p.missing()
	if err != nil || len(jobs) == 0 || len(sources) == 0 {
		return len(jobs) == 0, err
	}
	if err := os.MkdirAll(p.dir, 0o755); err != nil {
		return false, fmt.Errorf("make the folder for the binaries: %w", err)
	}
	unlock, err := lock(ctx, filepath.Join(in.root, "bin", ".tools.lock"), in.stderr)
	if err != nil {
		return false, err
	}
	defer unlock()
	// The process that held the lock may have done the work.
	if jobs, err = p.missing(); err != nil {
		return false, err
	}
	show := newProgress(in.stderr)
	for _, s := range sources {
		if jobs, err = s.take(ctx, p, jobs, show); err != nil {
			return false, err
		}
	}
	return len(jobs) == 0, nil
}

// onlyOnRequest is never the default, so that make test-oldest does not change what later tests run on.
const onlyOnRequest = "1.33"

// chooseMinor returns the Kubernetes minor to use when none was asked for: one that is
// installed, else the newest that is available prebuilt. If Kubernetes has to be compiled,
// it is the newest minor, which shares client-go with the product in Go's build cache.
func (in *installer) chooseMinor(ctx context.Context) (string, error) {
	minors, err := kubeMinors(filepath.Join(in.root, "test", "tools"))
	if err != nil {
		return "", err
	}
	minors = slices.DeleteFunc(minors, func(minor string) bool { return minor == onlyOnRequest })
	newestFirst := slices.Clone(minors)
	slices.Reverse(newestFirst)
	for _, pass := range []struct {
		minors  []string
		sources []source
	}{
		{minors, nil}, // oldest first, so that a run of the long tier does not change the choice
		{newestFirst, in.prebuilt},
	} {
		for _, minor := range pass.minors {
			p, err := makePlan(in.root, minor)
			if err != nil {
				return "", err
			}
			p.targets = slices.DeleteFunc(p.targets, func(t target) bool { return !strings.HasPrefix(t.name, "kube") })
			if complete, err := in.fill(ctx, p, pass.sources); complete || err != nil {
				return minor, err
			}
		}
	}
	return newestFirst[0], nil
}
