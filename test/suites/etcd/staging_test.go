package etcd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/staged"
)

func (p *plant) stagingPod(ordinal int) string { return p.pod(ordinal) + "-stage" }

func choiceOf(snapshot string) *v1alpha1.SnapshotChoice {
	return &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "yearly"}, Snapshot: v1alpha1.SnapshotName(snapshot)}
}

// stageAllButOne starts a restore, and keeps the last member's staging pod from starting until release is called.
func (p *plant) stageAllButOne(size int, choice *v1alpha1.SnapshotChoice) (_ *v1alpha1.EtcdOperation, release func()) {
	p.t.Helper()
	last := client.ObjectKey{Namespace: p.ns, Name: p.stagingPod(size - 1)}
	hold(last, true)
	op, err := p.order(choice)
	must(p.t, err)
	p.shows(fmt.Sprintf("%d of %d volumes have it", size-1, size))
	return op, func() { hold(last, false) }
}

// watchUndisturbed returns a check that the same pods have served a writer without an election or a pause.
func (p *plant) watchUndisturbed() (check func()) {
	term := func() (term uint64) {
		p.answered(func(ctx context.Context) error {
			got, err := p.client().Get(ctx, "/")
			if err == nil {
				term = got.Header.RaftTerm
			}
			return err
		})
		return term
	}
	pods, before, w := p.readyPods(), term(), p.write()
	return func() {
		p.t.Helper()
		acked := w.acked.Load()
		p.until("another write", func(*v1alpha1.Etcd) error { return expect(w.acked.Load() > acked) })
		w.kept()
		if now := p.readyPods(); fmt.Sprint(now) != fmt.Sprint(pods) || term() != before || w.stalls.Load() > 0 {
			p.t.Errorf("the pods were %v in term %d, and are %v in term %d; %d writes stalled", pods, before, now, term(), w.stalls.Load())
		}
	}
}

// loseStagedData deletes the staged data under a running staging pod. The pod notices that and renames what is
// left, which can make a plain os.RemoveAll fail.
func (p *plant) loseStagedData(ordinal int) {
	p.t.Helper()
	must(p.t, staged.Remove(p.dataDir(ordinal)))
}

// untilNothingIsStaged waits until the staging pods and their data are gone.
func (p *plant) untilNothingIsStaged(size int) {
	p.t.Helper()
	p.until("the staged data to be deleted", func(*v1alpha1.Etcd) error {
		for i := range size {
			if _, err := os.Stat(filepath.Join(p.dataDir(i), staged.Dir)); !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%s has it", p.pod(i))
			}
		}
		pods, err := p.pods(p.t.Context())
		return errors.Join(err, expect(len(pods) == size))
	})
}

func TestStagedRestore(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	p.put("before")
	v := p.backUp()
	v.patch(`{"compression":"zstd"}`)
	name, check := v.take(), p.watchUndisturbed()
	if s := v.get().Status.Snapshots[0]; s.Size >= s.UncompressedSize {
		t.Errorf("the snapshot is not compressed: %+v", s)
	}
	op, release := p.stageAllButOne(3, choiceOf(name))
	check()
	pod, w := &corev1.Pod{}, p.write()
	must(t, admin.Get(t.Context(), client.ObjectKey{Namespace: p.ns, Name: p.stagingPod(0)}, pod))
	release()
	p.quorate("operation watch "+op.Name, 0, "has 3 healthy voters")
	acked := w.acked.Load()
	p.until("a write to the new cluster", func(*v1alpha1.Etcd) error { return expect(w.acked.Load() > acked) })
	w.cancel()
	p.oneLineage(3)
	p.kept()

	// A member that had joined as a learner would have an ID that does not follow from the token.
	var founders []rejoin.Founder
	members := p.view().Members
	for _, m := range members {
		founders = append(founders, rejoin.Founder{Name: m.Name, PeerURLs: m.PeerURLs})
	}
	for id, name := range rejoin.FoundingOf(pod.Annotations["quorate.dev/seed"], founders).Members {
		if i := slices.IndexFunc(founders, func(f rejoin.Founder) bool { return f.Name == name }); members[i].ID != uint64(id) {
			t.Errorf("%s is not an initial member of the new cluster", name)
		}
	}
	p.untilNothingIsStaged(3)
}

