package etcd

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// A type with more methods has more than one job. state.Observed only answers questions.
func TestTypesHaveFewMethods(t *testing.T) {
	const maxMethods = 45
	methods := map[string]int{}
	noError(t, filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, declaration := range file.Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Recv != nil {
				methods[file.Name.Name+"."+strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")]++
			}
		}
		return nil
	}))
	for name, count := range methods {
		if count > maxMethods && name != "state.Observed" {
			t.Errorf("%s has %d methods, and the limit is %d", name, count, maxMethods)
		}
	}
}
