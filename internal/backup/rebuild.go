package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
)

// Rebuild judges the data that spec.etcd.restoreFrom has selected for a new Etcd. Its methods make no request.
type Rebuild struct {
	// Etcd is the new Etcd's NAMESPACE/NAME.
	Etcd string
	From v1alpha1.RestoreFrom
	// Store is that of From, and Backups are the other stores of the Etcd's backups, as they were at Time.
	Store   Survey
	Backups []Survey
	Time    time.Time
}

// StateIn returns the state that a snapshot has. A derived snapshot stands for its base, because its name is later than its data.
func StateIn(m snapshot.Meta) changes.Point {
	p := changes.PointOf(m)
	if m.Derived != nil {
		p.Base.Name = m.Derived.From
		p.Base.Time, _ = snapshot.ParseName(m.Derived.From)
		p.Time = cmp.Or(m.Derived.Time, p.Base.Time)
	}
	return p
}

// Floor returns the highest revision that any store shows clients to have seen.
func (r Rebuild) Floor() int64 {
	floor := r.Store.Floor
	for _, s := range r.Backups {
		floor = max(floor, s.Floor)
	}
	return floor
}

// Check fails if From was probably left in the manifest after an earlier restore, or after the backup had moved.
func (r Rebuild) Check(p changes.Point) error {
	if r.From.AllowOutdated {
		return nil
	}
	// A source that still runs is ahead of p in every store, so another store counts only if it is ahead of From's.
	reached := p.Revision
	for _, s := range r.Store.States {
		if s.Base.EtcdUID == p.Base.EtcdUID {
			reached = max(reached, s.Revision)
		}
	}
	wantsLatest := r.From.Target != nil && r.From.Target.Latest
	newer, found := r.newest(func(s changes.LastState) bool {
		return r.isOfLaterEtcd(s, p) || wantsLatest && s.Base.EtcdUID == p.Base.EtcdUID && s.Revision > reached
	})
	switch {
	case found:
		what := "taken the newer snapshot"
		if newer.Base.Name <= p.Base.Name {
			what = "left newer data, based on snapshot"
		}
		return fmt.Errorf("an earlier Etcd with this name has %s %s, and %s. For that state, %s. "+
			"For the older data, set spec.etcd.restoreFrom.allowOutdated", what, newer.Base.Name, newer.extent(), newer.manifestChange())
	case r.Store.Unreadable > p.Base.Name:
		return fmt.Errorf("the store refuses to give the metadata of the newer snapshot %s, which an Etcd with this name may have taken. "+
			"Make that metadata readable, or set spec.etcd.restoreFrom.allowOutdated", r.Store.Unreadable)
	}
	return nil
}

// isOfLaterEtcd reports whether another Etcd than the point's has had the new Etcd's name since, and has left other data.
func (r Rebuild) isOfLaterEtcd(s changes.LastState, p changes.Point) bool {
	switch {
	case EtcdOf(s.Base) != r.Etcd, s.Base.EtcdUID == p.Base.EtcdUID, s.Revision <= 1:
		return false
	case p.Base.EtcdUID != "" && p.Base.EtcdClusterID != "" && s.Base.EtcdClusterID == p.Base.EtcdClusterID: // It was adopted or moved.
		return s.Revision > p.Revision
	}
	// The source of a copy may have stayed idle, and then has newer snapshots of the same old data.
	startedFromPoint := s.Base.Origin != nil && !p.Base.IsImported() &&
		slices.ContainsFunc(s.Base.Origin.Rebuilds, func(earlier snapshot.Rebuild) bool { return earlier.Revision == p.Revision })
	return startedFromPoint || s.Time.After(p.Base.Time)
}

// Warnings says what a point that has passed Check leaves out, and which stores were not checked.
func (r Rebuild) Warnings(p changes.Point) (all []string) {
	newer, found := r.newest(func(s changes.LastState) bool {
		isLater := s.Revision > p.Revision || s.Base.Name > p.Base.Name
		return r.isOfLaterEtcd(s, p) || r.From.Target == nil && s.Base.EtcdUID == p.Base.EtcdUID && isLater
	})
	if found && newer.backup == "" && newer.Base.Name > p.Base.Name {
		all = append(all, fmt.Sprintf("The store has a newer snapshot than %s: %s.", p.Base.Name, newer.Base.Name))
	}
	if found && newer.Revision != p.Revision {
		all = append(all, fmt.Sprintf("The restore leaves out all changes after revision %d, although %s. "+
			"To get that state, restore the target latest from the base snapshot %s.", p.Revision, newer.extent(), newer.Base.Name))
	}
	for _, s := range r.Backups {
		if s.Err != nil {
			all = append(all, fmt.Sprintf("Quorate could not check EtcdBackup %s for newer data: %s", s.Backup, conditions.Sentence(s.Err)))
		}
	}
	return all
}

