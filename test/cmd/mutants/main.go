// Command mutants measures how well the tests find faults. It draws random mutants, each a
// negated condition or a dropped call, and runs the quick tests of the mutated package and of its
// main users against each. It runs in the repository's root and changes no source file.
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
	"regexp"
	"strings"

	"github.com/quorate/quorate/test/tiers"
)

// defaultFolders hold the code that is mutated if no argument names a folder.
var defaultFolders = []string{"guard", "webhooks", "reconcilers"}

// users are the packages whose quick tests cover what a package's own tests leave out.
var users = map[string][]string{
	"internal/admission/components": {"internal/admission/doctor", "cmd/quorate/internal/manager"},
	"internal/admission/userrules":  {"cmd/quorate/internal/manager"},
}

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
	folders := flag.Args()
	if len(folders) == 0 {
		folders = defaultFolders
	}
	for *seed == 0 {
		*seed = rand.Uint64N(1_000_000)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, folders, *count, *seed); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, folders []string, count int, seed uint64) error {
	root := os.DirFS(".")
	plan, err := tiers.Load(root)
	if err != nil {
		return err
	}
	all, err := findMutants(root, folders)
	if err != nil {
		return err
	}
	if count < 1 || count > len(all) {
		return fmt.Errorf("-count is %d: give a number from 1 to %d", count, len(all))
	}
	fmt.Printf("%d of %d mutants, seed %d\n", count, len(all), seed)
	found, timeouts := 0, 0
	for i, drawn := range rand.New(rand.NewPCG(seed, 0)).Perm(len(all))[:count] {
		m := all[drawn]
		copied := filepath.Join("bin", "mutants", fmt.Sprint(i+1, ".go.txt"))
		fmt.Printf("%2d. %s:%d: %.100s\n", i+1, m.file, m.line, strings.Join(strings.Fields(m.replacement), " "))
		failure := ""
		for _, dir := range testedBy(path.Dir(m.file)) {
			if failure, err = m.test(ctx, copied, dir, plan.Tests(dir, tiers.Quick)); err != nil {
				return err
			} else if failure != "" {
				break
			}
		}
		switch failure {
		case timedOut:
			timeouts++
			fmt.Printf("    TIMED OUT. %s.log shows whether a test hung or the machine was slow\n", copied)
		case "":
			fmt.Printf("    SURVIVED. To try the other tests: cp %s %s && make test\n", copied, m.file)
		default:
			found++
			fmt.Println("    found by", failure)
		}
	}
	fmt.Printf("%d of %d were found by the tests of their package or its users, and %d timed out (seed %d)\n", found, count, timeouts, seed)
	return nil
}

// testedBy returns the packages whose tests run against a mutant in dir. The internal packages of a
// controller are mostly tested through whole reconciles.
func testedBy(dir string) []string {
	switch owner, _, isInternal := strings.Cut(dir, "/internal/"); {
	case !isInternal:
		return append([]string{dir}, users[dir]...)
	case owner == "reconcilers":
		return []string{dir, "reconcilers/cluster", "reconcilers/machine"}
	default:
		return []string{dir, owner}
	}
}

// findMutants returns all possible mutants, in an order that depends only on the sources.
func findMutants(root fs.FS, folders []string) ([]mutant, error) {
	var all []mutant
	for _, folder := range folders {
		err := fs.WalkDir(root, path.Clean(folder), func(file string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "internal/testing/") {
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

// test writes the mutated file to copied, and runs the tests in dir with it. The failure is empty if they pass.
func (m mutant) test(ctx context.Context, copied, dir string, tests []string) (failure string, err error) {
	source, err := os.ReadFile(m.file)
	if err != nil {
		return "", err
	}
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{m.file: copied}})
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(copied), 0o755); err != nil {
		return "", err
	}
	for file, content := range map[string][]byte{
		copied:           fmt.Append(nil, string(source[:m.start]), m.replacement, string(source[m.end:])),
		copied + ".json": overlay,
	} {
		if err := os.WriteFile(file, content, 0o644); err != nil {
			return "", err
		}
	}
	out, err := exec.CommandContext(ctx, "go", "test", "-short", "-failfast", "-timeout=3m", "-overlay="+copied+".json",
		"-run=^("+strings.Join(tests, "|")+")$", "./"+dir).CombinedOutput()
	if ctx.Err() != nil {
		return "", ctx.Err()
	}
	if bytes.Contains(out, []byte("[build failed]")) || bytes.Contains(out, []byte("[setup failed]")) {
		return "", fmt.Errorf("the mutant does not compile:\n%s", out)
	}
	if err != nil {
		failure = failureIn(out)
	}
	return failure, os.WriteFile(copied+".log", out, 0o644)
}

// timedOut does not count as found, because a busy machine causes it too.
const timedOut = "a timeout"

var failedTest = regexp.MustCompile(`(?m)^--- FAIL: (\S+)`)

// failureIn names the first test that has failed in the output of go test, or else what has ended the run.
func failureIn(out []byte) string {
	if match := failedTest.FindSubmatch(out); match != nil {
		return string(match[1])
	}
	if bytes.Contains(out, []byte("panic: test timed out")) {
		return timedOut
	}
	return "a crash"
}
