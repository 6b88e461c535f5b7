package etcd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/snapshot"
)

const (
	restoreLine = "restore etcd main --override --follow"
	recoverLine = restoreLine + " --recover-quorum"
)

// destroy kills members at once, and lets them come back on empty volumes.
func (p *plant) destroy(ordinals ...int) {
	p.t.Helper()
	defer p.crash(ordinals...)()
	for _, i := range ordinals {
		p.until("an unused disk", func(*v1alpha1.Etcd) error { return shared.Nodes.LoseDisk(p.ns, p.claim(i)) })
	}
}

// crash kills members at once, and keeps their next pods from starting until up is called.
func (p *plant) crash(ordinals ...int) (up func()) {
	p.t.Helper()
	holdAll := func(on bool) {
		for _, i := range ordinals {
			hold(client.ObjectKey{Namespace: p.ns, Name: p.pod(i)}, on)
		}
	}
	holdAll(true)
	for _, i := range ordinals {
		must(p.t, admin.Delete(p.t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: p.pod(i)}}, client.GracePeriodSeconds(0)))
	}
	return func() { holdAll(false) }
}

// order creates an operation past the command line and its plan.
func (p *plant) order(restore *v1alpha1.SnapshotChoice, without ...string) (*v1alpha1.EtcdOperation, error) {
	op := &v1alpha1.EtcdOperation{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, GenerateName: "by-hand-"},
		Spec:       v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum, EtcdRef: v1alpha1.LocalRef{Name: p.name}, Confirm: p.name, Without: without},
	}
	op.Spec.ClusterID = p.get().Status.ClusterID
	if restore != nil {
		op.Spec.Kind, op.Spec.Restore = v1alpha1.OperationRestore, restore
	}
	return op, admin.Create(p.t.Context(), op)
}

// oneLineage wants every volume to be of the cluster that the status names, and returns its ID.
func (p *plant) oneLineage(size int) v1alpha1.HexID {
	p.t.Helper()
	p.settled(size)
	id := p.get().Status.ClusterID
	for i := range size {
		if disk := rejoin.ReadDisk(p.dataDir(i)); disk.ClusterID.String() != string(id) {
			p.t.Errorf("%s has %+v, and the Etcd's cluster is %s", p.pod(i), disk, id)
		}
	}
	return id
}

func (p *plant) dataDir(ordinal int) string {
	dir, err := shared.Nodes.DiskPath(p.ns, p.claim(ordinal))
	must(p.t, err)
	return filepath.Join(dir, "data")
}

// surveyed waits until the status says of each volume what it has.
func (p *plant) surveyed(want string) {
	p.t.Helper()
	p.until("the disks "+want, func(e *v1alpha1.Etcd) error {
		var states []string
		for _, d := range e.Status.Disks {
			states = append(states, string(d.State))
		}
		if strings.Join(states, " ") != want {
			return fmt.Errorf("they are %v", states)
		}
		return nil
	})
}

// The survivor's database is put back to before the writes, so they come from its log alone.
func TestLostQuorum(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"3.5.35", "3.6.16", version} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, 3, ofRelease(release))
			p.quorate(recoverLine, 1, "The Etcd has a quorum")
			old, c := p.oneLineage(3), p.client()
			early, err := p.client(p.member(1)).Snapshot(t.Context())
			must(t, err)
			database, err := io.ReadAll(early)
			must(t, errors.Join(err, early.Close()))
			lease, err := c.Grant(t.Context(), 3600)
			must(t, err)
			_, err = c.Put(t.Context(), "leased", "x", clientv3.WithLease(lease.ID))
			must(t, err)
			_, err = c.RoleAdd(t.Context(), "reader")
			must(t, err)
			p.put("before")
			_, err = p.client(p.member(1)).Get(t.Context(), "leased") // The survivor has all of it then.
			must(t, err)

			p.destroy(0, 2)
			p.shows("Ready=False VolumesLost: The data of main-0, main-2 is lost")
			p.surveyed("Empty Log Empty")
			path := filepath.Join(p.dataDir(1), "member", "snap", "db")
			must(t, errors.Join(os.Remove(path), os.WriteFile(path, database[:len(database)-sha256.Size], 0o600)))
			p.quorate(recoverLine, 0, "main-0 no data main-1 Raft log up to term", "completed")
			if p.oneLineage(3) == old {
				t.Error("the cluster has its old ID")
			}
			p.kept()
			c = p.client(p.member(2))
			if left, err := c.TimeToLive(t.Context(), lease.ID, clientv3.WithAttachedKeys()); err != nil || len(left.Keys) != 1 {
				t.Errorf("the lease is %v, %v", left, err)
			}
			_, err = c.RoleGet(t.Context(), "reader")
			must(t, err)
		})
	}
}

