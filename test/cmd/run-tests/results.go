package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/test/tiers"
)

// resultsFile has a line for each run of a slice. It is not in bin/test-results, which make clean removes.
const resultsFile = "bin/slice-results.jsonl"

// result is how one run of a slice ended.
type result struct {
	Key    string `json:"key"`
	Name   string `json:"name"`
	Commit string `json:"commit"`
	// Dirty is set if the files differed from the commit before or after the run.
	Dirty    bool      `json:"dirty,omitempty"`
	Settings []string  `json:"settings,omitempty"`
	Passed   bool      `json:"passed"`
	Minutes  float64   `json:"minutes"`
	Ended    time.Time `json:"ended"`
}

// journal keeps the results of the slices in the repository at root.
type journal struct {
	root string
	plan *tiers.Plan
}

// settings returns the variables that can make a test skip itself or check less.
func settings() []string {
	all := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return !strings.HasPrefix(v, "QUORATE_") || strings.HasPrefix(v, "QUORATE_DOWNLOADS")
	})
	slices.Sort(all)
	return all
}

func (j journal) git(ctx context.Context, args ...string) (string, error) {
	cmd := command(ctx, "git", append([]string{"-C", j.root}, args...)...)
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(complaint.Bytes()))
	}
	return strings.TrimRight(string(out), "\n\x00"), nil
}

// checkout returns the current commit, and whether any file differs from it or is new.
func (j journal) checkout(ctx context.Context) (commit string, dirty bool, err error) {
	if commit, err = j.git(ctx, "rev-parse", "HEAD"); err != nil {
		return "", false, err
	}
	changes, err := j.git(ctx, "status", "--porcelain", "--untracked-files=normal")
	return commit, changes != "", err
}

// record runs a slice and writes down how it ended. A run that was interrupted has no result.
func (j journal) record(ctx context.Context, s tiers.Slice, run func(context.Context, tiers.Slice) error) error {
	commit, dirty, err := j.checkout(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	failure := run(ctx, s)
	if ctx.Err() != nil {
		return errors.Join(failure, ctx.Err())
	}
	commitAfter, dirtyAfter, err := j.checkout(ctx)
	if err != nil {
		return errors.Join(failure, err)
	}
	return errors.Join(failure, j.append(result{
		Key: s.Key(), Name: s.Name, Commit: commit, Dirty: dirty || dirtyAfter || commit != commitAfter, Settings: settings(),
		Passed: failure == nil, Minutes: time.Since(began).Minutes(), Ended: time.Now().UTC(),
	}))
}

func (j journal) append(r result) error {
	name := filepath.Join(j.root, resultsFile)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return fmt.Errorf("record the result: %w", err)
	}
	file, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("record the result: %w", err)
	}
	return errors.Join(json.NewEncoder(file).Encode(r), file.Close())
}

// runs returns the results of a slice, oldest first.
func (j journal) runs(s tiers.Slice) (runs []result, _ error) {
	content, err := os.ReadFile(filepath.Join(j.root, resultsFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the results: %w", err)
	}
	for i, line := range slices.Collect(bytes.Lines(content)) {
		var r result
		if err := json.Unmarshal(line, &r); err != nil {
			return nil, fmt.Errorf("%s:%d: %w: delete that line", resultsFile, i+1, err)
		}
		if r.Key == s.Key() {
			runs = append(runs, r)
		}
	}
	return runs, nil
}

// standing is what the results say about a slice in the current checkout.
type standing struct {
	last result
	// counts is set if the last run passed, and nothing that it covers has changed since.
	counts bool
	text   string
}

func (j journal) standing(ctx context.Context, s tiers.Slice) (standing, error) {
	runs, err := j.runs(s)
	if err != nil || len(runs) == 0 {
		return standing{text: "not run"}, err
	}
	last := runs[len(runs)-1]
	if !last.Passed {
		return standing{last: last, text: "FAILED"}, nil
	}
	why, err := j.outdated(ctx, s, last)
	if err != nil || why != "" {
		return standing{last: last, text: "outdated: " + why}, err
	}
	// A pass on repetition must not hide a failure of the same code.
	if slices.ContainsFunc(runs, func(r result) bool { return !r.Passed && !r.Dirty && r.Commit == last.Commit }) {
		return standing{last, true, "passed, after it failed at the same commit"}, nil
	}
	return standing{last, true, "passed"}, nil
}

// outdated returns why a pass says nothing about the current checkout, or an empty string.
func (j journal) outdated(ctx context.Context, s tiers.Slice, r result) (string, error) {
	_, dirty, err := j.checkout(ctx)
	switch {
	case err != nil:
		return "", err
	case dirty:
		return "there are uncommitted changes", nil
	case r.Dirty:
		return "it ran with uncommitted changes", nil
	case !slices.Equal(r.Settings, settings()):
		return fmt.Sprintf("it ran with other settings: %v", r.Settings), nil
	}
	changed, err := j.git(ctx, "diff", "--name-only", "--no-renames", "-z", "--end-of-options", r.Commit, "HEAD", "--")
	if err != nil {
		return "its commit cannot be compared with this one", ctx.Err() //nolint:nilerr // A rebase may have dropped the commit.
	}
	for file := range strings.SplitSeq(changed, "\x00") {
		if file != "" && j.plan.Covers(s, file) {
			return file + " has changed", nil
		}
	}
	return "", nil
}

// pending returns the slices that have no pass that counts.
func (j journal) pending(ctx context.Context, all []tiers.Slice) (pending []tiers.Slice, _ error) {
	for _, s := range all {
		now, err := j.standing(ctx, s)
		if err != nil {
			return nil, err
		}
		if !now.counts {
			pending = append(pending, s)
		}
	}
	return pending, nil
}

// print writes a Markdown table of the slices.
func (j journal) print(ctx context.Context, out io.Writer, all []tiers.Slice) error {
	table, passed, left := "| slice | commit | result | minutes |\n| --- | --- | --- | --- |\n", 0, 0.0
	for _, s := range all {
		now, err := j.standing(ctx, s)
		if err != nil {
			return err
		}
		minutes := ""
		if now.last.Commit != "" {
			minutes = fmt.Sprintf("%.1f", now.last.Minutes)
		}
		table += fmt.Sprintf("| %s | %.8s | %s | %s |\n", s.Name, now.last.Commit, now.text, minutes)
		if now.counts {
			passed++
		} else {
			left += s.Minutes
		}
	}
	_, err := fmt.Fprintf(out, "%s\n%d of %d slices have passed. The others take about %.0f minutes.\n", table, passed, len(all), left)
	return err
}
