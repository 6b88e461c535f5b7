package talosrecovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/faketalos"
	"github.com/quorate/quorate/test/harness/restoreworld"
	"github.com/quorate/quorate/test/harness/s3"
)

const recoveredText = "etcd of cluster factory is recovered and its members have rejoined"

// offline returns the command for the backup's store, or for a directory if one is given.
func (s *stage) offline(dir string, more ...string) []string {
	words := []string{"restore", "talos-offline", "--bundle", "BUNDLE.yaml", "--store", dir}
	if dir == "" {
		words = append(words[:5], "s3://"+s3.Bucket+"/"+restoreworld.Cluster, "--s3-endpoint", s.objects.Endpoint)
	}
	for _, n := range s.Talos.ControlPlanes() {
		words = append(words, "--node-endpoint", n.Endpoint())
	}
	return append(words, more...)
}

// cutPower turns the control plane off, calls meanwhile, and starts it again with only the disks of the survivors.
func (s *stage) cutPower(t *testing.T, meanwhile func(), survivors ...string) {
	t.Helper()
	for _, n := range s.Talos.ControlPlanes() {
		n.PowerOff()
	}
	for _, n := range s.Talos.ControlPlanes() {
		if !slices.Contains(survivors, n.Name) {
			must(t, n.Reinstall())
		}
	}
	if meanwhile != nil {
		meanwhile()
	}
	for _, n := range s.Talos.ControlPlanes() {
		must(t, n.PowerOn())
	}
	until(t, "the nodes to boot", func(context.Context) error {
		for _, n := range s.Talos.ControlPlanes() {
			if state := n.Service("etcd"); state != "Running" && (state != "Preparing" || slices.Contains(survivors, n.Name)) {
				return fmt.Errorf("%w: etcd on %s is %q", errNotYet, n.Name, state)
			}
		}
		return nil
	})
}

// loseQuorum leaves one member, whose writes are later than the backup.
func (s *stage) loseQuorum(t *testing.T, survivor string) (snapshot string) {
	t.Helper()
	must(t, s.Ready(within(t)))
	snapshot = s.before(t)
	s.after(t)
	s.awaitMember(t, survivor)
	s.cutPower(t, nil, survivor)
	return snapshot
}

// awaitMember returns once a member has all acknowledged writes.
func (s *stage) awaitMember(t *testing.T, name string) {
	t.Helper()
	etcd, err := s.Talos.Node(name).Etcd(within(t))
	must(t, err)
	_, err = etcd.Get(within(t), "linearizable")
	must(t, errors.Join(err, etcd.Close()))
}

// refuses requires that a command fails, and changes nothing.
func (s *stage) refuses(t *testing.T, command []string, says ...string) {
	t.Helper()
	acts := len(s.acts())
	s.types(t, yes, command...).ends(1, says...)
	if len(s.acts()) != acts || s.marker(t) != nil {
		t.Fatalf("a refused restore has called %q, or has left a marker", s.acts()[acts:])
	}
}

// finishedByManager waits until the manager has found the marker, and has completed the restore.
func (s *stage) finishedByManager(t *testing.T) {
	t.Helper()
	must(t, s.Back(within(t)))
	until(t, "the manager to delete the marker", func(context.Context) error {
		if m := s.marker(t); m != nil {
			return fmt.Errorf("%w: step %s, %s %s", errNotYet, m.Step, m.LastNote, m.Failure)
		}
		return nil
	})
	operations := &v1alpha1.TalosOperationList{}
	must(t, s.Client.List(within(t), operations))
	for _, o := range operations.Items {
		_, err := s.Completed(within(t), o.Name)
		must(t, err)
	}
	if len(operations.Items) == 0 {
		t.Error("the manager has created no operation")
	}
	must(t, s.Ready(within(t)))
}