func TestSilentMembersAreGivenUpByNameAlone(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	p.lead(2)
	p.put("before")
	old, up := p.oneLineage(3), p.crash(0, 1)
	p.surveyed("Unknown Unknown Log")
	p.quorate(recoverLine+" --without main-0", 1, "The cluster can regain its quorum")
	op, err := p.order(nil)
	must(t, err)
	p.quorate("operation watch "+op.Name, 1, "Paused", "3 of 3 voters")
	p.quorate("restore etcd main --override --recover-quorum --without main-0 --without main-1", 0, "main-0, main-1 are deleted without being inspected")
	p.shows("The new cluster accepts writes")
	up()
	if p.oneLineage(3) == old {
		t.Error("the cluster has its old ID")
	}
	p.kept()
	p.quorate("operation list", 0, "etcdoperation/main-recover-quorum-", "Completed")
}

func TestRestoreInPlace(t *testing.T) {
	t.Parallel()
	restoreInPlace(t, func(p *plant) *vault { return p.backUp() })
}

func restoreInPlace(t *testing.T, backUp func(*plant) *vault) {
	p, ca := &plant{t: t, ns: newNamespace(t), name: "main"}, newAuthority(t)
	p.tls = ca.client(p)
	p.renew(ca)
	p.create(3, overTLS)
	p.settled(3)
	p.put("before")
	v := backUp(p)
	v.take()
	p.put("after")

	// One client lives through both restores, and sees the revision rise each time.
	c, revision := p.client(), int64(0)
	list := func(want int64) {
		t.Helper()
		p.answered(func(ctx context.Context) error {
			r, err := c.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err != nil {
				return err
			}
			if r.Count != want || r.Header.Revision <= revision {
				t.Errorf("%d keys at revision %d, want %d after %d", r.Count, r.Header.Revision, want, revision)
			}
			revision = r.Header.Revision
			return nil
		})
	}
	restore := func(flags string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 2*limit)
		defer cancel()
		old, watch := p.oneLineage(3), c.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithRev(revision+1))
		p.quorate(restoreLine+flags, 0, "requires the identity in Secret vault", "completed")
		if ended := <-watch; !errors.Is(ended.Err(), rpctypes.ErrCompacted) || p.oneLineage(3) == old {
			t.Errorf("the watch gives %v, and the cluster was %s", ended.Err(), old)
		}
	}
	list(2 * keys)
	restore("")
	list(keys)
	restore(" --snapshot " + v.lastSafetySnapshot())
	list(2 * keys)
}

// Whoever writes to the bucket gets nothing restored, and the Etcd goes on as it was.
func TestRestoreOfAnAlteredSnapshot(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	v := p.backUp()
	older := v.take()
	p.put("kept")
	old, newer := p.oneLineage(1), v.take()
	must(t, os.Rename(v.path(older), v.path(newer)))
	p.quorate(restoreLine+" --without-undo", 1, "its checksum does not match its metadata", "data was not replaced")
	if p.oneLineage(1) != old {
		t.Error("the cluster was replaced")
	}
	p.kept()

	must(t, os.Rename(v.path(snapshot.MetaName(older)), v.path(snapshot.MetaName(newer))))
	op, err := p.order(&v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "yearly"}, Snapshot: v1alpha1.SnapshotName(newer)})
	must(t, err)
	p.quorate("operation watch etcdoperation/"+op.Name, 1, "The operation cannot start", "its metadata was changed")
}

func TestRestoreAfterEveryVolumeIsLost(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	p.put("kept")
	p.backUp().take()
	p.destroy(0)
	p.shows("--without-undo")
	p.quorate(recoverLine, 1, "No member has any data left")
	p.quorate(restoreLine, 1, "no safety snapshot can be taken")
	p.quorate(restoreLine+" --without-undo", 0)
	p.kept()
}
