package engine

import (
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// firstPartState says what a restore that waits for a safety snapshot in parts needs from this backup. It is 0 without such a restore.
type firstPartState int

const (
	// firstPartNotDue means that it is taken, has failed, or must wait for the recording.
	firstPartNotDue firstPartState = iota + 1
	firstPartDue
)

// demands has every reason to take a snapshot.
type demands struct {
	scheduled time.Time
	// request is the backup-requested annotation, unless it is answered.
	request string
	// etcd is the snapshot that the Etcd's controller has asked for, or nil.
	etcd           *v1alpha1.SnapshotRequest
	isEtcdAnswered bool
	firstPart      firstPartState
	// hasUnsavedVersion is set if the members have different data, and one version has no snapshot.
	hasUnsavedVersion bool
	// followsDispute is set if the members agree again, and the newest snapshot may have the data that was rejected.
	followsDispute bool
	// base is why an additional snapshot is needed, which may be taken from baseAt on.
	base   baseNeed
	baseAt time.Time
	// failures are those of the last attempts.
	failures Backoff
	retries  requestedRetries
}

// withholdsBase reports whether the Etcd's request keeps the recording's snapshot waiting. An answered request
// can stay open for as long as another backup fails, so only that of a restore does.
func (d demands) withholdsBase() bool {
	return d.etcd != nil && (!d.isEtcdAnswered || d.etcd.UndoOf != "")
}

// dueSnapshot is the snapshot to take next. The zero value means none.
type dueSnapshot struct {
	kind snapshot.Kind
	// why is for the log.
	why string
	// request is the annotation that the snapshot answers, and restore the operation that it precedes.
	request, restore string
	// isVersion is set if the snapshot saves one version of disputed data.
	isVersion bool
	// notBefore is zero if nothing delays the snapshot.
	notBefore time.Time
}

func (s dueSnapshot) isNone() bool { return s == dueSnapshot{} }

// nextSnapshot decides which snapshot is due, and why. The cases are in the order of their priority.
func nextSnapshot(d demands, now time.Time) dueSnapshot {
	retryAt := d.failures.Until()
	if d.request != "" && d.firstPart == 0 { // The user may have fixed the cause of the failure.
		retryAt = d.retries.until(d.request, retryAt)
	}
	// An Etcd that waits gets one attempt without the pause after a failure.
	etcdRetryAt := retryAt
	if d.etcd != nil && d.failures.last.Unix() <= d.etcd.Since.Unix() {
		etcdRetryAt = time.Time{}
	}
	etcdWaits := d.etcd != nil && !d.etcd.InParts && !d.isEtcdAnswered
	switch {
	case d.firstPart == firstPartDue:
		return dueSnapshot{kind: snapshot.KindFirstPart, why: "a restore waits for it", restore: d.etcd.UndoOf, notBefore: etcdRetryAt}
	case d.firstPart == firstPartNotDue: // All other snapshots wait for the restore.
		return dueSnapshot{}
	case etcdWaits && now.Unix() > d.etcd.Since.Unix(): // Only a snapshot of a later second answers the request.
		s := dueSnapshot{why: "the Etcd waits for it", request: d.request, restore: d.etcd.UndoOf, notBefore: etcdRetryAt}
		if s.restore != "" {
			s.kind = snapshot.KindSafety
		}
		return s
	case d.request != "":
		return dueSnapshot{why: "it was requested", request: d.request, notBefore: retryAt}
	case !d.scheduled.After(now):
		return dueSnapshot{why: "it is scheduled", notBefore: retryAt}
	case d.hasUnsavedVersion: // It must not keep the others waiting if it fails.
		return dueSnapshot{why: "the members have different data", isVersion: true, notBefore: retryAt}
	case d.base != noBaseNeeded && !d.withholdsBase():
		return dueSnapshot{kind: snapshot.KindRecordingBase, why: d.base.String(), notBefore: timeline.Later(d.baseAt, retryAt)}
	case d.followsDispute: // A restore takes the newest snapshot by default.
		return dueSnapshot{why: "the members have the same data again", notBefore: retryAt}
	}
	return dueSnapshot{}
}

// describe notes in a snapshot's metadata why it is taken.
func (s dueSnapshot) describe(m *snapshot.Meta) {
	m.Request = s.request
	switch s.kind {
	case snapshot.KindRecordingBase:
		m.ForRecording = true
	case snapshot.KindSafety:
		m.UndoOf = s.restore
	case snapshot.KindFirstPart:
		m.MarkFirstPart(s.restore)
	}
}
