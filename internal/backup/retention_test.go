package backup

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func verifiedAt(at time.Time) Entry {
	return Entry{Meta: snapshot.Meta{Name: snapshot.SnapshotName(at), Time: at, EtcdUID: "e-1", Verified: &snapshot.Verified{}, Quorum: &snapshot.Quorum{Answered: true}}}
}

// retentionModel has every snapshot that was ever taken, so it also finds one that was pruned before it was needed.
type retentionModel struct {
	// lastOf has the last snapshot of each second, day, week and month.
	lastOf [4]map[string]time.Time
	counts [4]int32
}

func (m *retentionModel) add(at time.Time) {
	year, week := at.ISOWeek()
	for i, period := range []string{at.Format(time.DateTime), at.Format(time.DateOnly), fmt.Sprintf("%d-%02d", year, week), at.Format("2006-01")} {
		if at.After(m.lastOf[i][period]) {
			m.lastOf[i][period] = at
		}
	}
}

func (m *retentionModel) retained() map[string]bool {
	names := map[string]bool{}
	for i, last := range m.lastOf {
		periods := slices.Sorted(maps.Keys(last))
		for _, period := range periods[max(0, len(periods)-int(m.counts[i])):] {
			names[snapshot.SnapshotName(last[period])] = true
		}
	}
	return names
}

// nextTick draws the time of the next snapshot.
func nextTick(random *rand.Rand, now time.Time, schedule time.Duration) time.Time {
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(1+random.Int64N(int64(d.Seconds()))) * time.Second
	}
	switch draw := random.IntN(200); {
	case draw == 0: // The clock steps forwards, or the backup fails for weeks.
		return now.Add(upTo(40 * day))
	case draw < 3: // The clock steps back.
		return now.Add(-upTo(10 * day))
	case draw < 13: // Some snapshots are missed.
		return now.Add(upTo(3 * day)).Truncate(schedule).Add(schedule)
	case draw < 40: // A user requests a snapshot.
		return now.Add(upTo(time.Hour))
	}
	return now.Truncate(schedule).Add(schedule)
}

