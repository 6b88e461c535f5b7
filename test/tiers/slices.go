package tiers

import (
	"crypto/sha256"
	"encoding/binary"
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

// Slice is a part of make test-all, or a suite. It has either jobs or a make target.
type Slice struct {
	// Name is unique, has no spaces, and does not depend on which other tests exist.
	Name    string
	Minutes float64
	Jobs    []Job
	Make    string
	// Parallel, if set, is how many subtests run at the same time.
	Parallel int
	// Shards, if set, is the number of processes that share the cases of the only job.
	Shards int

	isSuite bool
}

// Command returns the command that runs only this slice.
func (s Slice) Command() string {
	if s.isSuite {
		return "make test-suite SUITE=" + s.Name
	}
	return "make test-all SLICE=" + s.Name
}

func (s Slice) String() string {
	return fmt.Sprintf("slice %s (about %.0f min)", s.Name, math.Ceil(s.Minutes))
}

// job returns the job that runs these tests of the package.
func (p testPackage) job(tests []string) Job {
	job := Job{Module: p.module, Packages: []string{"./" + strings.TrimPrefix(strings.TrimPrefix(p.Path, p.module), "/")}}
	if len(tests) < len(p.tiers) {
		job.Tests = tests
	}
	return job
}

// Jobs returns the jobs that run the quick tier, which needs -short, or the CI tier.
func (p *Plan) Jobs(tier Tier) []Job {
	var jobs []Job
	if tier == Quick {
		jobs = append(jobs, Job{Module: productModule, Packages: []string{"./..."}})
	}
	for _, pkg := range p.packages {
		var tests []string
		switch {
		case pkg.module != productModule:
			tests = pkg.testsIn(tier)
		case tier == CI:
			tests = pkg.shortened
		}
		if len(tests) > 0 {
			jobs = append(jobs, pkg.job(tests))
		}
	}
	return jobs
}

// Suite returns a slice with one job, which runs all tests of the package at dir, except those that have a slice of their own.
func (p *Plan) Suite(dir string) (Slice, error) {
	for _, pkg := range p.packages {
		if pkg.Path == dir && len(pkg.suiteTests()) > 0 {
			return pkg.suite(), nil
		}
	}
	return Slice{}, fmt.Errorf("%s is not a package with tests: see %s", dir, File)
}

func (p testPackage) suiteTests() []string {
	return append(p.testsIn(Quick, CI), p.sharedLongTests()...)
}

func (p testPackage) suite() Slice {
	return Slice{Name: p.Path, Minutes: max(p.Minutes, 1), Jobs: []Job{p.job(p.suiteTests())}, isSuite: true}
}

// Choose returns, for each word, the slice with that name, or else those that have the word in their names.
func Choose(all []Slice, words []string) (chosen []Slice, _ error) {
	for _, word := range words {
		isName := slices.ContainsFunc(all, func(s Slice) bool { return s.Name == word })
		before := len(chosen)
		for _, s := range all {
			if s.Name == word || !isName && strings.Contains(s.Name, word) {
				chosen = append(chosen, s)
			}
		}
		if len(chosen) == before {
			return nil, fmt.Errorf("there is no slice %q: give a name or a part of one (make test-slices lists them)", word)
		}
	}
	return chosen, nil
}

// Slices returns the slices of make test-all, which together run every test once in full: the quick
// tier, the CI tier, and the parts of the long tier.
func (p *Plan) Slices() []Slice {
	all := []Slice{
		{Name: string(Quick), Minutes: p.config.Minutes[Quick], Make: "test"},
		{Name: string(CI), Minutes: p.config.Minutes[CI], Jobs: p.Jobs(CI)},
	}
	for _, pkg := range p.packages {
		all = append(all, pkg.longSlices()...)
	}
	for _, t := range p.config.Targets {
		all = append(all, Slice{Name: t.Make, Minutes: t.Minutes, Make: t.Make})
	}
	return all
}

func (p testPackage) slicePrefix() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.Path, "test/"), "suites/") + "/"
}

func (p testPackage) longSlices() []Slice {
	tests, prefix := p.sharedLongTests(), p.slicePrefix()
	parts := make([][]string, int(math.Ceil(p.Minutes/sliceMinutes)))
	for _, test := range tests {
		i := partOf(test, len(parts))
		parts[i] = append(parts[i], test)
	}
	var all []Slice
	for i, part := range parts {
		if len(part) > 0 {
			minutes := p.Minutes * float64(len(part)) / float64(len(tests))
			all = append(all, Slice{Name: fmt.Sprint(prefix, "part-", i+1), Minutes: minutes, Jobs: []Job{p.job(part)}})
		}
	}
	return append(all, p.separateSlices()...)
}

// separateSlices returns the slices of the tests that the package's suite leaves out.
func (p testPackage) separateSlices() (all []Slice) {
	prefix := p.slicePrefix()
	for _, test := range slices.Sorted(maps.Keys(p.Alone)) {
		all = append(all, Slice{Name: prefix + test, Minutes: p.Alone[test], Jobs: []Job{p.job([]string{test})}, Parallel: p.Parallel[test]})
	}
	if s := p.Sharded; len(s.Tests) > 0 {
		all = append(all, Slice{Name: prefix + s.Tests[0], Minutes: s.Minutes, Jobs: []Job{p.job(s.Tests)}, Shards: s.Shards})
	}
	return all
}

// partOf assigns a test to a part by rendezvous hashing. A new test moves no other test, and a new part takes only its own share.
func partOf(test string, parts int) int {
	weights := make([]uint64, parts)
	for i := range weights {
		sum := sha256.Sum256(fmt.Append(nil, test, "/", i))
		weights[i] = binary.BigEndian.Uint64(sum[:])
	}
	return slices.Index(weights, slices.Max(weights))
}

// Rotation returns the pieces of the long tier that are short enough for CI to take one of them in each run.
// A large part of a package takes several turns.
func (p *Plan) Rotation() (turns []Slice) {
	for _, s := range p.Slices()[2:] {
		if s.Make != "" || s.Shards > 0 || len(s.Jobs[0].Tests) < 2 {
			turns = append(turns, s)
			continue
		}
		job := s.Jobs[0]
		each := s.Minutes / float64(len(job.Tests))
		for tests := range slices.Chunk(job.Tests, max(1, int(sliceMinutes/each))) {
			job.Tests = tests
			turns = append(turns, Slice{Name: s.Name, Minutes: each * float64(len(tests)), Jobs: []Job{job}})
		}
	}
	return slices.DeleteFunc(turns, func(s Slice) bool { return s.Minutes > rotationMinutes })
}
