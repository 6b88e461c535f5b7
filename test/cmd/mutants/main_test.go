package main

import (
	"slices"
	"testing"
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

func TestTestedBy(t *testing.T) {
	for dir, others := range map[string][]string{
		"guard/rejoin": nil,
		"reconcilers/etcd/internal/feature/repair": {"reconcilers/etcd"},
		"reconcilers/internal/removal":             {"reconcilers/cluster", "reconcilers/machine"},
	} {
		if got, want := testedBy(dir), append([]string{dir}, others...); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
