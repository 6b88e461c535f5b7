package backup

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/listed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

func TestNextSnapshot(t *testing.T) {
	now, soon := start, start.Add(time.Minute)
	whole := &v1alpha1.SnapshotRequest{Since: metav1.NewTime(now.Add(-time.Second)), UndoOf: "rewind"}
	inParts := &v1alpha1.SnapshotRequest{Since: whole.Since, UndoOf: "rewind", InParts: true}
	for name, c := range map[string]struct {
		demands demands
		want    dueSnapshot
	}{
		"nothing":                     {demands{scheduled: soon}, dueSnapshot{}},
		"the schedule serves a base":  {demands{scheduled: now, base: baseMissing, baseAt: soon}, dueSnapshot{why: "it is scheduled"}},
		"a request that has failed":   {demands{request: "1", retries: requestedRetries{tried: "1"}, failures: patience{1, now}}, dueSnapshot{why: "it was requested", request: "1", notBefore: soon}},
		"a base":                      {demands{scheduled: soon, base: usersChanged, baseAt: soon}, dueSnapshot{kind: snapshot.KindRecordingBase, why: "users or roles have changed", notBefore: soon}},
		"a base after an answer":      {demands{scheduled: soon, base: usersChanged, etcd: &v1alpha1.SnapshotRequest{}, isEtcdAnswered: true}, dueSnapshot{kind: snapshot.KindRecordingBase, why: "users or roles have changed"}},
		"no base during a restore":    {demands{scheduled: soon, base: baseMissing, etcd: inParts}, dueSnapshot{}},
		"the Etcd's own second":       {demands{scheduled: soon, etcd: &v1alpha1.SnapshotRequest{Since: metav1.NewTime(now)}}, dueSnapshot{}},
		"the Etcd skips a pause":      {demands{etcd: whole, failures: patience{1, whole.Since.Time}}, dueSnapshot{kind: snapshot.KindSafety, why: "the Etcd waits for it", restore: "rewind"}},
		"but only once":               {demands{etcd: whole, failures: patience{1, now}}, dueSnapshot{kind: snapshot.KindSafety, why: "the Etcd waits for it", restore: "rewind", notBefore: soon}},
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
		listed.ReasonClockSetBack:       func(s *recordingState) { s.Stored.Until = start.Add(time.Hour) },
		v1alpha1.ReasonStoreUnreachable: func(s *recordingState) { s.Stored.Until, s.UploadError = start.Add(time.Hour), store.ErrUnreachable },
	} {
		s := recordingState{survey: &survey{complete: true, base: &snapshot.Meta{}}}
		s.Stored.Until = start
		change(&s)
		if got := s.verdict(start); got.reason != want {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}
