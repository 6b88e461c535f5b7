package recorder

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
)

// describeBase returns the metadata of a snapshot that is taken now.
func (w *world) describeBase() snapshot.Meta {
	at := w.now()
	return snapshot.Meta{
		Name: snapshot.SnapshotName(at), Time: at, TalosClusterID: "talos", EtcdClusterID: string(etcd.FormatID(w.clusterID)),
		Revision: int64(len(w.values)) + 1, OldestRevision: 1, AuthRevision: w.authRevision, Verified: &snapshot.Verified{At: at},
	}
}

// index is the view of somebody who has only the store.
func (w *world) index(bases ...snapshot.Meta) *changes.Index {
	return changes.NewIndex(w.config.Archive.Owner, changes.Listing{Segments: w.segments(), Snapshots: bases}, changes.Recorded{})
}

func (w *world) resolve(x *changes.Index, at time.Time) (changes.Point, error) {
	return w.config.Archive.ResolveIn(w.t.Context(), x, v1alpha1.RestoreTarget{Time: &metav1.Time{Time: at}})
}

func TestListedTimeStaysRestorable(t *testing.T) {
	for name, end := range map[string]func(*world){
		"a drain":   func(w *world) { must(w.t, w.Drain(w.t.Context())) },
		"a gap":     func(w *world) { w.change(func() { w.values = nil }) },
		"a restore": func(w *world) { w.change(func() { w.clusterID = 2 }) },
		"a kill": func(w *world) {
			w.Close()
			for range 2 {
				must(w.t, w.config.Archive.CloseChain(w.t.Context(), w.State().Stored))
			}
			w.has("1-1, 1-2, 2-2", nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(w *world) {
				base := w.describeBase()
				w.pass(2 * time.Minute)
				listed := w.State().Stored.Until
				end(w)
				w.pass(interval)
				if p, err := w.resolve(w.index(base), listed); err != nil || p.Revision != 2 {
					w.t.Errorf("got revision %d, %v", p.Revision, err)
				}
			})
		})
	}
}

func TestClockSteps(t *testing.T) {
	const step = 10 * time.Minute
	for name, c := range map[string]struct {
		offsets  []time.Duration
		restarts bool
	}{
		"ahead":                 {offsets: []time.Duration{step}},
		"back":                  {offsets: []time.Duration{-step}},
		"slightly back":         {offsets: []time.Duration{-25 * time.Second}},
		"ahead and corrected":   {offsets: []time.Duration{step, 0}},
		"back and corrected":    {offsets: []time.Duration{-step, 0}},
		"back during a restart": {offsets: []time.Duration{-step}, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(w *world) {
				base := w.describeBase()
				// shown has the revisions that etcd had whenever the clock showed a second.
				shown := map[time.Time][]int64{}
				live := func(d time.Duration) {
					for i := range d / time.Second {
						shown[w.now()] = append(shown[w.now()], int64(len(w.values))+1)
						w.pass(333 * time.Millisecond) // No timer of the recorder fires at the time of a write.
						if i%20 == 5 {
							w.put(1, "v")
						}
						w.pass(667 * time.Millisecond)
					}
				}
				live(time.Minute)
				for _, offset := range c.offsets {
					if c.restarts {
						w.restart(func() { w.offset.Store(int64(offset)) })
					}
					w.offset.Store(int64(offset))
					live(time.Minute)
					p, err := w.config.Archive.ResolveIn(w.t.Context(), w.index(base), v1alpha1.RestoreTarget{Latest: true})
					if err != nil || p.Revision != int64(len(w.values))+1 {
						w.t.Errorf("the latest state is revision %d, %v", p.Revision, err)
					}
				}
				live(step + time.Minute)
				last := w.now().Add(-time.Second)
				must(w.t, w.Drain(w.t.Context()))
				x := w.index(base)
				for at := base.Time; at.Before(last); at = at.Add(time.Second) {
					w.checkTime(x, at, shown[at])
				}
				if _, err := w.resolve(x, last.Add(-interval)); err != nil || w.State().Gaps != 0 {
					w.t.Errorf("after the step: %v, %+v", err, w.State())
				}
			})
		})
	}
}

