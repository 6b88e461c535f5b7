package tiers

import (
	"fmt"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const suiteConfig = `
packages:
  - path: test/suite
    default: long
    quick: [TestA]
    ci: [TestB]
    minutes: 5
    alone: {TestMatrix: 40}
`

func repository(config string) fstest.MapFS {
	file := func(names ...string) *fstest.MapFile {
		source := "package p\n"
		for _, name := range names {
			source += "func " + name + "(t *testing.T) {}\n"
		}
		return &fstest.MapFile{Data: []byte(source)}
	}
	return fstest.MapFS{
		File:                        {Data: []byte(config)},
		"go.mod":                    {},
		"guard/a_test.go":           file("TestGuard", "FuzzGuard"),
		"guard/testdata/a_test.go":  file("TestFixture"),
		"webhooks/a_test.go":        file("TestHook"),
		"test/go.mod":               {},
		"test/suite/a_test.go":      file("TestMain", "TestA", "TestB", "TestC", "Testify"),
		"test/suite/tagged_test.go": file("TestD", "TestF", "TestMatrix"),
	}
}

func TestSlices(t *testing.T) {
	plan, err := Load(repository(suiteConfig + "targets: [{make: test-fuzz, minutes: 2}]"))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(plan.Jobs(Quick)), "[{. [./...] []} {test [./suite] [TestA]}]"; got != want {
		t.Errorf("the quick tier is %s, want %s", got, want)
	}
	var got []string
	for _, s := range plan.Slices() {
		got = append(got, fmt.Sprint(s, " ", s.Jobs, s.Make))
	}
	want := []string{
		"slice quick (about 0 min) []test",
		"slice ci (about 0 min) [{test [./suite] [TestB]}]",
		"slice suite/part-1 (about 2 min) [{test [./suite] [TestF]}]",
		"slice suite/part-2 (about 4 min) [{test [./suite] [TestC TestD]}]",
		"slice suite/TestMatrix (about 40 min) [{test [./suite] [TestMatrix]}]",
		"slice test-fuzz (about 2 min) []test-fuzz",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	var rotation []string
	for _, s := range plan.Rotation() {
		rotation = append(rotation, fmt.Sprint(s.Jobs, s.Make))
	}
	want = []string{"[{test [./suite] [TestF]}]", "[{test [./suite] [TestC]}]", "[{test [./suite] [TestD]}]", "[]test-fuzz"}
	if !slices.Equal(rotation, want) {
		t.Errorf("CI rotates through slices %v, want %v", rotation, want)
	}
	if suite, err := plan.Suite("test/suite"); err != nil || fmt.Sprint(suite.Jobs[0].Tests) != "[TestA TestB TestC TestD TestF]" {
		t.Errorf("the suite is %v, %v; want every test but the matrix", suite, err)
	}
	for test, want := range map[string]Tier{"TestA": Quick, "TestB": CI, "TestC": Long, "TestMatrix": Long, "": Quick} {
		if got := plan.Tier("test/suite", test); got != want {
			t.Errorf("%q is in tier %s, want %s", test, got, want)
		}
	}
}

func TestNewTestsChangeNoSlice(t *testing.T) {
	files := repository(suiteConfig)
	before, err := Load(files)
	if err != nil {
		t.Fatal(err)
	}
	files["test/suite/new_test.go"] = &fstest.MapFile{Data: []byte("package p\nfunc TestAdded(t *testing.T) {}\n")}
	after, err := Load(files)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range before.Tests("test/suite", Long) {
		runsTest := func(s Slice) bool { return len(s.Jobs) > 0 && slices.Contains(s.Jobs[0].Tests, test) }
		sliceIn := func(p *Plan) string { return p.Slices()[slices.IndexFunc(p.Slices(), runsTest)].Name }
		if was, is := sliceIn(before), sliceIn(after); was != is {
			t.Errorf("%s has moved from slice %s to %s", test, was, is)
		}
	}
}

func TestCIRunsWhatShortLeavesOut(t *testing.T) {
	files := repository(suiteConfig)
	source := "package p\nfunc TestSlow(t *testing.T) {\n\tif testing.Short() {\n\t\tt.Skip()\n\t}\n}\n" +
		"func TestDeep(t *testing.T) {\n\texplore(t, testing.Short())\n}\n"
	files["guard/slow_test.go"] = &fstest.MapFile{Data: []byte(source)}
	plan, err := Load(files)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(plan.Jobs(CI)), "[{test [./suite] [TestB]} {. [./guard] [TestSlow TestDeep]}]"; got != want {
		t.Errorf("the CI tier is %s, want %s", got, want)
	}
	if slow, deep := plan.Tier("guard", "TestSlow"), plan.Tier("guard", "TestDeep"); slow != CI || deep != Quick {
		t.Errorf("the tests first run in the tiers %s and %s, want ci and quick", slow, deep)
	}
	files["guard/slow_test.go"].Data = []byte(strings.Replace(source, "TestDeep", "helper", 1))
	if _, err := Load(files); err == nil || !strings.Contains(err.Error(), "call testing.Short in the test itself") {
		t.Errorf("with testing.Short in a helper, the error is %v", err)
	}
}

func TestLoadErrors(t *testing.T) {
	for _, c := range []struct{ name, old, new, want string }{
		{"renamed test", "[TestA]", "[TestZ]", "test/suite: TestZ does not exist"},
		{"test in two tiers", "[TestB]", "[TestA]", "test/suite: TestA is listed twice"},
		{"unknown tier", "long", "slow", `test/suite: the default is "slow": give quick, ci or long`},
		{"no duration", "minutes: 5", "", "test/suite: the package has long tests: give their duration as minutes"},
		{"moved package", "test/suite", "test/gone", "test/gone: the package has no tests, or is listed twice"},
		{"unlisted package", suiteConfig, "packages: []", "test/suite has tests but is not listed: add it, with a default tier"},
		{"listed product", "packages:", "packages:\n  - path: guard", "guard is in the product's module"},
		{"one shard", "alone: {TestMatrix: 40}", "sharded: {tests: [TestMatrix], shards: 1, minutes: 9}", "give at least 2 shards"},
		{"parallel in a shared slice", "minutes: 5", "minutes: 5\n    parallel: {TestC: 8}", "parallel has TestC: list it under alone too"},
		{"misspelled field", "quick:", "quik:", `unknown field "quik"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Load(repository(strings.Replace(suiteConfig, c.old, c.new, 1)))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error is %v, want %q in it", err, c.want)
			}
		})
	}
}

func TestChoose(t *testing.T) {
	all := []Slice{{Name: "etcd/part-1"}, {Name: "etcd/part-12"}, {Name: "etcd/TestMatrix"}}
	for word, want := range map[string][]Slice{"etcd/part-1": all[:1], "part-": all[:2], "Matrix": all[2:], "talos": nil} {
		if chosen, err := Choose(all, []string{word}); !reflect.DeepEqual(chosen, want) || (err != nil) != (want == nil) {
			t.Errorf("%s: got %v, %v; want %v", word, chosen, err, want)
		}
	}
}

func TestCovers(t *testing.T) {
	files := repository(suiteConfig)
	files["test/suite/pages_test.go"] = &fstest.MapFile{Data: []byte(`var page = filepath.Join("docs", "quickstart.md")`)}
	plan, err := Load(files)
	if err != nil {
		t.Fatal(err)
	}
	quick, suite := plan.Slices()[0], plan.Slices()[2]
	for file, want := range map[string]bool{
		"guard/a.go": true, "manifests/crd/a.yaml": true, "Makefile": true, "test/harness/a.go": true, "test/other/testdata/a": true,
		"test/suite/tagged_test.go": true, "docs/quickstart.md": true,
		"guard/a_test.go": false, "docs/concepts.md": false, File: false, "test/benchmarks/a.go": false, ".github/workflows/a.yaml": false,
	} {
		if plan.Covers(suite, file) != want || !plan.Covers(quick, file) {
			t.Errorf("%s: want covered by the quick tier, and by the suite: %t", file, want)
		}
	}
	files["test/suite/pages_test.go"].Data = []byte("pages, err := " + allPages + "root)")
	if plan, err = Load(files); err != nil || !plan.Covers(suite, "docs/concepts.md") {
		t.Errorf("a suite that reads all pages does not cover one: %v", err)
	}
	if suite.Key() == plan.Slices()[3].Key() || suite.Key() != plan.Slices()[2].Key() {
		t.Error("the key does not identify the slice")
	}
}

func TestShard(t *testing.T) {
	for shard, want := range map[string]string{"": "[a b c d]", "1/3": "[a d]", "2/3": "[b]", "3/3": "[c]", "5/5": "[]"} {
		t.Setenv(ShardVariable, shard)
		if got := fmt.Sprint(Shard(t, []string{"a", "b", "c", "d"})); got != want {
			t.Errorf("shard %q has %s, want %s", shard, got, want)
		}
	}
	for _, shard := range []string{"0/3", "4/3", "2", "a/b", "1/2/3"} {
		if _, _, err := parseShard(shard); err == nil {
			t.Errorf("shard %q was accepted", shard)
		}
	}
}

// TestNoTestIsLost checks that the slices of this repository run each of its tests exactly once in full.
func TestNoTestIsLost(t *testing.T) {
	root := os.DirFS("../..")
	plan, err := Load(root)
	if err != nil {
		t.Fatal(err)
	}
	found, err := findTests(root)
	if err != nil {
		t.Fatal(err)
	}
	jobs, names := plan.Jobs(Quick), map[string]bool{} // the first slice runs them through make
	for _, s := range plan.Slices() {
		jobs = append(jobs, s.Jobs...)
		if names[s.Name] {
			t.Errorf("two slices are named %s", s.Name)
		}
		names[s.Name] = true
	}
	tests, runs := found.tests, make(map[string]int)
	for dir, names := range tests {
		for _, test := range names {
			if moduleOf(root, dir) == productModule && !slices.Contains(found.shortened[dir], test) {
				runs[dir+" "+test]++ // by go test -short ./...
			}
		}
	}
	for _, job := range jobs {
		for _, pkg := range job.Packages {
			dir, selected := path.Join(job.Module, pkg), job.Tests
			if len(selected) == 0 {
				selected = tests[dir]
			}
			for _, test := range selected {
				runs[dir+" "+test]++
			}
		}
	}
	for dir, names := range tests {
		for _, test := range names {
			if n := runs[dir+" "+test]; n != 1 {
				t.Errorf("%s in %s runs %d times", test, dir, n)
			}
		}
	}
}
