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

// Slice is a part of make test-all. It has either jobs or a make target.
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

func (p testPackage) longSlices() []Slice {
	tests, prefix := p.sharedLongTests(), strings.TrimPrefix(strings.TrimPrefix(p.Path, "test/"), "suites/")+"/"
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
