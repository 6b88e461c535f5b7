package changes

import (
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
)

// Point is a state that can be built. Its users and roles are those of Base.
type Point struct {
	Base snapshot.Meta
	// Segments are replayed on Base. Without any, Base is rewound or used as it is.
	Segments []Segment
	Revision int64
	// Time is when the cluster had this state. It is zero for a revision from a snapshot's history.
	Time time.Time
	// Parts is set if Named has found a safety snapshot that is not merged yet. Base and Segments are then its parts.
	Parts *Parts
	// OtherAccess is set if the cluster may have had this access at the target, and not Base's.
	OtherAccess *snapshot.Access
	// Rivals is the warning about the clusters that ran at the same time, if any.
	Rivals string
	// Skipped names a snapshot that may be newer, and whose metadata is missing or cannot be used.
	Skipped string

	// overlaps are other segments with some of the same revisions. They must agree.
	overlaps []Segment
	// clockSetBack is how far the manager's clock was set back after a target time.
	clockSetBack time.Duration
	// namesakeUntil is set if latest has ignored another cluster's objects up to this later time.
	namesakeUntil time.Time
	// isIntermediate is set if a further round of the replay follows.
	isIntermediate bool
}

// IsSnapshot reports whether Base has exactly this state, so that nothing has to be built.
func (p Point) IsSnapshot() bool { return p.isAtBase() && !p.Base.InParts && p.Parts == nil }

func (p Point) isAtBase() bool { return p.Revision == revisionOf(&p.Base) }

// Meta describes the snapshot that Named has found. For other points, it describes the base.
func (p Point) Meta() snapshot.Meta {
	if p.Parts != nil {
		return p.Parts.Meta()
	}
	return p.Base
}

// State returns the point as package timeline has it.
func (p Point) State() timeline.State {
	s := timeline.StateOf(p.Base)
	s.Revision, s.Time = p.Revision, p.Time
	return s
}

// Resolved returns the point as the API has it, in whole seconds.
func (p Point) Resolved() *v1alpha1.ResolvedTarget {
	r := &v1alpha1.ResolvedTarget{Revision: p.Revision, BaseSnapshot: v1alpha1.SnapshotName(p.Base.Name)}
	if !p.Time.IsZero() {
		r.Time = &metav1.Time{Time: p.Time.UTC().Truncate(time.Second)}
	}
	return r
}

// String describes the point for a plan.
func (p Point) String() string {
	text := fmt.Sprintf("revision %d", p.Revision)
	if !p.Time.IsZero() {
		text += " (" + stamp(p.Time) + ")"
	}
	switch {
	case p.isAtBase(), p.Parts != nil:
		return text + ", in snapshot " + p.Meta().Name
	case len(p.Segments) == 0:
		return text + ", from the history in snapshot " + p.Base.Name
	}
	return text + ", from snapshot " + p.Base.Name + " and the changes recorded after it"
}

// CheckUndo returns an ErrTarget if latest has selected a safety snapshot whose restore may have happened. The store
// cannot show that, so current is a revision that the cluster has had since its last restore, or 0 if none is known.
func (p Point) CheckUndo(t v1alpha1.RestoreTarget, current int64) error {
	if !t.Latest || t.BaseSnapshot != "" || !p.isAtBase() {
		return nil
	}
	isReplaced := snapshot.IsRestoredSince(p.Revision, current)
	// An Etcd's first part has no UndoOf. Its restore stopped before the second part, but may have been repeated without undo.
	if p.Base.UndoOf != "" && (current == 0 || isReplaced) || p.Base.Kind() == snapshot.KindFirstPart && isReplaced {
		return TargetError{errors.New(SafetyRefusal(p.Base.Name, p.Base.UndoOf))}
	}
	return nil
}

// SafetyRefusal explains why a safety snapshot is not used as the latest state, and how to proceed. It is no whole sentence.
func SafetyRefusal(name, undoOf string) string {
	restore := "a restore"
	if undoOf != "" {
		restore = "restore " + undoOf
	}
	return fmt.Sprintf("the latest state is safety snapshot %[1]s, which has the data from before %[2]s and may undo it. "+
		"To use that data, name the snapshot instead: replace --latest with --snapshot %[1]s, or in a manifest, target with snapshot: %[1]s. "+
		"Otherwise, name another snapshot from quorate backup list", name, restore)
}
