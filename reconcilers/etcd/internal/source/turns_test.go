package source

import (
	"slices"
	"testing"
)

func TestNamespacesShareTheSurveys(t *testing.T) {
	var turns Turns
	var running []string
	for _, namespace := range []string{"a", "a", "a", "b", "c", "d"} {
		if isTaken, _ := turns.tryTake(namespace); isTaken {
			running = append(running, namespace)
		}
	}
	if want := []string{"a", "b", "c"}; !slices.Equal(running, want) {
		t.Fatalf("got %q, want %q", running, want)
	}
	go turns.release("b")
	if err := turns.take(t.Context(), "d"); err != nil {
		t.Fatal(err)
	}
}
