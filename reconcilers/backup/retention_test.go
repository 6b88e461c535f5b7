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
	spec := v1alpha1.TalosEtcdBackupSpec{Retention: 1 + random.Int32N(10), Keep: v1alpha1.KeepPolicy{Daily: random.Int32N(10), Weekly: random.Int32N(6), Monthly: random.Int32N(13)}}
	model := retentionModel{[4]map[string]time.Time{{}, {}, {}, {}}, [4]int32{spec.Retention, spec.Keep.Daily, spec.Keep.Weekly, spec.Keep.Monthly}}
	schedule := []time.Duration{6 * time.Hour, 12 * time.Hour, day}[random.IntN(3)]
	var c Catalog
	for now := start; now.Before(start.AddDate(1, 1, 0)); now = nextTick(random, now, schedule) {
		e := verifiedAt(now)
		if c.has(e.Name) {
			continue
		}
		c.add(e)
		model.add(now)
		if base := verifiedAt(now.Add(-time.Second)); random.IntN(10) == 0 && !c.has(base.Name) {
			base.ForRecording = true // It stands for no period.
			c.add(base)
		}
		listed := slices.DeleteFunc(c.snapshots(), func(s v1alpha1.Snapshot) bool { return s.Additional })
		for _, pruned := range c.surplus(int(spec.Retention), spec.Keep, now) {
			c.Whole = slices.DeleteFunc(c.Whole, func(e Entry) bool { return e.Name == pruned.Name })
		}
		if lost := c.vanished(listed, spec, now); len(lost) > 0 {
			t.Fatalf("%+v at %s: the pruning of %v raises an alarm", spec, now, lost)
		}
		want := model.retained()
		for name := range want {
			if !c.has(name) {
				t.Fatalf("%+v at %s: %s was pruned", spec, now, name)
			}
		}
		if c.Whole[0].ahead(now) { // More stays until the clock has caught up.
			continue
		}
		if len(c.Whole) != len(want) {
			t.Fatalf("%+v at %s: %d snapshots stay, want %d", spec, now, len(c.Whole), len(want))
		}
		i := random.IntN(len(c.Whole))
		without := Catalog{Whole: slices.Delete(slices.Clone(c.Whole), i, i+1)}
		if lost := without.vanished(c.snapshots(), spec, now); !slices.Equal(lost, []string{c.Whole[i].Name}) {
			t.Fatalf("%+v at %s: the loss of %s is reported as %v", spec, now, c.Whole[i].Name, lost)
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
		c.Whole = append(c.Whole, verifiedAt(start.Add(-time.Duration(hour)*time.Hour)))
	}
	c.Whole[1200].EtcdUID = "deleted"
	spec := v1alpha1.TalosEtcdBackupSpec{Retention: 48, Keep: v1alpha1.KeepPolicy{Daily: 40}}
	want := keptByAge(c.Whole, v1alpha1.KeepPolicy{Daily: 61})
	want[c.Whole[47].Name], want[c.Whole[1200].Name], want[c.Whole[len(c.Whole)-1].Name] = true, true, true
	fitting, unlisted := c.fitStatus(spec, start)
	listed := fitting.snapshots()
	for _, s := range listed {
		delete(want, s.Name)
	}
	if len(listed) != maxListed || len(unlisted) != len(c.Whole)-maxListed || len(want) > 0 {
		t.Errorf("%d snapshots are listed, without %v", len(listed), want)
	}
}

func TestTalosRestoreThatRevertsKeepLeavesAWeek(t *testing.T) {
	w := newWorld(t, func(b *v1alpha1.TalosEtcdBackup) { b.Spec.Retention, b.Spec.Keep.Daily = 1, 30 })
	pass := func(d time.Duration) {
		w.clock.SetTime(w.clock.Now().Add(d))
		w.reconcile()
	}
	for range 3 {
		pass(day)
	}
	oldest := w.listed()[2]
	pass(time.Minute)
	b := w.backup()
	_, err := w.r.Undo(t.Context(), b, "restore")
	must(t, err)
	b = w.backup()
	b.Spec.Keep = v1alpha1.KeepPolicy{}
	must(t, w.api.Update(t.Context(), b))
	if pass(6 * day); !slices.Contains(w.listed(), oldest) {
		t.Errorf("within a week, only %v are left", w.listed())
	}
	if pass(day); len(w.listed()) != 1 {
		t.Errorf("after a week, %v are left", w.listed())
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
		"after a long outage":     {gap: 30 * day, nextRevision: 1, stays: true},
		"at the end of the week":  {gap: time.Hour, elapsed: 7*day - time.Second, nextRevision: 1, stays: true},
		"after the week":          {gap: time.Hour, elapsed: 7 * day, nextRevision: 1},
		"the revision is equal":   {gap: time.Hour, nextRevision: 100},
		"the revision is unknown": {gap: time.Hour},
	} {
		last, next := verifiedAt(start.Add(-c.gap)), verifiedAt(start)
		last.Revision, next.Revision = 100, c.nextRevision
		surplus := Catalog{Whole: []Entry{next, last}}.surplus(1, v1alpha1.KeepPolicy{}, start.Add(c.elapsed))
		if stays := !slices.ContainsFunc(surplus, func(e Entry) bool { return e.Name == last.Name }); stays != c.stays {
			t.Errorf("%s: the snapshot stays: %t, want %t", name, stays, c.stays)
		}
	}
}