// The peer certificate is not Quorate's, because here it needs the address 127.0.0.1.
func TestStagedRestoreWithUsersAndPeerTLSIsUndone(t *testing.T) {
	t.Parallel()
	p := &plant{t: t, ns: newNamespace(t), name: "main"}
	p.secret("peer", newAuthority(t).pair(p))
	p.create(3, p.withEtcd("tls: {}, peerTLS: {secretRef: {name: peer}}, auth: {users: ["+shopUser+"]}"))
	p.settled(3)
	shop, v := p.user("shop"), p.backUp()
	p.tls = shop.tls
	first := v.take()
	p.allows(shop, clientv3.OpPut("/shop/late", ""))
	wantLateKeys := func(want int64) {
		t.Helper()
		c := p.client()
		p.answered(func(ctx context.Context) error {
			got, err := c.Get(ctx, "/shop/late")
			if err == nil && got.Count != want {
				t.Errorf("found %d keys from after the first snapshot, want %d", got.Count, want)
			}
			return err
		})
	}
	stop := p.writeUntilReplaced("/shop/key/", false)

	// The restore cannot end without this member, so the parts are not merged yet.
	member := client.ObjectKey{Namespace: p.ns, Name: p.pod(2)}
	hold(member, true)
	op, err := p.order(choiceOf(first))
	must(t, err)
	p.until("the stop of the members", func(e *v1alpha1.Etcd) error { return expect(e.Status.Recovery != nil) })
	snapshots := v.get().Status.Snapshots
	hold(member, false)
	p.quorate("operation watch "+op.Name, 0, "has 3 healthy voters")
	hasEveryKey := stop()
	safety := snapshots[0]
	if !safety.InParts || safety.UndoOf != op.Name || slices.ContainsFunc(snapshots[1:], func(s v1alpha1.Snapshot) bool { return s.UndoOf != "" }) {
		t.Fatalf("want one safety snapshot, in two parts: %+v", snapshots)
	}
	p.oneLineage(3)
	wantLateKeys(0)

	v.awaitMerges()
	p.untilNothingIsStaged(3)
	p.quorate(restoreLine+" --without-undo --snapshot "+safety.Name, 0, "completed")
	p.oneLineage(3)
	wantLateKeys(1)
	hasEveryKey()
	p.denies(loginOf(t, p.readSecret("main-client-tls")), clientv3.OpGet("/shop/late"))

	var operations v1alpha1.EtcdOperationList
	if must(t, admin.List(t.Context(), &operations, client.InNamespace(p.ns))); len(operations.Items) != 2 {
		t.Fatalf("%d operations, want the restore and its undo", len(operations.Items))
	}
	for _, done := range operations.Items {
		if s := done.Status.Staging; s == nil || s.ClusterID == "" || s.Skipped != "" {
			t.Errorf("%s was not staged: %+v", done.Name, s)
		}
	}
	events, err := p.events(t.Context())
	must(t, err)
	for _, event := range events {
		if strings.HasPrefix(event, v1alpha1.EventWholeSafetySnapshot) || strings.HasPrefix(event, v1alpha1.EventStagingSkipped) {
			t.Error(event)
		}
	}
}

func TestClientsDoNotNoticeAnEndedStaging(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	v := p.backUp()
	older := v.take()
	p.put("kept")
	newer, check := v.take(), p.watchUndisturbed()

	op, release := p.stageAllButOne(3, choiceOf(newer))
	if rejoin.ReadDisk(filepath.Join(p.dataDir(0), staged.Dir)).State != rejoin.HasWAL {
		t.Fatal("the volume has no staged data")
	}
	must(t, admin.Delete(t.Context(), op))
	release()
	p.untilNothingIsStaged(3)

	must(t, os.Rename(v.path(older), v.path(newer)))
	p.quorate(restoreLine, 1, "its checksum does not match its metadata", "data was not replaced")
	p.untilNothingIsStaged(3)
	check()
	p.kept()
}

func TestRestoreWithoutStaging(t *testing.T) {
	t.Parallel()
	// during harms a restore of three members while it waits for the last staging pod.
	for why, c := range map[string]struct {
		spec           func(*v1alpha1.Etcd)
		before, during func(*plant)
	}{
		"the API server has refused": {before: func(p *plant) { p.quota(1) }},
		"pod main-0-stage does not start": {
			spec:   func(e *v1alpha1.Etcd) { e.Spec.ProgressDeadlineSeconds = new(int32(45)) },
			before: func(p *plant) { hold(client.ObjectKey{Namespace: p.ns, Name: p.stagingPod(0)}, true) },
		},
		"the manager cannot reach pod main-0-stage": {during: func(p *plant) { must(p.t, shared.Nodes.Halt(p.ns, p.stagingPod(0), "seed")) }},
		"pod main-0-stage has failed":               {during: func(p *plant) { p.loseStagedData(0) }},
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			size := 1
			if c.during != nil {
				size = 3
			}
			p := newPlant(t, size, func(e *v1alpha1.Etcd) {
				if e.Spec.Pod = (&v1alpha1.PodSettings{TerminationGracePeriodSeconds: new(int64(3))}); c.spec != nil {
					c.spec(e)
				}
			})
			p.put("before")
			old, choice := p.oneLineage(size), choiceOf(p.backUp().take())
			choice.WithoutUndo = true
			var op *v1alpha1.EtcdOperation
			if c.before != nil {
				c.before(p)
			}
			if c.during == nil {
				var err error
				op, err = p.order(choice)
				must(t, err)
			} else {
				var release func()
				op, release = p.stageAllButOne(size, choice)
				c.during(p)
				release()
			}
			p.quorate("operation watch "+op.Name, 0, "The data was not staged, because "+why)
			if p.oneLineage(size) == old {
				t.Error("the cluster has its old ID")
			}
			p.kept()
			p.untilNothingIsStaged(size)
		})
	}
}
