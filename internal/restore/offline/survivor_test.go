package offline

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

const cp1, cp2, cp3 = "192.0.2.11", "192.0.2.12", "192.0.2.13"

// diskOf is that of member 1, 2 or 3, with so many writes. The database has only the first five.
func diskOf(member uint64, writes int) sample.Disk {
	d := sample.Disk{ClusterID: 0xc1, MemberID: member, Entries: writes, Applied: min(5, writes)}
	for i, address := range []string{cp1, cp2, cp3} {
		d.Members = append(d.Members, snapshot.Member{ID: fmt.Sprint(i + 1), Name: "node-" + address,
			PeerURLs: []string{"https://" + address + ":2380"}})
	}
	return d
}

// leftOutDisk is that of cp3, which an earlier restore has left out. Its log is the longest, and has the same cluster ID.
func leftOutDisk() sample.Disk {
	d := diskOf(0x33, 60)
	d.Term, d.Members[1].ID, d.Members[2].ID = 9, "22", "33"
	return d
}

// lostQuorum has a survivor on cp2 at revision 41, and two empty nodes. The backup has revision 11.
func lostQuorum(t *testing.T) (*Recovery, *nodes) {
	r, n := world(t)
	r.ClusterID, r.At = "id", &restoring.StoreSettings{Bucket: "backups"}
	meta, err := (&stored.Beside{Store: r.Store, Key: r.Key}).Meta(t.Context(), taken)
	must(t, err)
	meta.TalosClusterID, meta.Revision = r.ClusterID, sample.Revision
	sample.Put(t, r.Store, r.Key, meta)
	n.data[cp1], n.data[cp3], n.disks[cp2] = false, false, diskOf(2, 40).Files(t)
	return r, n
}

func recoverQuorum(r *Recovery) { r.Snapshot, r.RecoverQuorum = "", true }

func withoutBackup(t *testing.T, r *Recovery) {
	for _, name := range []string{taken, snapshot.MetaName(taken)} {
		must(t, r.Store.Delete(t.Context(), name))
	}
	r.At = nil
}

// run is one run of the command, with a directory of its own. It returns the plan's text too.
func run(t *testing.T, r *Recovery) (running.Result, string, error) {
	var err error
	r.Folder, err = restore.OpenFolder(t.TempDir(), t.TempDir())
	must(t, err)
	plan, err := r.Prepare(t.Context())
	if err != nil {
		return running.Result{}, "", err
	}
	var text strings.Builder
	must(t, plan.WriteText(&text))
	result, err := r.Run(t.Context(), plan)
	return result, text.String(), err
}

func keysIn(t *testing.T, plain []byte) int64 {
	path := filepath.Join(t.TempDir(), "db")
	must(t, os.WriteFile(path, plain, 0o600))
	found, err := (&snapshot.Worker{}).Inspect(t.Context(), path)
	must(t, err)
	return found.Keys
}

// safetyRevisions returns the revisions of the verified safety snapshots in a store, oldest first.
func safetyRevisions(t *testing.T, at store.Store, key *snapshot.Key) (revisions []int64) {
	for info, err := range at.List(t.Context(), "etcd-2") {
		must(t, err)
		if name, ok := snapshot.OfMeta(info.Name); ok {
			meta, err := (&stored.Beside{Store: at, Key: key}).Meta(t.Context(), name)
			must(t, err)
			if meta.Kind() == snapshot.KindSafety && meta.Verified != nil && meta.WithoutQuorum() {
				revisions = append(revisions, meta.Revision)
			}
		}
	}
	return revisions
}

func wantAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

func TestRestoreSavesTheDisks(t *testing.T) {
	r, n := lostQuorum(t)
	n.data[cp1], n.disks[cp1] = true, diskOf(1, 30).Files(t)
	n.data[cp3], n.disks[cp3] = true, leftOutDisk().Files(t)
	n.onCall = func(call string) error {
		if strings.HasPrefix(call, "reset") && !slices.Equal(safetyRevisions(t, r.Store, r.Key), []int64{41, 61}) {
			t.Errorf("%s while the store has %v, want the newest log of each restore", call, safetyRevisions(t, r.Store, r.Key))
		}
		return nil
	}
	result, plan, err := run(t, r)
	if err != nil || result.Outcome != running.Done || result.Marker.Pinned.Undo == "" || keysIn(t, n.uploaded) != 10 {
		t.Fatalf("%v, %+v", err, result)
	}
	wantAll(t, plan, "node-192.0.2.11 has revision 31 (etcd cluster c1, Raft term 2, index 30), 20 ahead of the restored state\n",
		"Store the etcd data on the disk of node-192.0.2.12 as a safety snapshot", "To keep them, use --recover-quorum instead.")
}

