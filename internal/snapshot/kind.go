package snapshot

import "strings"

// Kind says why a snapshot exists. It follows from the metadata, and is not stored.
type Kind int

const (
	// KindOrdinary was taken on the schedule, on request, or before a risky change.
	KindOrdinary Kind = iota
	// KindRecordingBase was taken only because a continuous backup needed it.
	KindRecordingBase
	// KindSafety has the data that a restore replaced.
	KindSafety
	// KindFirstPart is the beginning of a safety snapshot, and lacks its last writes.
	KindFirstPart
	// KindDerived was built from another snapshot for a restore's target.
	KindDerived
	// KindImported came from a user's file.
	KindImported
)

var kindRules = [...]struct{ taken, countsForRetention, mayBeDefault bool }{
	KindOrdinary:      {taken: true, countsForRetention: true, mayBeDefault: true},
	KindRecordingBase: {taken: true, mayBeDefault: true},
	KindSafety:        {taken: true, countsForRetention: true},
	KindFirstPart:     {taken: true},
	KindDerived:       {},
	KindImported:      {},
}

// IsTaken reports whether such a snapshot came from the cluster at the time in its name.
// Only then may recorded changes be replayed on it.
func (k Kind) IsTaken() bool { return kindRules[k].taken }

// CountsForRetention reports whether such a snapshot takes one of the places of spec.retention.
// A safety snapshot does so only after the week for which it is kept anyway.
func (k Kind) CountsForRetention() bool { return kindRules[k].countsForRetention }

// MayBeDefault reports whether such a snapshot may be restored without being named.
func (k Kind) MayBeDefault() bool { return kindRules[k].mayBeDefault }

// firstPartRequest begins Meta.Request of a first part. It is part of the stored format.
const firstPartRequest = "first part before "

// MarkFirstPart makes the snapshot the first part of a restore's safety snapshot.
func (m *Meta) MarkFirstPart(restore string) {
	m.ForRecording, m.Request = true, firstPartRequest+restore
}

// Kind returns the snapshot's kind.
func (m Meta) Kind() Kind {
	switch {
	case m.Derived != nil:
		return KindDerived
	case m.ForRecording && strings.HasPrefix(m.Request, firstPartRequest):
		return KindFirstPart
	case m.UndoOf != "":
		return KindSafety
	case m.ForRecording:
		return KindRecordingBase
	case m.IsImported():
		return KindImported
	}
	return KindOrdinary
}
