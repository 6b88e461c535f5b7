package source

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/base/limit"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// maxSurveys bounds the memory: the reading of a large store takes about 40 MiB. A namespace gets one turn at a time, so
// its hanging store does not hold up the other namespaces.
var maxSurveys = limit.Max{All: 3, PerKey: 1}

const (
	// surveyTimeout bounds the reading of one store.
	surveyTimeout = 30 * time.Minute
	// surveyWait lets the reconcile that starts a survey use its result, unless a store is large or slow.
	surveyWait = 10 * time.Second
	// pausePerSnapshot spaces out the readings of a large store while an Etcd waits.
	pausePerSnapshot = 100 * time.Millisecond
)

// survey reads the stores of a new Etcd. Like a build, it can outlast a reconcile.
type survey struct {
	from    v1alpha1.RestoreFrom
	backups []otherStore
	cancel  context.CancelFunc
	// result may be read once done is closed. Its Backups are in the order of backups.
	done   chan struct{}
	result backup.Rebuild
	// expires belongs to the reconciles. It is zero until one of them has seen the result.
	expires time.Time
}

// otherStore is where an EtcdBackup keeps its snapshots.
type otherStore struct {
	backup   string
	store    v1alpha1.ObjectStore
	identity v1alpha1.LocalRef
}

// surveyStores returns what the stores of spec.etcd.restoreFrom and of the Etcd's backups have, or an InProgressError.
func (r *Source) surveyStores(ctx context.Context) (*survey, error) {
	backups, err := r.otherStores(ctx)
	if err != nil {
		return nil, err
	}
	s, clock := r.Memory.survey.Load(), r.State.Clock
	isCurrent := s != nil && reflect.DeepEqual(&s.from, r.restoreFrom) && slices.Equal(s.backups, backups)
	if !isCurrent || !s.expires.IsZero() && clock.Now().After(s.expires) {
		s, err = r.startSurvey(ctx, backups, s.findings())
		if err != nil {
			return nil, err
		}
		select {
		case <-s.done:
		case <-ctx.Done():
		case <-time.After(surveyWait):
		}
	}
	select {
	case <-s.done:
	default:
		return nil, InProgressError("Looking for newer data in the object stores.")
	}
	if s.expires.IsZero() {
		s.expires = clock.Now().Add(buildRetry + clock.Since(s.result.Time) + pauseAfter(s.result))
	}
	return s, nil
}

func pauseAfter(r backup.Rebuild) time.Duration {
	if r.Store.Err != nil { // The outage of a store may end at any time.
		return 0
	}
	snapshots := r.Store.Snapshots
	for _, s := range r.Backups {
		snapshots += s.Snapshots
	}
	return time.Duration(snapshots) * pausePerSnapshot
}

// otherStores returns those of the Etcd's backups, except that of spec.etcd.restoreFrom.
func (r *Source) otherStores(ctx context.Context) (all []otherStore, _ error) {
	backups, err := observe.BackupsOf(ctx, r.Live, r.State.Etcd)
	if err != nil {
		return nil, err
	}
	for _, b := range backups {
		if b.Spec.ObjectStore != r.restoreFrom.ObjectStore || b.Spec.IdentityRef != r.restoreFrom.IdentityRef {
			all = append(all, otherStore{b.Name, b.Spec.ObjectStore, b.Spec.IdentityRef})
		}
	}
	return all, nil
}

// findings returns what a survey has reported of the backups' stores. s may be nil.
func (s *survey) findings() map[otherStore]backup.Survey {
	found := map[otherStore]backup.Survey{}
	if s != nil && !s.expires.IsZero() {
		for i, b := range s.backups {
			found[b] = s.result.Backups[i]
		}
	}
	return found
}

// startSurvey keeps the earlier findings of a store that cannot be read now, so that an outage does not end the wait.
func (r *Source) startSurvey(ctx context.Context, backups []otherStore, earlier map[otherStore]backup.Survey) (*survey, error) {
	source, err := r.open(ctx)
	if err != nil {
		return nil, err
	}
	e := r.State.Etcd
	s := &survey{from: *r.restoreFrom.DeepCopy(), backups: backups, done: make(chan struct{})}
	s.result = backup.Rebuild{Etcd: e.Namespace + "/" + e.Name, From: s.from, Time: r.State.Clock.Now()}
	opened, errs := make([]Verified, len(backups)), make([]error, len(backups))
	for i, b := range backups {
		opened[i], errs[i] = r.openBackup(ctx, r.asBackup(b.backup, b.store, b.identity))
		if errs[i] != nil && state.IsAPIOutage(errs[i]) {
			return nil, errs[i]
		}
	}
	lifetime, cancel := context.WithCancel(r.Lifetime)
	owner := changes.Owner{Namespace: e.Namespace, Cluster: e.Name, EtcdUID: string(e.UID)}
	turns := r.Surveys
	read := func(v Verified, from *v1alpha1.RestoreFrom) backup.Survey {
		if err := turns.Acquire(lifetime, owner.Namespace, 1, maxSurveys); err != nil {
			return backup.Survey{Err: err}
		}
		defer turns.Release(owner.Namespace, 1)
		ctx, cancel := context.WithTimeout(lifetime, surveyTimeout)
		defer cancel()
		return backup.Open(v.store, v.key, owner).Survey(ctx, from)
	}
	s.cancel = cancel
	r.Memory.replaceSurvey(s)
	go func() {
		defer close(s.done)
		defer cancel()
		for i, b := range backups {
			found := backup.Survey{Err: errs[i]}
			if found.Err == nil {
				found = read(opened[i], nil)
			}
			isUnread := found.Err != nil || found.Skipped != nil && len(found.States) == 0
			if isUnread && len(earlier[b].States) > 0 {
				found = earlier[b]
			}
			found.Backup = b.backup
			s.result.Backups = append(s.result.Backups, found)
		}
		s.result.Store = read(source, &s.from) // It comes last, so that a source that still runs is not further in another store.
	}()
	return s, nil
}