func TestRetentionOverAYear(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { simulateRetention(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func simulateRetention(t *testing.T, random *rand.Rand) {
	spec := Policy{Retention: 1 + random.Int32N(10),
		Keep: v1alpha1.KeepPolicy{Daily: random.Int32N(10), Weekly: random.Int32N(6), Monthly: random.Int32N(13)}}
	model := retentionModel{[4]map[string]time.Time{{}, {}, {}, {}}, [4]int32{spec.Retention, spec.Keep.Daily, spec.Keep.Weekly, spec.Keep.Monthly}}
	schedule := []time.Duration{6 * time.Hour, 12 * time.Hour, day}[random.IntN(3)]
	var c Catalog
	for now := start; now.Before(start.AddDate(1, 1, 0)); now = nextTick(random, now, schedule) {
		e := verifiedAt(now)
		if c.HasName(e.Name) {
			continue
		}
		c.Add(e)
		model.add(now)
		if base := verifiedAt(now.Add(-time.Second)); random.IntN(10) == 0 && !c.HasName(base.Name) {
			base.ForRecording = true // It stands for no period.
			c.Add(base)
		}
		listed := slices.DeleteFunc(c.StatusSnapshots(), func(s v1alpha1.Snapshot) bool { return s.Additional })
		for _, pruned := range c.surplus(int(spec.Retention), spec.Keep, now) {
			c.Taken = slices.DeleteFunc(c.Taken, func(e Entry) bool { return e.Name == pruned.Name })
		}
		if lost := c.Vanished(listed, spec, now); len(lost) > 0 {
			t.Fatalf("%+v at %s: the pruning of %v raises an alarm", spec, now, lost)
		}
		want := model.retained()
		for name := range want {
			if !c.HasName(name) {
				t.Fatalf("%+v at %s: %s was pruned", spec, now, name)
			}
		}
		if c.Taken[0].isAhead(now) { // More stays until the clock has caught up.
			continue
		}
		if len(c.Taken) != len(want) {
			t.Fatalf("%+v at %s: %d snapshots stay, want %d", spec, now, len(c.Taken), len(want))
		}
		i := random.IntN(len(c.Taken))
		without := Catalog{Taken: slices.Delete(slices.Clone(c.Taken), i, i+1)}
		if lost := without.Vanished(c.StatusSnapshots(), spec, now); !slices.Equal(lost, []string{c.Taken[i].Name}) {
			t.Fatalf("%+v at %s: the loss of %s is reported as %v", spec, now, c.Taken[i].Name, lost)
		}
	}
}

func TestDoubtfulSnapshotStandsForNoDay(t *testing.T) {
	for name, change := range map[string]func(*Entry){
		"disputed":        func(e *Entry) { e.DataDisputed = true },
		"without quorum":  func(e *Entry) { e.Quorum.Answered = false },
		"safety snapshot": func(e *Entry) { e.UndoOf = "rewind" },
		"additional":      func(e *Entry) { e.ForRecording = true },
	} {
		entries := []Entry{verifiedAt(start.Add(time.Hour)), verifiedAt(start)}
		change(&entries[0])
		if kept := keptByAge(entries, v1alpha1.KeepPolicy{Daily: 2}); len(kept) != 1 || !kept[entries[1].Name] {
			t.Errorf("%s: kept %v", name, kept)
		}
	}
}

func TestStatusListsTheRetainedSnapshotsOfAnUnprunedBucket(t *testing.T) {
	var c Catalog
	for hour := range 60 * 24 {
		c.Taken = append(c.Taken, verifiedAt(start.Add(-time.Duration(hour)*time.Hour)))
	}
	c.Taken[1200].EtcdUID = "deleted"
	spec := Policy{Retention: 48, Keep: v1alpha1.KeepPolicy{Daily: 40}}
	want := keptByAge(c.Taken, v1alpha1.KeepPolicy{Daily: 61})
	want[c.Taken[47].Name], want[c.Taken[1200].Name], want[c.Taken[len(c.Taken)-1].Name] = true, true, true
	fitting, unlisted := c.FitStatus(spec, start)
	listed := fitting.StatusSnapshots()
	for _, s := range listed {
		delete(want, s.Name)
	}
	if len(listed) != MaxListed || len(unlisted) != len(c.Taken)-MaxListed || len(want) > 0 {
		t.Errorf("%d snapshots are listed, without %v", len(listed), want)
	}
}

// The week begins when the revision falls, because the cluster may have been down for longer than a week before.
func TestLastSnapshotBeforeTheRevisionFellStaysForAWeek(t *testing.T) {
	for name, c := range map[string]struct {
		gap, elapsed time.Duration
		nextRevision int64
		stays        bool
	}{
		"after a short gap":       {gap: time.Hour, nextRevision: 99, stays: true},
		"after a long outage":     {gap: 30 * 24 * time.Hour, nextRevision: 1, stays: true},
		"at the end of the week":  {gap: time.Hour, elapsed: 7*day - time.Second, nextRevision: 1, stays: true},
		"after the week":          {gap: time.Hour, elapsed: 7 * day, nextRevision: 1},
		"the revision is equal":   {gap: time.Hour, nextRevision: 100},
		"the revision is unknown": {gap: time.Hour},
	} {
		last, next := verifiedAt(start.Add(-c.gap)), verifiedAt(start)
		last.Revision, next.Revision = 100, c.nextRevision
		surplus := Catalog{Taken: []Entry{next, last}}.surplus(1, v1alpha1.KeepPolicy{}, start.Add(c.elapsed))
		if stays := !slices.ContainsFunc(surplus, func(e Entry) bool { return e.Name == last.Name }); stays != c.stays {
			t.Errorf("%s: the snapshot stays: %t, want %t", name, stays, c.stays)
		}
	}
}

func TestWhichKindTakesThePlaceOfAnOlderSnapshot(t *testing.T) {
	const week = 7 * 24 * time.Hour
	firstPart := snapshot.Meta{}
	firstPart.MarkFirstPart("rewind")
	for name, c := range map[string]struct {
		newer               snapshot.Meta
		age                 time.Duration
		inRetention, inKeep bool
	}{
		"ordinary":               {snapshot.Meta{}, 0, true, true},
		"from the future":        {snapshot.Meta{}, -week, false, false},
		"for a recording":        {snapshot.Meta{ForRecording: true}, 0, false, false},
		"first part":             {firstPart, 0, false, false},
		"disputed":               {snapshot.Meta{DataDisputed: true}, 0, false, false},
		"without a quorum":       {snapshot.Meta{Quorum: &snapshot.Quorum{}}, 0, true, false},
		"safety, in its week":    {snapshot.Meta{UndoOf: "rewind"}, week - 1, false, false},
		"safety, after its week": {snapshot.Meta{UndoOf: "rewind"}, week, true, false},
	} {
		c.newer.Name, c.newer.EtcdUID, c.newer.Time = "newer", "uid", start.Add(-c.age)
		older := snapshot.Meta{Name: "older", EtcdUID: "uid", Time: start.Add(-2 * week)}
		catalog := Catalog{Taken: []Entry{{Meta: c.newer}, {Meta: older}}}
		for keep, want := range map[v1alpha1.KeepPolicy]bool{{}: c.inRetention, {Daily: 1}: c.inKeep} {
			if got := slices.ContainsFunc(catalog.surplus(1, keep, start), func(e Entry) bool { return e.Name == "older" }); got != want {
				t.Errorf("%s, with %+v: the older snapshot is surplus: %t", name, keep, got)
			}
		}
		if cutoff := catalog.Cutoff(Policy{Retention: 1}, start); cutoff.After(older.Time) != c.inRetention {
			t.Errorf("%s: the recorded changes are kept from %v", name, cutoff)
		}
	}
}

// The oldest go beyond the retention; never the newest that is proved, nor the newest that was
// shown to be of now, nor a way back within a week.
func TestSurplus(t *testing.T) {
	now := start
	entry := func(hours int, proved bool, undo string) Entry {
		at := now.Add(-time.Duration(hours) * time.Hour)
		m := snapshot.Meta{Name: fmt.Sprint(hours), Time: at, UndoOf: undo}
		if proved {
			m.Verified = &snapshot.Verified{}
		}
		return Entry{Meta: m}
	}
	additional := entry(2, true, "")
	additional.ForRecording = true
	fresh := func(e Entry) Entry {
		e.Quorum = &snapshot.Quorum{Answered: true}
		return e
	}
	disputed := func(e Entry) Entry {
		e.DataDisputed = true
		return e
	}
	at := func(revision int64, e Entry) Entry {
		e.Revision = revision
		return e
	}
	for _, c := range []struct {
		name      string
		whole     []Entry
		retention int
		want      []string
	}{
		{"fewer than are kept", []Entry{entry(1, true, "")}, 2, nil},
		{"disputed ones push out none", []Entry{entry(1, true, ""), disputed(entry(2, true, "")), entry(3, true, ""), disputed(entry(4, true, "")), entry(5, true, "")}, 2, []string{"4", "5"}},
		{"more", []Entry{entry(1, true, ""), entry(2, true, ""), entry(3, true, ""), entry(4, true, "")}, 2, []string{"3", "4"}},
		{"the newest proved is old", []Entry{entry(1, false, ""), entry(2, false, ""), entry(3, true, ""), entry(4, true, "")}, 1, []string{"2", "4"}},
		{"none is proved", []Entry{entry(1, false, ""), entry(2, false, "")}, 1, []string{"2"}},
		{"the default is additional", []Entry{entry(1, true, "restore-2"), additional, entry(3, true, "")}, 1, nil},
		{"a way back", []Entry{entry(1, true, ""), entry(2, true, "restore-1"), entry(3, true, "")}, 1, []string{"3"}},
		{"the newest of now is old", []Entry{entry(1, true, ""), entry(2, true, ""), fresh(entry(3, true, "")), fresh(entry(4, true, ""))}, 1, []string{"2", "4"}},
		{"the last before the revision fell", []Entry{at(60, entry(1, true, "")), at(50, entry(2, true, "")), at(90, entry(3, true, "")), at(80, entry(4, true, ""))}, 1, []string{"2", "4"}},
		{"it fell last week", []Entry{at(60, entry(1, true, "")), at(50, entry(7*24+1, true, "")), at(90, entry(7*24+2, true, ""))}, 1, []string{fmt.Sprint(7*24 + 1), fmt.Sprint(7*24 + 2)}},
		{"a way back of last week", []Entry{entry(1, true, ""), entry(7*24+1, true, "restore-1")}, 1, []string{fmt.Sprint(7*24 + 1)}},
	} {
		var got []string
		for _, e := range (Catalog{Taken: c.whole}).surplus(c.retention, v1alpha1.KeepPolicy{}, now) {
			got = append(got, e.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: goes %q, want %q", c.name, got, c.want)
		}
	}
}

func TestSafetySnapshotDoesNotShortenTheRanges(t *testing.T) {
	earlier := start.Add(-time.Hour)
	c := Catalog{Taken: []Entry{{Meta: snapshot.Meta{Time: start, UndoOf: "rewind"}}, {Meta: snapshot.Meta{Time: earlier}}}}
	if got := c.Cutoff(Policy{Retention: 1}, start); !got.Equal(earlier) {
		t.Errorf("the changes are kept from %v on, and the snapshots from %v", got, earlier)
	}
}