// Somebody has run talosctl bootstrap on an empty node, so that an etcd without the cluster's data has a quorum.
func TestSurvivorBesideAnEmptyEtcdIsSaved(t *testing.T) {
	r, n := lostQuorum(t)
	n.data[cp1], n.up[cp1] = true, true
	r.Members = membersOf{n, func() ([]byte, error) { return sample.Plain(t), nil }}
	result, _, err := run(t, r)
	if saved := safetyRevisions(t, r.Store, r.Key); err != nil || result.Outcome != running.Done || !slices.Equal(saved, []int64{41}) {
		t.Errorf("%v, %s, and the store has the disks %v", err, result.Outcome, saved)
	}
}

func TestQuorumThatIsLostAfterThePlanNeedsANewPlan(t *testing.T) {
	r, n := alive(t)
	plan, err := r.Prepare(t.Context())
	must(t, err)
	clear(n.up)
	if _, err := r.Run(t.Context(), plan); err == nil || !strings.Contains(err.Error(), "run the command again") || len(n.asked) > 0 {
		t.Errorf("got %v after %v", err, n.asked)
	}
}

func TestRecoverQuorum(t *testing.T) {
	for _, hasBackup := range []bool{true, false} {
		r, n := lostQuorum(t)
		if recoverQuorum(r); !hasBackup {
			withoutBackup(t, r)
		}
		result, plan, err := run(t, r)
		m := result.Marker
		if err != nil || result.Outcome != running.Done || keysIn(t, n.uploaded) != 40 || m.Pinned.Floor != 41+snapshot.RevisionBump {
			t.Fatalf("%v, %+v", err, result)
		}
		if saved := safetyRevisions(t, r.Store, r.Key); !slices.Equal(saved, []int64{41}) || m.Snapshot.Name != m.Pinned.Undo {
			t.Errorf("the store has %v, and the marker %+v and %+v", saved, m.Snapshot, m.Pinned)
		}
		if left := r.copies(t); (len(left) == 2) != hasBackup || !hasBackup && len(left) > 0 {
			t.Errorf("with a backup: %t, the store has %q", hasBackup, left)
		}
		wantAll(t, plan, "from the surviving member on node-192.0.2.12", "A write that reached only the lost members will be lost")
		if hasBackup {
			wantAll(t, plan, "of cluster prod", "index 40), 30 ahead of the backup\n", "Leave the restore marker")
		} else {
			wantAll(t, plan, "index 40)\n", "Delete the restore marker")
		}
	}
}

func TestSurvivorBehindTheBackupNeedsAWaiver(t *testing.T) {
	r, n := lostQuorum(t)
	recoverQuorum(r)
	n.disks[cp2] = diskOf(2, 7).Files(t)
	const newer = "The backup is newer than the data on node-192.0.2.12: it has revision 11, and node-192.0.2.12 has 8."
	_, _, err := run(t, r)
	if !errors.Is(err, ErrBlocked) {
		t.Fatalf("got %v, want a refusal", err)
	}
	wantAll(t, err.Error(), newer, "--allow-outdated")
	r.AllowOutdated = true
	_, plan, err := run(t, r)
	must(t, err)
	wantAll(t, plan, ", 3 behind the backup\n", newer)
}

// caKeys returns the key in which an API server publishes a CA.
func caKeys(ca string) map[string]string {
	const key = "/registry/configmaps/kube-system/extension-apiserver-authentication"
	return map[string]string{key: "k8s\x00\x0a\x0eclient-ca-file\x12\x05" + ca}
}

func ownCA(t *testing.T) string {
	data, err := bundleYAML()
	must(t, err)
	var bundle struct {
		Certs map[string]struct{ Crt string }
	}
	must(t, yaml.Unmarshal(data, &bundle))
	ca, err := base64.StdEncoding.DecodeString(bundle.Certs["k8s"].Crt)
	must(t, err)
	return string(ca)
}

const otherCA = "-----BEGIN CERTIFICATE-----\nb3RoZXI=\n-----END CERTIFICATE-----\n"

