package tiers

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

const (
	// sliceMinutes is the duration that a package's long tests are divided to.
	sliceMinutes = 3
	// rotationMinutes is the duration of the longest slice that CI takes in rotation.
	rotationMinutes = 4
)

// Job is one run of go test.
type Job struct {
	// Module is the folder to run in, and Packages are relative to it.
	Module   string
	Packages []string
	// Tests are the tests to run. Empty means all.
	Tests []string
}

// Slice is a part of make test-all. It has either jobs or a make target.
type Slice struct {
	Number  int // from 1
	Name    string
	Minutes float64
	Jobs    []Job
	Make    string
	// Parallel, if set, is how many subtests run at the same time.
	Parallel int
	// Shards, if set, is the number of processes that share the cases of the only job.
	Shards int
}

func (s Slice) String() string {
	return fmt.Sprintf("slice %d: %s (about %.0f min)", s.Number, s.Name, math.Ceil(s.Minutes))
}

// job returns the job that runs these tests of the package.
func (p testPackage) job(tests []string) Job {
	job := Job{Module: p.module, Packages: []string{"./" + strings.TrimPrefix(strings.TrimPrefix(p.Path, p.module), "/")}}
	if len(tests) < len(p.tiers) {
		job.Tests = tests
	}
	return job
}

// Jobs returns the jobs that run one tier, in the packages at dirs or in all packages. Packages
// of the product's module that run whole share a job, because one go command loads the build
// graph only once.
func (p *Plan) Jobs(tier Tier, dirs ...string) []Job {
	var jobs []Job
	whole := Job{Module: "."}
	for _, pkg := range p.packages {
		tests := pkg.testsIn(tier)
		switch job := pkg.job(tests); {
		case len(tests) == 0, len(dirs) > 0 && !slices.Contains(dirs, pkg.Path):
		case pkg.module == "." && job.Tests == nil:
			whole.Packages = append(whole.Packages, job.Packages...)
		default:
			jobs = append(jobs, job)
		}
	}
	if len(whole.Packages) > 0 {
		jobs = slices.Insert(jobs, 0, whole)
	}
	return jobs
}

// Suite returns the job that runs all tests of the package at dir, except those that have a
// slice of their own.
func (p *Plan) Suite(dir string) (Job, error) {
	for _, pkg := range p.packages {
		if tests := append(pkg.testsIn(Quick, CI), pkg.sharedLongTests()...); pkg.Path == dir && len(tests) > 0 {
			return pkg.job(tests), nil
		}
	}
	return Job{}, fmt.Errorf("%s is not a package with tests: see %s", dir, File)
}

// Slices returns the slices of make test-all, which together run every test once: the quick
// tier, the CI tier, and the parts of the long tier.
func (p *Plan) Slices() []Slice {
	all := []Slice{
		{Name: "the quick tier", Minutes: p.config.Minutes[Quick], Make: "test"},
		{Name: "the CI tier", Minutes: p.config.Minutes[CI], Jobs: p.Jobs(CI)},
	}
	for _, pkg := range p.packages {
		all = append(all, pkg.longSlices()...)
	}
	for _, t := range p.config.Targets {
		all = append(all, Slice{Name: "make " + t.Make, Minutes: t.Minutes, Make: t.Make})
	}
	for i := range all {
		all[i].Number = i + 1
	}
	return all
}

// longSlices deals the package's long tests out in turn. Tests with similar names tend to
// take similar times, so this spreads the slow ones.
func (p testPackage) longSlices() []Slice {
	tests := p.sharedLongTests()
	parts := make([][]string, min(len(tests), int(math.Ceil(p.Minutes/sliceMinutes))))
	for i, test := range tests {
		parts[i%len(parts)] = append(parts[i%len(parts)], test)
	}
	var all []Slice
	for i, part := range parts {
		name := p.Path
		if len(parts) > 1 {
			name += fmt.Sprintf(", part %d of %d", i+1, len(parts))
		}
		all = append(all, Slice{Name: name, Minutes: p.Minutes / float64(len(parts)), Jobs: []Job{p.job(part)}})
	}
	for _, test := range slices.Sorted(maps.Keys(p.Alone)) {
		all = append(all, Slice{Name: p.Path + ", " + test, Minutes: p.Alone[test], Jobs: []Job{p.job([]string{test})}, Parallel: p.Parallel[test]})
	}
	if s := p.Sharded; len(s.Tests) > 0 {
		all = append(all, Slice{Name: p.Path + ", " + strings.Join(s.Tests, ", "), Minutes: s.Minutes, Jobs: []Job{p.job(s.Tests)}, Shards: s.Shards})
	}
	return all
}

// Rotation returns the slices of the long tier that are short enough for CI to take one of
// them in each run.
func (p *Plan) Rotation() []Slice {
	return slices.DeleteFunc(p.Slices()[2:], func(s Slice) bool { return s.Minutes > rotationMinutes })
}
