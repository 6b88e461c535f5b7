package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestMutantsOf(t *testing.T) {
	const source = "package p\n\nfunc f(a, b bool, c chan int) {\n\tif a || b {\n\t\tprint(a)\n\t}\n\t<-c\n}\n"
	mutants, err := mutantsOf("p.go", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range mutants {
		got = append(got, source[m.start:m.end], m.replacement)
	}
	if want := []string{"a || b", "!(a || b)", "print(a)", "if false { print(a) }"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyTheChosenFoldersAreMutated(t *testing.T) {
	file := &fstest.MapFile{Data: []byte("package p\n\nfunc f() { f() }\n")}
	root := fstest.MapFS{"chosen/p.go": file, "chosen/p_test.go": file, "internal/testing/p.go": file, "other/p.go": file}
	if got, err := findMutants(root, []string{"./chosen/", "internal"}); err != nil || len(got) != 1 || got[0].file != "chosen/p.go" {
		t.Errorf("got %v, %v, want one mutant of chosen/p.go", got, err)
	}
}

func TestFailureIn(t *testing.T) {
	for out, want := range map[string]string{
		"--- FAIL: TestA (0.00s)\n    --- FAIL: TestA/b (0.00s)\n":    "TestA",
		"--- FAIL: TestA (0.00s)\npanic: test timed out after 3m0s\n": "TestA",
		"panic: test timed out after 3m0s\n":                          timedOut,
		"fatal error: sync: unlock of unlocked mutex\n":               "a crash",
	} {
		if got := failureIn([]byte(out)); got != want {
			t.Errorf("%q: got %q, want %q", out, got, want)
		}
	}
}

func TestTestedBy(t *testing.T) {
	for dir, others := range map[string][]string{
		"guard/rejoin":                             nil,
		"internal/admission/userrules":             {"cmd/quorate/internal/manager"},
		"reconcilers/etcd/internal/feature/repair": {"reconcilers/etcd"},
		"reconcilers/internal/removal":             {"reconcilers/cluster", "reconcilers/machine"},
	} {
		if got, want := testedBy(dir), append([]string{dir}, others...); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
