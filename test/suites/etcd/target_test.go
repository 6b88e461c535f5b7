package etcd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
)

// contents returns the revision, and each key with its value and its revisions.
func (p *plant) contents() (revision int64, all map[string]string) {
	p.t.Helper()
	c := p.client()
	p.answered(func(ctx context.Context) error {
		r, err := c.Get(ctx, "/", clientv3.WithPrefix())
		if err != nil {
			return err
		}
		revision, all = r.Header.Revision, map[string]string{}
		for _, kv := range r.Kvs {
			all[string(kv.Key)] = fmt.Sprint(string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version)
		}
		return nil
	})
	return revision, all
}

// wantContents also wants a revision that no client has seen before.
func (p *plant) wantContents(want map[string]string, above int64) {
	p.t.Helper()
	if revision, got := p.contents(); !maps.Equal(got, want) || revision <= above {
		p.t.Fatalf("at revision %d, got %v\nwant %v above revision %d", revision, got, want, above)
	}
}

func (p *plant) deletePrefix(prefix string) {
	p.t.Helper()
	_, err := p.client().Delete(p.t.Context(), prefix, clientv3.WithPrefix())
	must(p.t, err)
}

func TestRestoreToARevision(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	p.put("orders")
	revision, before := p.contents()
	p.deletePrefix("/orders/")
	p.put("later")
	v := p.backUp()
	base := v.get().Status.Snapshots[0].Name
	last, _ := p.contents()

	old := p.oneLineage(3)
	p.quorate(fmt.Sprintf("%s --revision %d", restoreLine, last+1), 1, fmt.Sprint("No backup can restore revision ", last+1))
	op, err := p.order(&v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "yearly"}, Target: &v1alpha1.RestoreTarget{Revision: last + 1}})
	must(t, err)
	p.quorate("operation watch etcdoperation/"+op.Name, 1, fmt.Sprint("snapshots hold revisions 1 to ", last), "data was not replaced")
	if p.oneLineage(3) != old || len(v.get().Status.Snapshots) != 1 {
		t.Fatal("a refused target has replaced the cluster, or stopped the writes for a safety snapshot")
	}

	p.quorate(fmt.Sprintf("%s --revision %d", restoreLine, revision), 0, fmt.Sprintf("Restored the data of revision %d.", revision))
	p.oneLineage(3)
	p.wantContents(before, last)
	p.quorate("operation list", 0, fmt.Sprintf("Target: revision %d.", revision))
	p.until("the backup to list the built snapshot", func(*v1alpha1.Etcd) error {
		all := v.get().Status.OtherSnapshots
		if !slices.ContainsFunc(all, func(s v1alpha1.Snapshot) bool { return s.DerivedFrom == base }) {
			return fmt.Errorf("it lists %+v", all)
		}
		return nil
	})
}

// awaitRecorded waits until the newest range includes a revision and a time.
func (v *vault) awaitRecorded(revision int64, at time.Time) {
	v.p.t.Helper()
	v.p.until("the recording", func(*v1alpha1.Etcd) error {
		status := v.get().Status
		if c := status.Continuous; c == nil || len(c.Ranges) == 0 || c.Ranges[0].ToRevision < revision || c.Ranges[0].To.Time.Before(at) {
			return fmt.Errorf("%w: %+v, %+v", errNotYet, c, status.Conditions)
		}
		return nil
	})
}

func TestRestoreToATime(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	v := p.backUp(continuously)
	v.awaitRecorded(1, time.Time{})
	v.awaitRestoreReady()
	p.put("orders")
	revision, before := p.contents()
	moment := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
	v.awaitRecorded(revision, moment)
	p.deletePrefix("/orders/")
	p.put("later")
	last, latest := p.contents()
	v.awaitRecorded(last, moment)

	p.quorate("restore etcd main --plan", 1, "choose the state to restore")
	p.quorate(restoreLine+" --time 2020-01-02T15:04:05Z", 1, "No backup can restore the state at 2020-01-02T15:04:05Z")

	p.destroy(0)
	p.surveyed("Empty")
	p.quorate(restoreLine+" --latest --without-undo", 0, fmt.Sprintf("Restored the data of revision %d (", last))
	p.settled(1)
	p.wantContents(latest, last)

	last, _ = p.contents()
	p.quorate(restoreLine+" --time "+moment.Format(time.RFC3339), 0, fmt.Sprintf("Restored the data of revision %d (%s).", revision, moment.Format(time.RFC3339)))
	p.settled(1)
	p.wantContents(before, last)

	// These keys are in no snapshot.
	last, _ = p.contents()
	v.awaitRecorded(last, moment)
	p.put("last")
	last, latest = p.contents()
	v.awaitRecorded(last, moment)
	clone := &plant{t: t, ns: newNamespace(t), name: "copy"}
	clone.create(1, func(e *v1alpha1.Etcd) {
		e.Spec.Etcd.RestoreFrom = v.openTo(clone, "")
		e.Spec.Etcd.RestoreFrom.Target = &v1alpha1.RestoreTarget{Latest: true}
	})
	clone.settled(1)
	clone.wantContents(latest, last)
}
