package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// hourly is a backup that takes a snapshot and prunes every hour.
type hourly struct {
	Catalog
	policy Policy
	now    time.Time
}

// take returns the name of the last snapshot.
func (h *hourly) take(count int, keys int64) (name string) {
	for range count {
		h.now = h.now.Add(time.Hour)
		e := verifiedAt(h.now)
		e.Keys, name = keys, e.Name
		h.Add(e)
		for _, pruned := range h.PlanPrune(h.policy, Holds{}, h.now).Snapshots {
			h.Taken = slices.DeleteFunc(h.Taken, func(e Entry) bool { return e.Name == pruned.Name })
		}
	}
	return name
}

func TestSnapshotBeforeAMassDeletionStaysForFourWeeks(t *testing.T) {
	for name, after := range map[string][]int64{"nothing returns": {0}, "a few keys return": {0, 40}, "all keys return": {3, 2000}} {
		t.Run(name, func(t *testing.T) {
			h := &hourly{policy: Policy{Retention: 2}, now: start}
			before := h.take(5, 1000)
			for _, keys := range after {
				h.take(1, keys)
			}
			last := after[len(after)-1]
			if h.take(28*24-len(after), last); !h.HasName(before) || len(h.Taken) > 5 {
				t.Fatalf("after four weeks, %d snapshots are left, and %s: %t", len(h.Taken), before, h.HasName(before))
			}
			if h.take(2, last); h.HasName(before) != (last < 100) {
				t.Errorf("later, with %d keys, %s exists: %t", last, before, h.HasName(before))
			}
		})
	}
}

func TestSlowDeletionKeepsTheSnapshotBeforeItBegan(t *testing.T) {
	h := &hourly{policy: Policy{Retention: 5}, now: start}
	whole := h.take(5, 1000)
	for _, keys := range []int64{600, 200, 0} {
		h.take(1, keys)
	}
	if h.take(7*24, 900); !h.HasName(whole) {
		t.Errorf("%s is gone", whole)
	}
}

func TestClusterThatIsOftenEmptiedKeepsFewSnapshots(t *testing.T) {
	h := &hourly{policy: Policy{Retention: 2}, now: start}
	largest := h.take(1, 5000)
	for range 200 {
		h.take(1, 0)
		h.take(1, 100)
	}
	if !h.HasName(largest) || len(h.Taken) > 2*maxDrops+2 {
		t.Errorf("%d snapshots are left, and the largest: %t", len(h.Taken), h.HasName(largest))
	}
}

// An upgrade must not prune what the same settings have kept without a default for keep.
func TestDefaultKeepOnlyKeepsMore(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			without := &hourly{policy: Policy{Retention: 1 + random.Int32N(48)}, now: start}
			with := &hourly{policy: without.policy, now: start}
			with.policy.SetKeep(nil)
			for range 40 {
				count, keys := 1+random.IntN(40), 1000+random.Int64N(1000)
				with.take(count, keys)
				without.take(count, keys)
				if slices.ContainsFunc(without.Taken, func(e Entry) bool { return !with.HasName(e.Name) }) {
					t.Fatalf("the default has pruned more at %s", with.now)
				}
			}
		})
	}
}

func TestDefaultKeep(t *testing.T) {
	for name, c := range map[string]struct {
		spec v1alpha1.TalosEtcdBackupSpec
		want v1alpha1.KeepPolicy
	}{
		"nothing is chosen": {want: v1alpha1.KeepPolicy{Daily: 7, Weekly: 4}},
		"none":              {spec: v1alpha1.TalosEtcdBackupSpec{Keep: &v1alpha1.KeepPolicy{}}},
		"only months":       {v1alpha1.TalosEtcdBackupSpec{Keep: &v1alpha1.KeepPolicy{Monthly: 2}}, v1alpha1.KeepPolicy{Monthly: 2}},
		"a lifecycle rule":  {spec: v1alpha1.TalosEtcdBackupSpec{LifecycleExpirationDays: 5}},
	} {
		if got := PolicyOf(&v1alpha1.TalosEtcdBackup{Spec: c.spec}).Keep; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
