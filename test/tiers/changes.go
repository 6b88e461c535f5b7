package tiers

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// ChangesFile is the path of the table that says which long tests a change needs.
const ChangesFile = "test/tiers/changes.yaml"

// change is an entry of ChangesFile, which explains the fields.
type change struct {
	Paths  []string `json:"paths"`
	Suites []string `json:"suites"`
	Slices []string `json:"slices"`
}

// Need is a slice, and the first changed file that needs it.
type Need struct {
	Slice
	File string
}

func readChanges(root fs.FS) (changes []change, _ error) {
	content, err := fs.ReadFile(root, ChangesFile)
	if err == nil {
		err = yaml.UnmarshalStrict(content, &changes)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ChangesFile, err)
	}
	return changes, nil
}

// Needs returns the long tests that a change of the files needs, each once. The files are given from root, and may have been deleted.
func (p *Plan) Needs(root fs.FS, files []string) (needs []Need, _ error) {
	changes, err := readChanges(root)
	if err != nil {
		return nil, err
	}
	add := func(file string, chosen []Slice) {
		for _, s := range chosen {
			if !slices.ContainsFunc(needs, func(n Need) bool { return n.Name == s.Name }) {
				needs = append(needs, Need{s, file})
			}
		}
	}
	for _, c := range changes {
		chosen, err := p.slicesOf(c)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", ChangesFile, err)
		}
		if i := slices.IndexFunc(files, c.matches); i >= 0 {
			add(files[i], chosen)
		}
	}
	for _, file := range files {
		chosen, err := p.ownSlices(root, file)
		if err != nil {
			return nil, err
		}
		add(file, chosen)
	}
	return needs, nil
}

func (c change) matches(file string) bool {
	return !strings.HasSuffix(file, "_test.go") && slices.ContainsFunc(c.Paths, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
}

func (p *Plan) slicesOf(c change) ([]Slice, error) {
	var suites []Slice
	for _, dir := range c.Suites {
		suite, err := p.Suite(dir)
		if err != nil {
			return nil, err
		}
		suites = append(suites, suite)
	}
	chosen, err := Choose(p.Slices(), c.Slices)
	return append(suites, chosen...), err
}

// ownSlices returns the suite with long tests that a file is a part of, and the slices of the tests that the file declares.
// In a package without such a suite, it returns all slices.
func (p *Plan) ownSlices(root fs.FS, file string) (own []Slice, _ error) {
	for _, pkg := range p.packages {
		if !strings.HasPrefix(file, pkg.Path+"/") {
			continue
		}
		hasSuite := len(pkg.sharedLongTests()) > 0
		if hasSuite {
			own = append(own, pkg.suite())
		}
		source, err := fs.ReadFile(root, file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("find the changed tests: %w", err)
		}
		isDeclared := func(test string) bool { return bytes.Contains(source, []byte("\nfunc "+test+"(")) }
		for _, s := range pkg.separateSlices() {
			if !hasSuite || slices.ContainsFunc(s.Jobs[0].Tests, isDeclared) {
				own = append(own, s)
			}
		}
	}
	return own, nil
}
