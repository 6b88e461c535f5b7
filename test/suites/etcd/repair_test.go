package etcd

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
)

func expect(done bool) error {
	if !done {
		return errNotYet
	}
	return nil
}

func withShortDeadline(e *v1alpha1.Etcd) { e.Spec.ProgressDeadlineSeconds = new(int32(30)) }

// editDatabase stops a member, changes its database file, and starts it again. It returns the member's ID.
func (p *plant) editDatabase(ordinal int, edit func(path string) error) uint64 {
	p.t.Helper()
	p.until("a comparison to give the others a vote", func(e *v1alpha1.Etcd) error {
		return expect(len(e.Status.Repair.IndependentMembers) >= len(e.Status.Members)-1)
	})
	m, _ := p.at(ordinal)
	p.answered(func(ctx context.Context) error { // The member has applied all writes then.
		_, err := p.client(p.member(ordinal)).Get(ctx, "/")
		return err
	})
	defer p.down(ordinal)()
	must(p.t, edit(filepath.Join(p.dataDir(ordinal), "member", "snap", "db")))
	return m.ID
}

func inKeyBucket(edit func(*bbolt.Bucket) error) func(string) error {
	return func(path string) error {
		db, err := bbolt.Open(path, 0, nil)
		if err != nil {
			return err
		}
		return errors.Join(db.Update(func(tx *bbolt.Tx) error { return edit(tx.Bucket([]byte("key"))) }), db.Close())
	}
}

var (
	dropRevisions = inKeyBucket(func(keys *bbolt.Bucket) (err error) {
		for i := 0; i < 10 && err == nil; i++ {
			last, _ := keys.Cursor().Last()
			err = keys.Delete(bytes.Clone(last))
		}
		return err
	})
	// alterValue changes the last byte of the last value.
	alterValue = inKeyBucket(func(keys *bbolt.Bucket) error {
		key, value := keys.Cursor().Last()
		altered := bytes.Clone(value)
		altered[len(altered)-1]++
		return keys.Put(bytes.Clone(key), altered)
	})
)

// repaired waits until a member is gone, and the Etcd is Ready with all its keys.
func (p *plant) repaired(id uint64) {
	p.t.Helper()
	p.until("the member to be replaced", func(e *v1alpha1.Etcd) error {
		return errors.Join(settledAt(e, 3), expect(!slices.ContainsFunc(p.view().Members, func(m guard.Member) bool { return m.ID == id })))
	})
	p.settled(3)
	p.kept()
}

func TestMemberWithLostRevisionsIsReplaced(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	p.put("before")
	p.repaired(p.editDatabase(1, dropRevisions))
	p.told(v1alpha1.EventMemberCorrupt, v1alpha1.EventMemberReplaced)
}

// With autoRepair off, the member only leaves the Service. An alarm then stops the writes, until the repair is allowed.
func TestMemberWithAnAlteredValue(t *testing.T) {
	t.Parallel()
	for _, release := range append([]string{version}, older...) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := newPlant(t, 3, ofRelease(release), func(e *v1alpha1.Etcd) { e.Spec.AutoRepair = new(false) })
			p.put("before")
			id := p.editDatabase(1, alterValue)
			p.shows("its data differs from that of the other members")
			p.until("the pod to leave the Service", func(*v1alpha1.Etcd) error {
				pods, err := p.pods(t.Context())
				return errors.Join(err, expect(len(pods) == 3 && pods[1].Status.ContainerStatuses[0].State.Running != nil && !conditions.IsPodReady(&pods[1])))
			})
			p.raiseCorrupt(id)
			p.change(`{"autoRepair":true}`)
			p.repaired(id)
			p.told(v1alpha1.EventAlarmDisarmed)
			p.put("after")
		})
	}
}

func TestDamagedDatabaseIsReplaced(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3, withShortDeadline)
	p.put("before")
	p.repaired(p.editDatabase(2, func(path string) error { return os.WriteFile(path, bytes.Repeat([]byte{0xa5}, 1<<20), 0o600) }))
	p.told("MemberReplaced: Replacing member main-2 and its volume: its volume is damaged")
}

func TestFrozenMemberIsRestarted(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3, withShortDeadline, func(e *v1alpha1.Etcd) {
		e.Spec.Pod = &v1alpha1.PodSettings{TerminationGracePeriodSeconds: new(int64(5))}
	})
	before, _ := p.at(1)
	must(t, shared.Nodes.Halt(p.ns, p.pod(1), "etcd"))
	p.until("the restart", func(e *v1alpha1.Etcd) error {
		return errors.Join(expect(len(e.Status.Repair.History) == 1), settledAt(e, 3))
	})
	if after, _ := p.at(1); after.ID != before.ID {
		t.Error("the member was replaced")
	}
	p.told(v1alpha1.EventLeaderMoved)
}
