package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

var start = time.Date(2030, 1, 2, 11, 30, 0, 0, time.UTC)

const noon = "etcd-20300102T120000Z.snapshot.age"

func TestNextSnapshot(t *testing.T) {
	now, soon := start, start.Add(time.Minute)
	whole := &v1alpha1.SnapshotRequest{Since: metav1.NewTime(now.Add(-time.Second)), UndoOf: "rewind"}
	inParts := &v1alpha1.SnapshotRequest{Since: whole.Since, UndoOf: "rewind", InParts: true}
	for name, c := range map[string]struct {
		demands demands
		want    dueSnapshot
	}{
		"nothing":                    {demands{scheduled: soon}, dueSnapshot{}},
		"the schedule serves a base": {demands{scheduled: now, base: baseMissing, baseAt: soon}, dueSnapshot{why: "it is scheduled"}},
		"a request that has failed": {demands{request: "1", retries: requestedRetries{tried: "1"}, failures: Backoff{1, now}},
			dueSnapshot{why: "it was requested", request: "1", notBefore: soon}},
		"a base":                   {demands{scheduled: soon, base: usersChanged, baseAt: soon}, dueSnapshot{kind: snapshot.KindRecordingBase, why: "users or roles have changed", notBefore: soon}},
		"a base after an answer":   {demands{scheduled: soon, base: usersChanged, etcd: &v1alpha1.SnapshotRequest{}, isEtcdAnswered: true}, dueSnapshot{kind: snapshot.KindRecordingBase, why: "users or roles have changed"}},
		"no base during a restore": {demands{scheduled: soon, base: baseMissing, etcd: inParts}, dueSnapshot{}},
		"the Etcd's own second":    {demands{scheduled: soon, etcd: &v1alpha1.SnapshotRequest{Since: metav1.NewTime(now)}}, dueSnapshot{}},
		"the Etcd skips a pause": {demands{etcd: whole, failures: Backoff{1, whole.Since.Time}},
			dueSnapshot{kind: snapshot.KindSafety, why: "the Etcd waits for it", restore: "rewind"}},
		"but only once": {demands{etcd: whole, failures: Backoff{1, now}},
			dueSnapshot{kind: snapshot.KindSafety, why: "the Etcd waits for it", restore: "rewind", notBefore: soon}},
		"a first part answers nobody": {demands{request: "1", etcd: inParts, firstPart: firstPartDue}, dueSnapshot{kind: snapshot.KindFirstPart, why: "a restore waits for it", restore: "rewind"}},
		"others wait for the parts":   {demands{request: "1", etcd: inParts, firstPart: firstPartNotDue}, dueSnapshot{}},
	} {
		if got := nextSnapshot(c.demands, now); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestPauseAfterChangesOfUsers(t *testing.T) {
	for _, c := range []struct {
		need  baseNeed
		bases int
		want  time.Duration
	}{
		{usersChanged, 10, 2 * time.Second},
		{leasesMissed, 22, 30 * time.Second},
		{authenticationChanged, 40, 2 * time.Second},
		{baseMissing, 10, 15 * time.Second},
	} {
		var taken []snapshot.Meta
		for i := range c.bases {
			taken = append(taken, snapshot.Meta{Time: start, ForRecording: true, AuthRevision: uint64(c.bases - i)})
		}
		if got := nextBase(c.need, taken, start).Sub(start); got != c.want {
			t.Errorf("%s, after %d snapshots: got %v, want %v", c.need, c.bases, got, c.want)
		}
	}
}

func TestRecordingIsFalseWhileARestoreWouldBeWrong(t *testing.T) {
	for want, change := range map[string]func(*recordingState){
		v1alpha1.ReasonRecording:        func(s *recordingState) { s.Access.Revision, s.baseAt = 2, start.Add(time.Second) },
		v1alpha1.ReasonAwaitingSnapshot: func(s *recordingState) { s.Access.Revision, s.baseAt = 2, start.Add(time.Minute) },
		changes.ReasonClockSetBack:      func(s *recordingState) { s.Stored.Until = start.Add(time.Hour) },
		v1alpha1.ReasonStoreUnreachable: func(s *recordingState) { s.Stored.Until, s.UploadError = start.Add(time.Hour), store.ErrUnreachable },
	} {
		s := recordingState{survey: &survey{complete: true, base: &snapshot.Meta{}}}
		s.Stored.Until = start
		change(&s)
		if got := s.verdict(start); got.Reason != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}

func TestBackoff(t *testing.T) {
	for failures, want := range []time.Duration{0, 1, 2, 4, 8, 16, 32, 60, 60} {
		p := Backoff{Failures: failures, last: start}
		if failures > 0 && p.Until() != start.Add(want*time.Minute) || failures == 0 && !p.Until().IsZero() {
			t.Errorf("after %d failures: %v", failures, p.Until().Sub(start))
		}
	}
}

func TestNeedsSnapshot(t *testing.T) {
	for want, change := range map[string]func(*recordingState){
		"": func(*recordingState) {},
		"the recorded changes follow no snapshot":              func(s *recordingState) { s.survey.base = nil },
		"the recorded changes failed their verification":       func(s *recordingState) { s.suspect = noon },
		"the last snapshot is older than a gap":                func(s *recordingState) { s.GapFound = start },
		"the last snapshot may be of a member with wrong data": func(s *recordingState) { s.survey.base.Time, s.mismatch = start, start },
		"/the snapshot follows the mismatch":                   func(s *recordingState) { s.survey.base.Time, s.mismatch = start.Add(time.Second), start },
		"the encryption key has changed":                       func(s *recordingState) { s.key = "new" },
		"users or roles have changed":                          func(s *recordingState) { s.Access.Revision++ },
		"authentication was enabled or disabled":               func(s *recordingState) { s.Access.Enabled = true },
		"the lifetimes of some leases were not recorded":       func(s *recordingState) { s.LeasesMissed = 7 },
		"many segments follow the last snapshot":               func(s *recordingState) { s.survey.replaySegments = 20_001 },
		"the changes are large for the quota":                  func(s *recordingState) { s.survey.replay, s.Bytes = 100, 60 },
		"/not all changes were uploaded":                       func(s *recordingState) { s.survey.base, s.survey.complete = nil, false },
		"/the new chain is not listed yet":                     func(s *recordingState) { s.survey.base, s.Gaps = nil, 1 },
		"/the database is nearly full by itself":               func(s *recordingState) { s.survey.base.PlainSize, s.Bytes = 900, 10 },
	} {
		s := recordingState{quota: 1000, key: "old", survey: &survey{complete: true, base: &snapshot.Meta{Name: noon, KeyFingerprint: "old", PlainSize: 500}}}
		change(&s)
		if why, _, _ := strings.Cut(want, "/"); s.needsSnapshot().String() != why {
			t.Errorf("%s: got %q", want, s.needsSnapshot())
		}
	}
}

func TestSnapshotsForARecordingAreLimited(t *testing.T) {
	var c backup.Catalog
	take := func(at time.Time, forRecording bool) {
		c.Add(backup.Entry{Meta: snapshot.Meta{Name: snapshot.SnapshotName(at), Time: at, ForRecording: forRecording,
			Verified: &snapshot.Verified{}}})
	}
	take(start.Add(-time.Hour), false)
	now := start
	for take(now, true); len(c.Taken) < 250; take(now, true) {
		now = nextBase(baseMissing, c.Past(now), now)
	}
	if second, last := c.Taken[247].Time.Sub(start), now.Sub(c.Taken[1].Time); second != firstBasePause || last != lastBasePause {
		t.Errorf("the pauses grow from %v to %v", second, last)
	}
	if slices.ContainsFunc(c.PlanPrune(backup.Policy{Retention: 1}, backup.Holds{}, now).Snapshots, func(e backup.Entry) bool {
		return !e.ForRecording
	}) {
		t.Error("the scheduled snapshot is pushed out")
	}
	spec := backup.Policy{Continuous: &v1alpha1.ContinuousBackup{Window: metav1.Duration{Duration: 1000 * time.Hour}}}
	if got := c.Cutoff(spec, now); !got.Equal(c.Taken[199].Time) {
		t.Errorf("the window begins at %v", got)
	}
}

func TestMissedLeasesNeedASnapshotThatTheWindowKeeps(t *testing.T) {
	for forRecording, want := range map[bool]baseNeed{false: leasesMissed, true: noBaseNeeded} {
		base := snapshot.Meta{Name: noon, EtcdUID: "e-1", Revision: 7, ForRecording: forRecording}
		s := recordingState{survey: &survey{complete: true, base: &base}}
		s.LeasesMissed = 7
		s.noteSavedLeases([]snapshot.Meta{base}, changes.Source{EtcdUID: "e-1"})
		if got := s.needsSnapshot(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The store's client spends seconds on its own attempts, during which etcd rejects writes.
func TestRetryReportsAnUnreachableStoreBeforeItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), finishTimeout)
		defer cancel()
		began := time.Now()
		err := retry(ctx, func(ctx context.Context) error {
			return cmp.Or(pause.For(ctx, 3500*time.Millisecond), store.ErrUnreachable)
		})
		if took := time.Since(began); !errors.Is(err, store.ErrUnreachable) || took < 2*lastRetry || took > finishTimeout/2 {
			t.Errorf("got %v after %v, want the store's error after 8s to 15s", err, took)
		}
	})
}

func TestCommandTakesAMissedSnapshotAtItsStart(t *testing.T) {
	s := Settings{Policy: backup.Policy{Schedule: "@hourly"}, Created: start, IsCommand: true}
	for last, isDue := range map[time.Time]bool{{}: true, start.Add(-time.Hour): true, start.Add(-time.Minute): false} {
		if next, err := s.nextScheduled(last); err != nil || next.After(start) == isDue {
			t.Errorf("after a snapshot at %s, the next one is due at %s, %v", last, next, err)
		}
	}
}