// Each obstacle prevents every change, until the user does what the refusal says.
func TestRecoveryIsRefused(t *testing.T) {
	if testing.Short() {
		t.Skip("replays the disks of three members for each case")
	}
	damaged := diskOf(1, 50).Files(t)
	damaged["snap/db"] = bytes.Repeat([]byte("damaged "), 1<<12)
	foreign := diskOf(2, 39)
	foreign.Keys = caKeys(otherCA)
	for name, c := range map[string]struct {
		obstruct func(*Recovery, *nodes)
		want     string
		accept   func(*Recovery)
	}{
		"a quorum": {func(_ *Recovery, n *nodes) { n.up[cp2] = true }, "etcd has a quorum (node-192.0.2.12 (192.0.2.12))", nil},
		"intact nodes are booting": {
			func(_ *Recovery, n *nodes) { n.disks[cp1] = diskOf(1, 50).Files(t) }, "2 of 3 voters have or may have their data",
			func(r *Recovery) { r.WithoutDisks = []string{cp1} }},
		"a damaged disk": {
			func(_ *Recovery, n *nodes) { n.disks[cp1] = damaged }, "accept the loss of that data with --without-disk node-192.0.2.11.",
			func(r *Recovery) { r.WithoutDisks = []string{"node-" + cp1} }},
		"a damaged disk before a restore": {
			func(r *Recovery, n *nodes) { n.disks[cp1], r.RecoverQuorum, r.Snapshot = damaged, false, taken },
			"--without-disk node-192.0.2.11.", nil},
		"another disk is given up": {
			func(r *Recovery, n *nodes) { n.disks[cp1], r.WithoutDisks = damaged, []string{cp3} }, "--without-disk node-192.0.2.11.", nil},
		"an unknown disk is given up": {func(r *Recovery, _ *nodes) { r.WithoutDisks = []string{"cp-9"} },
			"--without-disk cp-9 names none", nil},
		"all disks are given up": {func(r *Recovery, _ *nodes) { r.WithoutUndo = true }, "--without-undo gives up the data", nil},
		"a silent node": {
			func(_ *Recovery, n *nodes) { n.mute[cp3] = true }, "exclude it with --without 192.0.2.13.",
			func(r *Recovery) { r.Without = []string{cp3} }},
		"a forgotten voter": {
			func(r *Recovery, _ *nodes) { r.Endpoints = r.Endpoints[:2] }, "may have newer writes: node-192.0.2.13.",
			func(r *Recovery) { r.Without = []string{"node-" + cp3} }},
		"a disk from before a restore": {
			func(_ *Recovery, n *nodes) { n.disks[cp3] = leftOutDisk().Files(t) }, "their logs cannot be compared",
			func(r *Recovery) { r.Survivor = cp2 }},
		"foreign data": {
			func(_ *Recovery, n *nodes) { n.disks[cp2] = foreign.Files(t) }, "it may be another cluster's",
			func(r *Recovery) { r.Survivor = cp2 }},
		"a newer etcd": {func(r *Recovery, n *nodes) {
			newer := diskOf(2, 40)
			newer.Version = "3.7.0"
			n.disks[cp2], r.Nodes = newer.Files(t), &diskNodes{nodes: n, image: "registry.k8s.io/etcd:v3.6.11"}
		}, "The snapshot is from etcd 3.7", nil},
	} {
		t.Run(name, func(t *testing.T) {
			r, n := lostQuorum(t)
			recoverQuorum(r)
			c.obstruct(r, n)
			_, _, err := run(t, r)
			if !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), c.want) || len(n.asked)+len(r.copies(t)) > 0 {
				t.Fatalf("got %v after %v, want %q", err, n.asked, c.want)
			}
			if c.accept == nil {
				return
			}
			c.accept(r)
			if result, _, err := run(t, r); err != nil || result.Outcome != running.Done || keysIn(t, n.uploaded) != 40 {
				t.Errorf("once it is accepted: %v, %+v", err, result)
			}
		})
	}
}

func TestDiskThatChangesAfterThePlanIsNotWiped(t *testing.T) {
	for name, change := range map[string]func(*nodes){
		"the survivor has written":   func(n *nodes) { n.disks[cp2] = diskOf(2, 41).Files(t) },
		"an empty node has its data": func(n *nodes) { n.disks[cp1] = diskOf(1, 50).Files(t) },
	} {
		for _, hasBegun := range []bool{false, true} {
			r, n := lostQuorum(t)
			recoverQuorum(r)
			plan, err := r.Prepare(t.Context())
			must(t, err)
			if hasBegun {
				must(t, r.begin(t.Context(), plan, "the command that died"))
				plan, err = r.Prepare(t.Context())
				must(t, err)
			}
			change(n)
			if _, err := r.Run(t.Context(), plan); err == nil || !strings.Contains(err.Error(), "has changed since it was copied") ||
				len(n.asked) > 0 {
				t.Errorf("%s, begun %t: got %v after %v", name, hasBegun, err, n.asked)
			}
		}
	}
}

func TestNodeThatWasSilentForThePlanIsNotWiped(t *testing.T) {
	r, n := lostQuorum(t)
	n.mute[cp2] = true
	plan, err := r.Prepare(t.Context())
	must(t, err)
	n.mute[cp2] = false
	if _, err := r.Run(t.Context(), plan); !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), "may have etcd data") ||
		len(n.asked) > 0 {
		t.Errorf("got %v after %v", err, n.asked)
	}
}