// checkTime fails unless a time is listed and gives the only revision that it can mean, or is unlisted and refused.
func (w *world) checkTime(x *changes.Index, at time.Time, revisions []int64) {
	isListed := false
	for _, r := range x.Ranges() {
		isListed = isListed || !at.Before(r.From) && !at.After(r.To)
	}
	p, err := w.resolve(x, at)
	if !isListed && errors.Is(err, changes.ErrTarget) {
		return
	}
	isRight := isListed && err == nil && len(revisions) > 0 && p.Revision == revisions[len(revisions)-1]
	if !isRight {
		w.t.Fatalf("%v (listed: %v) gives revision %d, %v; the clock showed it at revisions %v", at, isListed, p.Revision, err, revisions)
	}
}

func TestRestoreAfterTheClockWasSetBack(t *testing.T) {
	simulate(t, nil, func(w *world) {
		old := w.describeBase()
		w.pass(interval)
		w.offset.Store(int64(-time.Hour))
		w.change(func() { w.clusterID = 2 })
		w.pass(interval)
		w.put(1, "v")
		base := w.describeBase()
		w.put(1, "v")
		w.pass(2 * interval)
		p, err := w.config.Archive.ResolveIn(w.t.Context(), w.index(old, base), v1alpha1.RestoreTarget{Latest: true})
		if err != nil || p.Revision != 4 || p.Base.Name != base.Name {
			w.t.Errorf("got %v, %v", p, err)
		}
	})
}

func TestEnabledAuthenticationOutdatesTheBase(t *testing.T) {
	for _, isAway := range []bool{false, true} {
		simulate(t, nil, func(w *world) {
			w.change(func() { w.authRevision = 4 })
			base := w.describeBase()
			w.pass(time.Minute)
			must(w.t, w.Drain(w.t.Context()))
			enable := func() { w.change(func() { w.authEnabled = true }) }
			if isAway {
				w.restart(enable)
			} else {
				w.Hold(false)
				w.pass(interval)
				enable()
				w.pass(interval)
			}
			must(w.t, w.Drain(w.t.Context()))
			if !base.Access().Before(w.State().Access) {
				w.t.Errorf("the access is %+v", w.State().Access)
			}
			expect := func(at time.Time, mayOpen bool) {
				w.t.Helper()
				p, err := w.resolve(w.index(base), at)
				isWarned := strings.Contains(fmt.Sprint(p.Warnings()), "users or authentication may differ")
				if err != nil || p.MayOpen() != mayOpen || isWarned != mayOpen {
					w.t.Errorf("away: %v; at %v: %v, %v", isAway, at, p.Warnings(), err)
				}
			}
			must(w.t, w.config.Archive.ExpireAccessNotes(w.t.Context(), []snapshot.Meta{base}))
			expect(base.Time.Add(interval), isAway) // A new recorder does not know when its predecessor last checked the access.
			expect(w.State().Stored.Until, true)
			must(w.t, w.config.Archive.ExpireAccessNotes(w.t.Context(), nil))
			expect(w.State().Stored.Until, false)
		})
	}
}

func TestBurstOfLeases(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.put(3008, "own lease")
		w.pass(4 * time.Second)
		if s := w.State(); w.leaseReads != 3008 || s.LeasesMissed != 0 {
			w.t.Errorf("%d reads, %+v", w.leaseReads, s)
		}
		w.put(maxLeases+2*leaseBatch, "own lease")
		w.pass(time.Second)
		if s := w.State(); s.LeasesMissed <= maxLeases {
			w.t.Errorf("after an overflow: %+v", s)
		}
	})
}

func TestRestartRecoversLeases(t *testing.T) {
	simulate(t, nil, func(w *world) {
		w.granted = map[int64]int64{}
		for id := range int64(1000) {
			w.granted[id+1] = 300
		}
		w.restart(func() {})
		if s := w.State(); s.Bytes < 8*1000 || s.LeasesMissed != 0 {
			w.t.Errorf("the lifetimes were not uploaded: %+v", s)
		}
		w.restart(func() { w.leasesErr = etcd.ErrManyLeases })
		if s := w.State(); s.LeasesMissed != 2 {
			w.t.Errorf("%+v", s)
		}
	})
}

func TestLeaseIsReadAgainAfterADeletion(t *testing.T) {
	simulate(t, nil, func(w *world) {
		for _, value := range []string{"leased", "deleted", "leased"} {
			w.put(1, value)
			w.pass(time.Second)
		}
		if w.leaseReads != 2 {
			w.t.Errorf("%d reads", w.leaseReads)
		}
	})
}