// Origin returns the status.origin of an Etcd that starts at a point. It omits what From leaves out on purpose.
func (r Rebuild) Origin(p changes.Point) *v1alpha1.DataOrigin {
	if r.From.AllowOutdated {
		return nil
	}
	var rebuilds []v1alpha1.Rebuild
	added := v1alpha1.Rebuild{Time: metav1.NewTime(r.Time).Rfc3339Copy(), Revision: p.Revision}
	if EtcdOf(p.Base) == r.Etcd {
		target := cmp.Or(r.From.Target, &v1alpha1.RestoreTarget{})
		if inherited := RestoredOrigin(p.Base); inherited != nil && target.BaseSnapshot == "" { // A base chooses between two histories.
			rebuilds = inherited.Rebuilds[max(0, len(inherited.Rebuilds)+1-stored.MaxRebuilds):]
		}
		last, found := r.newest(func(s changes.LastState) bool { return s.Base.EtcdUID == p.Base.EtcdUID })
		if found && (!target.Latest || target.BaseSnapshot != "") {
			p.Time, added.Revision = last.Time, last.Revision
		}
		added.DataTime = metav1.NewTime(p.Time).Rfc3339Copy()
	}
	return &v1alpha1.DataOrigin{Rebuilds: append(rebuilds, added)}
}

// RestoredOrigin returns the status.origin of an Etcd after the restore of a snapshot. What a rebuild has left out is
// still missing then. An empty start is not kept, because such a snapshot is restored only by name.
func RestoredOrigin(m snapshot.Meta) *v1alpha1.DataOrigin {
	if m.Origin == nil || m.Origin.Empty {
		return nil
	}
	return stored.OriginOf(m)
}

// SetOrigin copies an Etcd's status.origin into the metadata of its snapshot.
func SetOrigin(m *snapshot.Meta, e *v1alpha1.Etcd) {
	origin := e.Status.Origin
	if origin == nil || e.Status.Lineage == nil { // Until a restore or a recovery, the revision shows an empty start.
		return
	}
	m.Origin = &snapshot.Origin{Empty: origin.Empty}
	for _, r := range origin.Rebuilds {
		m.Origin.Rebuilds = append(m.Origin.Rebuilds, snapshot.Rebuild{Time: r.Time.UTC(), DataTime: r.DataTime.UTC(), Revision: r.Revision})
	}
}

// surveyedState is a state with its Survey.Backup.
type surveyedState struct {
	changes.LastState
	backup string
}

// newest returns the newest matching state of all stores. It prefers From's store.
func (r Rebuild) newest(matches func(changes.LastState) bool) (newest surveyedState, found bool) {
	for _, survey := range append([]Survey{r.Store}, r.Backups...) {
		for _, s := range survey.States {
			isNewer := s.Time.After(newest.Time)
			if s.Base.EtcdUID == newest.Base.EtcdUID {
				isNewer = s.Revision > newest.Revision
			}
			if isNewer && matches(s) {
				newest, found = surveyedState{s, survey.Backup}, true
			}
		}
	}
	return newest, found
}

func (s surveyedState) extent() string {
	place := "the store"
	if s.backup != "" {
		place += " of EtcdBackup " + s.backup
	}
	return fmt.Sprintf("%s has data up to revision %d (%s)", place, s.Revision, conditions.Time(s.Time))
}

func (s surveyedState) manifestChange() string {
	target := "latest: true"
	if s.PrecedesGap {
		target = fmt.Sprintf("revision: %d", s.Revision)
	}
	change := fmt.Sprintf("use target: {%s} and sourceEtcd: %s in spec.etcd.restoreFrom", target, EtcdOf(s.Base))
	if s.backup != "" {
		change += ", with the objectStore and the identityRef of that EtcdBackup"
	}
	return change
}
