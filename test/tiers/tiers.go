// Package tiers assigns every Go test of the repository to a tier, as tiers.yaml says, and
// divides the tiers into named slices.
package tiers

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"sigs.k8s.io/yaml"
)

// File is the path of the configuration, from the repository's root.
const File = "test/tiers/tiers.yaml"

// Tier says when a test runs.
type Tier string

const (
	// Quick tests run in make test.
	Quick Tier = "quick"
	// CI tests run in every CI run, after the quick ones.
	CI Tier = "ci"
	// Long tests run in make test-all, and some of them in each CI run.
	Long Tier = "long"
)

// config is the content of File, which explains the fields.
type config struct {
	Minutes  map[Tier]float64 `json:"minutes"`
	Packages []rule           `json:"packages"`
	Targets  []target         `json:"targets"`
}

type rule struct {
	Path     string             `json:"path"`
	Default  Tier               `json:"default"`
	Quick    []string           `json:"quick"`
	CI       []string           `json:"ci"`
	Long     []string           `json:"long"`
	Minutes  float64            `json:"minutes"`
	Alone    map[string]float64 `json:"alone"`
	Parallel map[string]int     `json:"parallel"`
	Sharded  sharded            `json:"sharded"`
}

type sharded struct {
	Tests   []string `json:"tests"`
	Shards  int      `json:"shards"`
	Minutes float64  `json:"minutes"`
}

type target struct {
	Make    string  `json:"make"`
	Minutes float64 `json:"minutes"`
}

// testPackage is a package that has tests.
type testPackage struct {
	rule
	module string          // folder of its go.mod
	tiers  map[string]Tier // by the name of the test
	// shortened are the tests of the product's module that do less, or nothing, with -short. CI runs them in full.
	shortened []string
}

// Plan is the tier of every test in a repository.
type Plan struct {
	config   config
	packages []testPackage       // in the order of File, then the packages that File does not list
	pages    map[string][]string // by folder, what pageName matches in the tests
}

// Load reads File and the names of all tests below root. It fails if File names a test that
// does not exist or a package of the product's module, or leaves out any other package.
func Load(root fs.FS) (*Plan, error) {
	content, err := fs.ReadFile(root, File)
	if err != nil {
		return nil, fmt.Errorf("read the tiers: %w", err)
	}
	plan := &Plan{}
	if err := yaml.UnmarshalStrict(content, &plan.config); err != nil {
		return nil, fmt.Errorf("%s: %w", File, err)
	}
	found, err := findTests(root)
	if err != nil {
		return nil, fmt.Errorf("find the tests: %w", err)
	}
	plan.pages = found.pages
	var errs []error
	add := func(r rule) {
		tiers, err := r.assign(found.tests[r.Path])
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %s: %w", File, r.Path, err))
		}
		plan.packages = append(plan.packages, testPackage{r, moduleOf(root, r.Path), tiers, found.shortened[r.Path]})
		delete(found.tests, r.Path)
	}
	for _, r := range plan.config.Packages {
		if moduleOf(root, r.Path) == productModule {
			errs = append(errs, fmt.Errorf("%s: %s is in the product's module: let its slow tests check testing.Short instead", File, r.Path))
		}
		add(r)
	}
	for _, dir := range slices.Sorted(maps.Keys(found.tests)) {
		if moduleOf(root, dir) != productModule {
			errs = append(errs, fmt.Errorf("%s: %s has tests but is not listed: add it, with a default tier", File, dir))
		}
		add(rule{Path: dir, CI: found.skipped[dir]})
	}
	return plan, errors.Join(errs...)
}

// assign returns the tier of each of a package's tests.
func (r rule) assign(tests []string) (map[string]Tier, error) {
	if len(tests) == 0 {
		return nil, errors.New("the package has no tests, or is listed twice")
	}
	fallback := cmp.Or(r.Default, Quick)
	if !slices.Contains([]Tier{Quick, CI, Long}, fallback) {
		return nil, fmt.Errorf("the default is %q: give quick, ci or long", fallback)
	}
	tiers := make(map[string]Tier)
	for tier, names := range map[Tier][]string{Quick: r.Quick, CI: r.CI, Long: slices.AppendSeq(slices.Concat(r.Long, r.Sharded.Tests), maps.Keys(r.Alone))} {
		for _, name := range names {
			if !slices.Contains(tests, name) {
				return nil, fmt.Errorf("%s does not exist", name)
			}
			if tiers[name] != "" {
				return nil, fmt.Errorf("%s is listed twice", name)
			}
			tiers[name] = tier
		}
	}
	for _, name := range tests {
		tiers[name] = cmp.Or(tiers[name], fallback)
	}
	if r.Minutes <= 0 && len(testPackage{rule: r, tiers: tiers}.sharedLongTests()) > 0 {
		return nil, errors.New("the package has long tests: give their duration as minutes")
	}
	if len(r.Sharded.Tests) > 0 && (r.Sharded.Shards < 2 || r.Sharded.Minutes <= 0) {
		return nil, errors.New("the package has sharded tests: give at least 2 shards, and their minutes")
	}
	for name, n := range r.Parallel {
		if _, alone := r.Alone[name]; !alone || n < 1 {
			return nil, fmt.Errorf("parallel has %s: list it under alone too, and give at least 1", name)
		}
	}
	return tiers, nil
}

// Tier returns the tier of a test in the package at dir. Without the name of a test, as for
// a helper or a file of cases, it returns the first tier that runs any test of the package.
func (p *Plan) Tier(dir, test string) Tier {
	for _, tier := range []Tier{Quick, CI, Long} {
		if tests := p.Tests(dir, tier); slices.Contains(tests, test) || test == "" && len(tests) > 0 {
			return tier
		}
	}
	return Quick // the rules' cases, which make test runs
}

// Tests returns the names of the tests that the package at dir has in a tier.
func (p *Plan) Tests(dir string, tier Tier) []string {
	for _, pkg := range p.packages {
		if pkg.Path == dir {
			return pkg.testsIn(tier)
		}
	}
	return nil
}

// testsIn returns the sorted names of the package's tests in the given tiers.
func (p testPackage) testsIn(tiers ...Tier) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.tiers)), func(name string) bool { return !slices.Contains(tiers, p.tiers[name]) })
}

// sharedLongTests returns the long tests that do not have a slice of their own.
func (p testPackage) sharedLongTests() []string {
	return slices.DeleteFunc(p.testsIn(Long), func(name string) bool {
		_, alone := p.Alone[name]
		return alone || slices.Contains(p.Sharded.Tests, name)
	})
}
