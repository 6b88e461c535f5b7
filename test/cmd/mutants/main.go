// Command mutants measures how well the tests find faults. It draws random mutants, each a
// negated condition or a dropped call, and runs the quick tests of the mutated package and of its
// controller against each. It runs in the repository's root and changes no source file.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/test/tiers"
)

// folders hold the code that is mutated.
var folders = []string{"guard", "webhooks", "reconcilers"}

// mutant replaces the bytes from start to end of a file.
type mutant struct {
	file             string
	line, start, end int
	replacement      string
}

func main() {
	count := flag.Int("count", 20, "number of mutants")
	seed := flag.Uint64("seed", 0, "seed of the draw; 0 picks one")
	flag.Parse()
	for *seed == 0 {
		*seed = rand.Uint64N(1_000_000)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, *count, *seed); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, count int, seed uint64) error {
	root := os.DirFS(".")
	plan, err := tiers.Load(root)
	if err != nil {
		return err
	}
	all, err := findMutants(root)
	if err != nil {
		return err
	}
	if count < 1 || count > len(all) {
		return fmt.Errorf("-count is %d: give a number from 1 to %d", count, len(all))
	}
	fmt.Printf("%d of %d mutants, seed %d\n", count, len(all), seed)
	found := 0
	for i, drawn := range rand.New(rand.NewPCG(seed, 0)).Perm(len(all))[:count] {
		m := all[drawn]
		copied := filepath.Join("bin", "mutants", fmt.Sprint(i+1, ".go.txt"))
		fmt.Printf("%2d. %s:%d: %.100s\n", i+1, m.file, m.line, strings.Join(strings.Fields(m.replacement), " "))
		failed := false
		for _, dir := range testedBy(path.Dir(m.file)) {
			if failed, err = m.test(ctx, copied, dir, plan.Tests(dir, tiers.Quick)); err != nil {
				return err
			} else if failed {
				break
			}
		}
		if failed {
			found++
			fmt.Println("    found")
		} else {
			fmt.Printf("    SURVIVED. To try the other tests: cp %s %s && make test\n", copied, m.file)
		}
	}
	fmt.Printf("%d of %d were found by the tests of their package or its controller (seed %d)\n", found, count, seed)
	return nil
}

// testedBy returns the packages whose tests run against a mutant in dir. The internal packages of a
// controller are mostly tested through whole reconciles.
func testedBy(dir string) []string {
	switch owner, _, isInternal := strings.Cut(dir, "/internal/"); {
	case !isInternal:
		return []string{dir}
	case owner == "reconcilers":
		return []string{dir, "reconcilers/cluster", "reconcilers/machine"}
	default:
		return []string{dir, owner}
	}
}

// findMutants returns all possible mutants, in an order that depends only on the sources.
func findMutants(root fs.FS) ([]mutant, error) {
	var all []mutant
	for _, folder := range folders {
		err := fs.WalkDir(root, folder, func(file string, _ fs.DirEntry, err error) error {
			// Packages such as disktest only serve tests.
			if err != nil || path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || strings.HasSuffix(path.Dir(file), "test") {
				return err
			}
			source, err := fs.ReadFile(root, file)
			if err != nil {
				return err
			}
			mutants, err := mutantsOf(file, source)
			all = append(all, mutants...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func mutantsOf(file string, source []byte) ([]mutant, error) {
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var mutants []mutant
	add := func(node ast.Node, format string) {
		start, end := positions.Position(node.Pos()), positions.Position(node.End())
		mutants = append(mutants, mutant{file, start.Line, start.Offset, end.Offset, fmt.Sprintf(format, source[start.Offset:end.Offset])})
	}
	ast.Inspect(parsed, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.IfStmt:
			add(node.Cond, "!(%s)")
		case *ast.ExprStmt:
			if _, isCall := node.X.(*ast.CallExpr); isCall {
				add(node, "if false { %s }") // its variables and imports stay in use
			}
		}
		return true
	})
	return mutants, nil
}

// test writes the mutated file to copied, and reports whether one of the tests in dir fails with it.
func (m mutant) test(ctx context.Context, copied, dir string, tests []string) (failed bool, err error) {
	source, err := os.ReadFile(m.file)
	if err != nil {
		return false, err
	}
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{m.file: copied}})
	if err != nil {
		return false, err
	}
	if err := os.MkdirAll(filepath.Dir(copied), 0o755); err != nil {
		return false, err
	}
	for file, content := range map[string][]byte{
		copied:           fmt.Append(nil, string(source[:m.start]), m.replacement, string(source[m.end:])),
		copied + ".json": overlay,
	} {
		if err := os.WriteFile(file, content, 0o644); err != nil {
			return false, err
		}
	}
	out, err := exec.CommandContext(ctx, "go", "test", "-short", "-failfast", "-timeout=3m", "-overlay="+copied+".json",
		"-run=^("+strings.Join(tests, "|")+")$", "./"+dir).CombinedOutput()
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if bytes.Contains(out, []byte("[build failed]")) || bytes.Contains(out, []byte("[setup failed]")) {
		return false, fmt.Errorf("the mutant does not compile:\n%s", out)
	}
	return err != nil, os.WriteFile(copied+".log", out, 0o644)
}
