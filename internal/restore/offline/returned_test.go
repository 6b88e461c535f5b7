package offline

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/testing/sample"
)

// These tests have an etcd, a node or a marker that returns from an earlier time.

func TestListedMemberIsSavedUnlessItsDiskIsOfThatCluster(t *testing.T) {
	for want, disk := range map[int]sample.Disk{0: diskOf(3, 40), 1: leftOutDisk()} {
		r, n := lostQuorum(t)
		n.disks[cp3] = disk.Files(t)
		node := restore.Node{Machine: "cp-3", NodeName: "node-" + cp3, Address: cp3}
		p := &Plan{nodes: []restore.Node{node}, alive: &restore.Probe{Members: []guard.Member{{ID: 1}, {ID: 2}, {ID: 3, Name: node.NodeName}}}}
		must(t, r.copyDisks(t.Context(), p, []preflight.Node{{Node: node}}, map[string]restoring.Service{}))
		if len(p.toSave()) != want {
			t.Errorf("member %x: got %v to save, want %d disks", disk.MemberID, p.toSave(), want)
		}
	}
}

func TestResumeIsRefusedOnceTheQuorumHasReturned(t *testing.T) {
	r, n := lostQuorum(t)
	recoverQuorum(r)
	plan, err := r.Prepare(t.Context())
	must(t, err)
	must(t, r.begin(t.Context(), plan, "the command that died"))
	n.up[cp2], n.old, r.WithoutDisks = true, 50, []string{cp2}
	if _, _, err := run(t, r); !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), "--abandon") || len(n.asked) > 0 {
		t.Errorf("got %v after %v", err, n.asked)
	}
}

func TestMarkerOfAnEarlierRecoveryIsNotResumedByANewOne(t *testing.T) {
	r, n := lostQuorum(t)
	recoverQuorum(r)
	plan, err := r.Prepare(t.Context())
	must(t, err)
	must(t, r.begin(t.Context(), plan, "the command that was interrupted"))
	m, version, err := r.markers().Load(t.Context())
	must(t, err)
	m.Step = v1alpha1.StepRejoining
	_, err = r.markers().Save(t.Context(), m, version)
	must(t, err)

	r.Without = []string{cp3}
	if _, _, err := run(t, r); !errors.Is(err, ErrOther) || !strings.Contains(err.Error(), "--abandon") || len(n.asked) > 0 {
		t.Errorf("got %v after %v", err, n.asked)
	}
	r.RecoverQuorum = false
	plan, err = r.Prepare(t.Context())
	must(t, err)
	wantAll(t, strings.Join(plan.Warnings, " "), "wiped again without a copy")
}

func TestSafetySnapshotInADirectoryIsPreferredToAnOlderDisk(t *testing.T) {
	r, n := lostQuorum(t)
	recoverQuorum(r)
	withoutBackup(t, r)
	first, _, err := run(t, r)
	must(t, err)

	clear(n.up)
	n.recovered, n.data[cp1], n.data[cp2], n.disks[cp3] = false, false, false, diskOf(3, 30).Files(t)
	saved := first.Marker.Pinned.Undo
	if _, _, err := run(t, r); !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), "--snapshot "+saved) {
		t.Fatalf("got %v", err)
	}
	r.RecoverQuorum, r.Snapshot = false, saved
	if result, _, err := run(t, r); err != nil || result.Outcome != running.Done || keysIn(t, n.uploaded) != 40 || len(r.copies(t)) > 0 {
		t.Errorf("%v, %+v, and the store has %q", err, result, r.copies(t))
	}
}

func TestMembersOfAFileAreChecked(t *testing.T) {
	r, _ := world(t)
	fromFile(t, r, ownCA(t), 20, withChecksum)
	r.Endpoints = r.Endpoints[:2]
	for _, without := range [][]string{nil, {"node-" + cp3}} {
		r.Without = without
		plan, err := r.Prepare(t.Context())
		must(t, err)
		isWarned := slices.ContainsFunc(plan.Warnings, func(w string) bool { return strings.Contains(w, "matches no --node-endpoint") })
		if isWarned != (without == nil) || len(plan.LeftOut) != len(without) {
			t.Errorf("without %q: got the warnings %q, and %d excluded nodes", without, plan.Warnings, len(plan.LeftOut))
		}
	}
}
