package tiers

import (
	"crypto/sha256"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Key identifies what the slice runs. Its name, minutes and concurrency are no part of that.
func (s Slice) Key() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q %v", s.Make, s.Jobs)))[:16]
}

// pageName matches where a test's source names a Markdown page, or reads all of them.
var pageName = regexp.MustCompile(`[\w-]+\.md\b|` + regexp.QuoteMeta(allPages))

// allPages is the call that reads every page.
const allPages = "manual.ReadAll("

// Covers reports whether a change of a file, given from the repository's root, can change the result
// of a slice. When in doubt, it can: a make target may read anything.
func (p *Plan) Covers(s Slice, file string) bool {
	if s.Make != "" {
		return true
	}
	var dirs, pages []string
	for _, job := range s.Jobs {
		for _, pkg := range job.Packages {
			dir := path.Join(job.Module, pkg)
			dirs, pages = append(dirs, dir), append(pages, p.pages[dir]...)
		}
	}
	switch {
	case strings.HasSuffix(file, "_test.go"):
		return slices.Contains(dirs, path.Dir(file))
	case strings.HasSuffix(file, ".md"):
		return slices.Contains(pages, path.Base(file)) || slices.Contains(pages, allPages)
	case strings.HasPrefix(file, "test/benchmarks/"):
		return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(dir, "test/benchmarks/") })
	}
	// What File says about the slice is in its key.
	return file != File && file != ChangesFile && !strings.HasPrefix(file, ".github/")
}