// finishedByHand takes the remaining step that a cluster without workers has, and checks what the directory keeps.
func (s *stage) finishedByHand(t *testing.T, dir string) {
	t.Helper()
	must(t, s.Back(within(t)))
	c := &v1alpha1.TalosCluster{ObjectMeta: restoreworld.Named(restoreworld.Cluster)}
	must(t, s.Client.Get(within(t), client.ObjectKeyFromObject(c), c))
	again := &v1alpha1.TalosCluster{ObjectMeta: restoreworld.Named(restoreworld.Cluster), Spec: c.Spec}
	allow := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"annotations":{"quorate.dev/allow-delete":"true"}}}`))
	until(t, "the TalosCluster's annotation", func(ctx context.Context) error { return s.Client.Patch(ctx, c, allow) })
	until(t, "the TalosCluster's deletion", func(ctx context.Context) error { return client.IgnoreNotFound(s.Client.Delete(ctx, c)) })
	s.gone(t, c)
	until(t, "the new TalosCluster", func(ctx context.Context) error { return s.Client.Create(ctx, again) })
	must(t, s.Ready(within(t)))
	snapshots, err := filepath.Glob(filepath.Join(dir, "etcd-2*.snapshot.age"))
	if _, marker := os.Stat(filepath.Join(dir, "etcd-restore.marker.json")); err != nil || len(snapshots) == 0 || marker == nil {
		t.Errorf("the directory has the snapshots %q (%v), and the marker: %t", snapshots, err, marker == nil)
	}
}

// TestRecoverQuorum has every obstacle in turn. None leads to a wipe until the user has accepted it.
func TestRecoverQuorum(t *testing.T) {
	s := on(t, apart)
	cp2, cp3 := s.Talos.Node("cp-2"), s.Talos.Node("cp-3")
	recovery := s.offline("", "--recover-quorum")
	s.refuses(t, recovery, "etcd has a quorum")

	// The power is cut, and etcd cannot start on intact disks.
	s.before(t)
	must(t, s.Write(within(t), "kept", "before the first recovery"))
	s.awaitMember(t, "cp-2")
	var lifts []func()
	for _, n := range s.Talos.ControlPlanes() {
		n.PowerOff()
		lifts = append(lifts, n.Fault(faketalos.WithoutTime()))
	}
	for _, n := range s.Talos.ControlPlanes() {
		must(t, n.PowerOn())
	}
	s.refuses(t, recovery, "3 of 3 voters have or may have their data")
	oldDisk := filepath.Join(t.TempDir(), "member")
	must(t, os.CopyFS(oldDisk, os.DirFS(cp3.DiskPath("EPHEMERAL", "lib", "etcd", "member"))))
	s.cutPower(t, func() {
		for _, lift := range lifts {
			lift()
		}
	}, "cp-2")

	for want, fault := range map[string]faketalos.Fault{
		"snap/db ended after 8192 of":             faketalos.CutFile("snap/db", 8192),
		".wal ended after 4096 of":                faketalos.CutFile(".wal", 4096),
		"snap/db: it changed while it was copied": faketalos.ChangingFile("snap/db"),
	} {
		lift := cp2.Fault(fault)
		s.refuses(t, recovery, want, "--without-disk cp-2")
		s.refuses(t, s.offline("", "--latest"), want, "--without-disk cp-2")
		lift()
	}
	s.types(t, yes, recovery...).ends(0, "from the surviving member on cp-2", "ahead of the backup", "cp-3 has no etcd data", recoveredText)
	s.finishedByManager(t)
	s.has(t, "before the first recovery", "before", "")

	// cp-3 returns with its disk from before that recovery, and there is no backup.
	s.after(t)
	s.awaitMember(t, "cp-2")
	s.cutPower(t, func() { must(t, os.CopyFS(cp3.DiskPath("EPHEMERAL", "lib", "etcd", "member"), os.DirFS(oldDisk))) }, "cp-2")
	dir := t.TempDir()
	recovery = s.offline(dir, "--recover-quorum")
	s.refuses(t, recovery, "their logs cannot be compared", "cp-3 has revision", "--survivor NODE")
	recovery = append(recovery, "--survivor", "cp-2")

	must(t, cp3.ReportEtcdImage(within(t), "registry.k8s.io/etcd:v3.4.0"))
	s.refuses(t, recovery, "an older etcd cannot read it: cp-3 has etcd 3.4.0")
	must(t, cp3.ReportEtcdImage(within(t), "registry.k8s.io/etcd:v3.7.0"))
	_, err := cp2.WriteFile("/var/lib/rook/mon-a/data")
	must(t, err)
	s.refuses(t, recovery, "Rook monitors", "--allow-application-data-loss")

	s.types(t, yes, append(recovery, "--allow-application-data-loss")...).ends(0, recoveredText, "these steps remain",
		"The data that was on the disk of "+cp3.Endpoint()+" is in safety snapshot")
	s.finishedByHand(t, dir)
	s.untouched(t)
}

// TestRestoreAFile gives up a restore that cannot finish, and restores a copied database instead.
func TestRestoreAFile(t *testing.T) {
	s := on(t, apart)
	must(t, s.Ready(within(t)))
	s.before(t)
	taken, err := s.Snapshot(within(t), "cp-1")
	must(t, errors.Join(err, os.WriteFile(filepath.Join(s.dir, "db.snapshot"), taken, 0o600)))
	must(t, s.Write(within(t), "later", "after"))
	s.after(t)
	s.awaitMember(t, "cp-2")
	// A stopped etcd has written its database.
	must(t, s.Talos.Node("cp-2").Reboot(within(t)))
	s.cutPower(t, nil, "cp-2")
	database, err := os.ReadFile(s.Talos.Node("cp-2").DiskPath("EPHEMERAL", "lib", "etcd", "member", "snap", "db"))
	must(t, errors.Join(err, os.WriteFile(filepath.Join(s.dir, "db"), database, 0o600)))

	lift := s.Talos.Node("cp-1").Fault(faketalos.Answer("Bootstrap", errors.New("the snapshot is not accepted")))
	s.types(t, yes, s.offline("", "--file", "db.snapshot")...).ends(1, "the restore did not complete (paused)")
	lift()
	s.types(t, yes, s.offline("", "--file", "db")...).ends(1, "another restore is in progress", "--abandon")
	s.types(t, yes, s.offline("", "--abandon")...).ends(0, "are or may be wiped already: cp-2", "is given up", "is in safety snapshot")
	s.over(t)
	s.types(t, yes, s.offline("", "--file", "db")...).ends(0, "is a member's database", recoveredText)
	s.finishedByManager(t)
	s.untouched(t)
}

// killAt runs a command, and kills it when a node gets a call, or after the node has carried the call out.
func (s *stage) killAt(t *testing.T, node, call string, after bool, command []string) {
	t.Helper()
	started, killed := make(chan struct{}), make(chan struct{}, 1)
	var run *typed
	kill := func(context.Context, string) error {
		<-started
		select {
		case killed <- struct{}{}:
			_ = run.cmd.Process.Kill() // The exit code shows whether it still ran.
		default:
		}
		<-run.done
		return errors.New("the caller was killed")
	}
	fault := faketalos.Meet(call, kill, nil)
	if after {
		fault = faketalos.Meet(call, nil, kill)
	}
	defer s.Talos.Node(node).Fault(fault)()
	run = s.types(t, yes, command...)
	close(started)
	run.ends(-1)
}
