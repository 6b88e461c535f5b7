package tiers

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// productModule is the folder of the product's go.mod.
const productModule = "."

var (
	// testName matches, after "func ", what go test -run selects, and TestMain.
	testName = regexp.MustCompile(`^((?:Test|Fuzz|Example)(?:[^a-z(]\w*)?)\(`)
	// skipIfShort matches the statement with which a whole test leaves the quick tier.
	skipIfShort = regexp.MustCompile(`\n\tif testing\.Short\(\) \{\s*\w+\.Skip`)
)

// sources is what the test files say, by folder.
type sources struct {
	tests, pages map[string][]string
	// shortened are the tests of the product's module that check testing.Short, and skipped are those of them that then do nothing.
	shortened, skipped map[string][]string
}

// findTests reads source files, because listing the tests with go test would link every test binary and start every TestMain.
func findTests(root fs.FS) (sources, error) {
	found := sources{map[string][]string{}, map[string][]string{}, map[string][]string{}, map[string][]string{}}
	err := fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := entry.Name()
		if entry.IsDir() && file != "." && (name == "bin" || name == "testdata" || name[0] == '.' || name[0] == '_') {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		source, err := fs.ReadFile(root, file)
		if err != nil {
			return err
		}
		return found.add(file, string(source), moduleOf(root, path.Dir(file)) == productModule)
	})
	return found, err
}

func (s sources) add(file, source string, isOfProduct bool) error {
	dir := path.Dir(file)
	for function := range strings.SplitSeq(source, "\nfunc ") {
		isShortened := isOfProduct && strings.Contains(function, "testing.Short()")
		match := testName.FindStringSubmatch(function)
		if match == nil || match[1] == "TestMain" {
			if isShortened {
				return fmt.Errorf("%s: call testing.Short in the test itself, so that CI knows which test to run in full", file)
			}
			continue
		}
		s.tests[dir] = append(s.tests[dir], match[1])
		if isShortened {
			s.shortened[dir] = append(s.shortened[dir], match[1])
		}
		if isShortened && skipIfShort.MatchString(function) {
			s.skipped[dir] = append(s.skipped[dir], match[1])
		}
	}
	if strings.Contains(source, ".md") || strings.Contains(source, allPages) { // The regular expression is slow.
		s.pages[dir] = append(s.pages[dir], pageName.FindAllString(source, -1)...)
	}
	return nil
}

// moduleOf returns the nearest folder at or above dir that has a go.mod.
func moduleOf(root fs.FS, dir string) string {
	for ; dir != "." && dir != "/"; dir = path.Dir(dir) {
		if _, err := fs.Stat(root, path.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return productModule
}
