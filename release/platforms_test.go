package main

import (
	"os"
	"runtime"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestOtherPlatformsCompile type-checks the programs and all that they import, for each platform
// but this one. That finds a missing file or system call in a small part of a build's time.
func TestOtherPlatformsCompile(t *testing.T) {
	for _, p := range platforms {
		if p == (platform{runtime.GOOS, runtime.GOARCH}) {
			continue
		}
		t.Run(p.String(), func(t *testing.T) {
			var patterns []string
			for _, name := range p.programs() {
				patterns = append(patterns, "./cmd/"+name)
			}
			loaded, err := packages.Load(&packages.Config{
				Context: t.Context(), Dir: "..", Env: append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch),
				// With syntax and dependencies it reads the sources, and compiles nothing.
				Mode: packages.NeedName | packages.NeedImports | packages.NeedDeps | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesSizes,
			}, patterns...)
			if err != nil || len(loaded) != len(patterns) {
				t.Fatalf("loaded %d of %d programs: %v", len(loaded), len(patterns), err)
			}
			for each := range packages.Postorder(loaded) {
				for _, err := range each.Errors {
					t.Error(err)
				}
			}
		})
	}
}
