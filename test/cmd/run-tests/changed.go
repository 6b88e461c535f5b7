package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/quorate/quorate/test/tiers"
)

// changedFiles returns the files that differ from the commit where HEAD left base, including uncommitted and new ones.
func (j journal) changedFiles(ctx context.Context, base string) ([]string, error) {
	changed, err := j.git(ctx, "diff", "--name-only", "--no-renames", "-z", "--merge-base", "--end-of-options", base, "--")
	if err != nil {
		return nil, fmt.Errorf("compare with %s (BASE=COMMIT names another base): %w", base, err)
	}
	added, err := j.git(ctx, "ls-files", "--others", "--exclude-standard", "-z")
	return strings.FieldsFunc(changed+"\x00"+added, func(r rune) bool { return r == 0 }), err
}

// planChanged prints and returns the slices that the changes since base need.
func (j journal) planChanged(ctx context.Context, out io.Writer, base string) ([]tiers.Slice, error) {
	files, err := j.changedFiles(ctx, base)
	if err != nil {
		return nil, err
	}
	needs, err := j.plan.Needs(os.DirFS(j.root), files)
	if err != nil {
		return nil, err
	}
	var needed []tiers.Slice
	var minutes float64
	for _, need := range needs {
		fmt.Fprintf(out, "%s, for %s\n", need.Slice, need.File)
		needed, minutes = append(needed, need.Slice), minutes+need.Minutes
	}
	fmt.Fprintf(out, "== files changed since %s: %d. Slices that they need: %d, about %.0f min\n", base, len(files), len(needed), minutes)
	return needed, nil
}
