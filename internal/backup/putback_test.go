package backup

import (
	"slices"
	"testing"
	"time"
)

func TestNoteLateArrivals(t *testing.T) {
	for name, c := range map[string]struct{ newer, older, want time.Time }{
		"in order":              {newer: start, older: start.Add(-time.Minute)},
		"at the same time":      {newer: start, older: start},
		"after a newer one":     {newer: start.Add(-time.Minute), older: start, want: start.Add(putBackAge)},
		"over a week ago":       {newer: start.Add(-9 * day), older: start.Add(-8 * day)},
		"in the future":         {newer: start, older: start.Add(day)},
		"beside an unknown one": {older: start},
	} {
		catalog := Catalog{Taken: []Entry{verifiedAt(start.Add(-10 * day)), verifiedAt(start.Add(-11 * day))}}
		catalog.Taken[0].MetaObject.Modified, catalog.Taken[1].MetaObject.Modified = c.newer, c.older
		catalog.NoteLateArrivals(start)
		if got := catalog.Taken[1].KeptUntil; !got.Equal(c.want) {
			t.Errorf("%s: kept until %s, want %s", name, got, c.want)
		}
	}
}

// Each run of a command with --once knows only what the previous runs have left in the store.
func TestLateArrivalStaysForAWeekOfSeparateRuns(t *testing.T) {
	storedAt := func(taken, arrived time.Time) Entry {
		e := verifiedAt(taken)
		e.Verified.At, e.MetaObject.Modified = taken, arrived
		return e
	}
	for age, wantCount := range map[time.Duration]int{10 * time.Minute: 3, day: 2} {
		putBack := storedAt(start.Add(-age), start.Add(time.Minute))
		stored := []Entry{storedAt(start, start), putBack}
		for days := 1; days <= 8; days++ {
			now := start.Add(time.Duration(days) * day)
			stored = slices.Insert(stored, 0, storedAt(now, now))
			catalog := Catalog{Taken: slices.Clone(stored)}
			catalog.NotePutBack(&Seen{}, "", now)
			catalog.NoteLateArrivals(now)
			for _, pruned := range catalog.PlanPrune(Policy{Retention: 1}, Holds{}, now).Snapshots {
				stored = slices.DeleteFunc(stored, func(e Entry) bool { return e.Name == pruned.Name })
			}
			if days == 8 {
				wantCount = 1
			}
			if isKept := stored[len(stored)-1].Name == putBack.Name; isKept != (days < 8) || len(stored) != wantCount {
				t.Fatalf("put back at the age of %s: on day %d, kept is %t, among %d snapshots; want %d", age, days, isKept, len(stored), wantCount)
			}
		}
	}
}

func TestTooManyPutBack(t *testing.T) {
	for name, c := range map[string]struct {
		retention, putBack int32
		want               bool
	}{
		"a few by hand":        {1, 3, false},
		"a move to a new disk": {48, 48, false},
		"a nightly chmod":      {48, 49, true},
	} {
		var catalog Catalog
		for i := range c.retention + c.putBack {
			e := verifiedAt(start.Add(-time.Duration(i) * time.Hour))
			e.KeptUntil = start.Add(day)
			catalog.Add(e)
		}
		if got := catalog.HasTooManyPutBack(Policy{Retention: c.retention}, start); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