func TestDenialMeansThatAuthenticationWasEnabled(t *testing.T) {
	simulate(t, nil, func(w *world) {
		base := w.describeBase()
		w.change(func() { w.denies = true })
		w.put(1, "secret")
		w.pass(interval)
		p, err := w.config.Archive.ResolveIn(w.t.Context(), w.index(base), v1alpha1.RestoreTarget{Latest: true})
		if err != nil || p.Revision != 3 || !p.MayOpen() {
			w.t.Errorf("got %v with %v, %v", p, p.Warnings(), err)
		}
	})
}

// A chain without a change has no sum of its own, so another cluster's changes could be recorded on its base.
func TestIdleChainIsComparedWithItsBase(t *testing.T) {
	for name, c := range map[string]struct {
		isSigned, hasUniqueID bool
		hasOlderSnapshot      bool
		values                []string
		want                  string
		gap                   error
	}{
		"the same cluster":             {isSigned: true, values: []string{"first", "v"}, want: "2-3 late"},
		"another cluster":              {isSigned: true, values: []string{"other", "v"}, want: "3-3", gap: errDiverged},
		"another, idle cluster":        {isSigned: true, values: []string{"other"}, want: "2-2", gap: errDiverged},
		"a base without events":        {values: []string{"first", "v"}, want: "3-3", gap: errUnproved},
		"an older, signed snapshot":    {hasUniqueID: true, hasOlderSnapshot: true, values: []string{"first"}, want: "2-2"},
		"the first state of a cluster": {hasUniqueID: true, values: []string{"first", "v"}, want: "2-3 late"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(w *world) {
				w.Close()
				w.config.NotBefore = w.segments()[1].Until
				w.start()
				must(w.t, w.Flush(w.t.Context()))
				w.config.TailBases.Base, w.config.HasUniqueID = w.signedSnapshot(2, "first"), c.hasUniqueID
				if c.hasOlderSnapshot {
					w.config.TailBases.Ahead = []changes.SignedRevision{{Revision: 2, Events: w.config.TailBases.Base.Lineage.Events}}
				}
				if !c.isSigned {
					w.config.TailBases.Base.Lineage.Events = ""
				}
				w.restart(func() {
					w.pass(time.Minute)
					w.values = c.values
				})
				w.has("1-1, 1-2, 2-2, "+c.want, c.gap)
				if c.hasOlderSnapshot {
					w.put(1, "v")
					w.pass(interval)
					w.has("1-1, 1-2, 2-2, 2-2, 2-3", nil)
				}
			})
		})
	}
}

// signedSnapshot describes a snapshot whose last revision has put a value.
func (w *world) signedSnapshot(revision int64, value string) *snapshot.Meta {
	var sum snapshot.EventSum
	for _, key := range []string{"a", "b"} {
		must(w.t, changes.AddEvent(&sum, protoOf(etcd.Event{Key: []byte(key), Value: []byte(value), ModRevision: revision})))
	}
	return &snapshot.Meta{Revision: revision, Lineage: &snapshot.Lineage{Events: w.config.Archive.Key.SignEvents(sum)}}
}

// A cluster that is restored to the chain's last revision passes the check of that revision, although a later snapshot has other data.
func TestChainIsComparedWithASnapshotThatIsAhead(t *testing.T) {
	for name, c := range map[string]struct {
		values []string
		want   string
		gap    error
	}{
		"the same cluster":      {[]string{"first", "v", "saved", "v"}, "2-5 late", nil},
		"other changes":         {[]string{"first", "v", "other", "v"}, "5-5", errDiverged},
		"other earlier changes": {[]string{"first", "other", "saved", "v"}, "5-5", errDiverged},
		"another last revision": {[]string{"first", "v", "other"}, "4-4", errDiverged},
		"a lower revision":      {[]string{"first", "v"}, "3-3", errSetBack},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nil, func(w *world) {
				w.config.TailBases.Ahead = []changes.SignedRevision{
					{Revision: 3, Events: w.signedSnapshot(3, "v").Lineage.Events},
					{Revision: 4, Events: w.signedSnapshot(4, "saved").Lineage.Events},
				}
				w.restart(func() {
					w.pass(time.Minute)
					w.values = c.values
				})
				w.has("1-1, 1-2, "+c.want, c.gap)
			})
		})
	}
}
