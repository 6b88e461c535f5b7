package stored

import (
	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

// KindOf returns the kind of a snapshot in a backup's status.
func KindOf(s v1alpha1.Snapshot) snapshot.Kind {
	switch {
	case s.DerivedFrom != "":
		return snapshot.KindDerived
	case s.FirstPart:
		return snapshot.KindFirstPart
	case s.UndoOf != "":
		return snapshot.KindSafety
	case s.Additional:
		return snapshot.KindRecordingBase
	case s.Imported:
		return snapshot.KindImported
	}
	return snapshot.KindOrdinary
}

// DefaultSnapshot returns the snapshot to restore if none is named, or false. listed is sorted as in a status, newest first.
func DefaultSnapshot(listed []v1alpha1.Snapshot) (v1alpha1.Snapshot, bool) {
	for _, s := range listed {
		if KindOf(s).MayBeDefault() {
			return s, true
		}
	}
	return v1alpha1.Snapshot{}, false
}
