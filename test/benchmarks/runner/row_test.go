package main

import "testing"

func TestSpreadOfFewRoundsIncludesTheWorst(t *testing.T) {
	row := compare("backup", "s", "script", lower, []float64{20, 9, 10}, []float64{10, 10, 10})
	if row.Ratio != 1 || row.Spread != [2]float64{0.9, 2} {
		t.Errorf("got the ratio %g and the spread %g", row.Ratio, row.Spread)
	}
	row.Goal = 1.1
	if got, want := row.goal(), "at most 1.10: missed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
