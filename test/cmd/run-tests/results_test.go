package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/tiers"
)

// repository is a Git repository with one slice.
type repository struct {
	journal
	t     *testing.T
	slice tiers.Slice
}

func newRepository(t *testing.T) repository {
	r := repository{journal: journal{root: t.TempDir()}, t: t}
	r.must(r.git(t.Context(), "init"))
	r.write(".gitignore", "/bin/\n")
	r.write("suite/go.mod", "module example.com/suite\n")
	r.write("suite/a_test.go", "package suite\n\nfunc TestA(t *testing.T) {}\n")
	r.commit(tiers.File, "packages: [{path: suite, default: long, minutes: 2}]")
	var err error
	r.plan, err = tiers.Load(os.DirFS(r.root))
	r.must("", err)
	r.slice = r.plan.Slices()[2]
	return r
}

func (r repository) must(_ string, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r repository) write(name, content string) {
	name = filepath.Join(r.root, name)
	r.must("", errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)))
}

func (r repository) commit(name, content string) {
	r.write(name, content)
	r.must(r.git(r.t.Context(), "add", "."))
	r.must(r.git(r.t.Context(), "-c", "user.name=Somebody", "-c", "user.email=somebody@example.com", "-c", "commit.gpgsign=false", "commit", "-m", name))
}

func (r repository) run(ctx context.Context, meanwhile func() error) error {
	return r.record(ctx, r.slice, func(context.Context, tiers.Slice) error { return meanwhile() })
}

func (r repository) pass() { r.must("", r.run(r.t.Context(), func() error { return nil })) }

func (r repository) fail() {
	failure := errors.New("a test failed")
	if err := r.run(r.t.Context(), func() error { return failure }); !errors.Is(err, failure) {
		r.t.Errorf("the run ended with %v", err)
	}
}

func TestResults(t *testing.T) {
	for _, c := range []struct {
		name, want string
		do         func(repository)
	}{
		{"no run", "not run", func(repository) {}},
		{"a pass", "passed", repository.pass},
		{"a later failure", "FAILED", func(r repository) { r.pass(); r.fail() }},
		{"a pass on repetition", "passed, after it failed at the same commit", func(r repository) { r.fail(); r.pass() }},
		{"a fix", "passed", func(r repository) { r.fail(); r.commit("a.go", ""); r.pass() }},
		{"changed code", "outdated: ä b.go has changed", func(r repository) { r.pass(); r.commit("ä b.go", "") }},
		{"a changed page", "passed", func(r repository) { r.pass(); r.commit("README.md", "") }},
		{"code that became a page", "outdated: a.go has changed", func(r repository) {
			r.commit("a.go", "package a")
			r.pass()
			r.must(r.git(r.t.Context(), "rm", "a.go"))
			r.commit("a.md", "package a")
		}},
		{"a new file", "outdated: there are uncommitted changes", func(r repository) { r.pass(); r.write("a.go", "") }},
		{"a run beside a new file", "outdated: it ran with uncommitted changes", func(r repository) {
			r.write("a.go", "")
			r.pass()
			r.must("", os.Remove(filepath.Join(r.root, "a.go")))
		}},
		{"a commit during the run", "outdated: it ran with uncommitted changes", func(r repository) {
			r.must("", r.run(r.t.Context(), func() error { r.commit("README.md", ""); return nil }))
		}},
		{"other settings", "outdated: it ran with other settings", func(r repository) { r.pass(); r.t.Setenv("QUORATE_EXAMPLE", "1") }},
		{"a lost commit", "outdated: its commit cannot be compared", func(r repository) {
			r.must("", r.append(result{Key: r.slice.Key(), Commit: strings.Repeat("1", 40), Passed: true, Settings: settings()}))
		}},
		{"an interrupt", "not run", func(r repository) {
			ctx, cancel := context.WithCancel(r.t.Context())
			if r.run(ctx, func() error { cancel(); return nil }) == nil {
				r.t.Error("an interrupted run has succeeded")
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRepository(t)
			c.do(r)
			reestimated := r.slice
			reestimated.Minutes = 30
			var table strings.Builder
			r.must("", r.print(t.Context(), &table, []tiers.Slice{reestimated}))
			if row := table.String(); !strings.Contains(row, "| suite/part-1 | ") || !strings.Contains(row, "| "+c.want) || c.want == "passed" && !strings.Contains(row, "| passed |") {
				t.Errorf("want the result %q:\n%s", c.want, row)
			}
			pending, err := r.pending(t.Context(), []tiers.Slice{reestimated})
			if err != nil || (len(pending) == 0) != strings.HasPrefix(c.want, "passed") {
				t.Errorf("these slices would run: %v, %v", pending, err)
			}
		})
	}
}
