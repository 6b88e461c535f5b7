package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCompare: what an importer relies on may grow, and what is taken away or changed is
// named. Each package is one case.
func TestCompare(t *testing.T) {
	before := tree(t, map[string]string{
		"same":         "const Red = 1",
		"body":         "func Twice(n int) int { return 2 * n }",
		"grown":        "type Side struct{ Length int }",
		"function":     "func Twice(n int) int { return 2 * n }",
		"field":        "type Side struct{ Length int }",
		"parameter":    "func Square(side int) int { return side * side }",
		"method":       "type Shape interface{ Area() int }",
		"gone":         "const Red = 1",
		"internal/own": "func Twice(n int) int { return 2 * n }",
		"main":         "func Twice(n int) int { return 2 * n }\n\nfunc main() {}",
	})
	after := tree(t, map[string]string{
		"same":      "const Red = 1",
		"body":      "func Twice(n int) int { return n + n }",
		"grown":     "type Side struct{ Length, Width int }\n\nfunc Thrice(n int) int { return 3 * n }",
		"function":  "func twice(n int) int { return 2 * n }",
		"field":     "type Side struct{ Length float64 }",
		"parameter": "func Square(side, times int) int { return side * side * times }",
		"method":    "type Shape interface{ Area() int; Edge() int }",
		"main":      "func main() {}",
	})
	want := []string{
		"./field.Side.Length: changed from int to float64",
		"./function.Twice: removed",
		"package example.com/product/gone: removed",
		"./method.Shape.Edge: added",
		"./parameter.Square: changed from func(int) int to func(int, int) int",
	}
	var out strings.Builder
	breaks, err := compare(before, after, &out)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(out.String()); got != strings.Join(want, "\n") || breaks != len(want) {
		t.Errorf("%d changes\ngot\n%s\nwant\n%s", breaks, got, strings.Join(want, "\n"))
	}
}

// tree is a module with these packages, by folder.
func tree(t *testing.T, packages map[string]string) string {
	t.Helper()
	root := t.TempDir()
	write(t, filepath.Join(root, "go.mod"), "module example.com/product\n\ngo 1.26\n")
	for folder, text := range packages {
		write(t, filepath.Join(root, folder, "package.go"), "package "+filepath.Base(folder)+"\n\n"+text+"\n")
	}
	return root
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
