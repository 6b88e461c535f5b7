package talosrestore

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// One job after the other brings a safety snapshot up to date, and is interrupted before the wipe.
func TestSafetySnapshotAfterInterruptions(t *testing.T) {
	ctx := within(t)
	secrets, err := restore.ParseSecrets(shared.Talos.Bundle())
	must(t, err)
	members := &restore.Talos{Bundle: secrets.Bundle}
	defer func() { must(t, members.Close()) }()
	at, err := store.NewFolder(t.TempDir())
	must(t, err)
	folder, err := restore.OpenFolder(t.TempDir()+"/job", t.TempDir()+"/keys")
	must(t, err)
	worker := &snapshot.Worker{Command: []string{shared.Binary(), snapshot.Role}}
	safety := &restore.SafetySnapshots{Members: members, Store: at, Key: secrets.Key, Inspector: worker, Folder: folder, Now: time.Now}
	defer safety.Close()
	saved := changes.Archive{Store: at, Key: secrets.Key, Worker: worker, Scratch: t.TempDir()}
	var nodes []restore.Node
	for _, n := range shared.Talos.ControlPlanes() {
		nodes = append(nodes, restore.Node{Machine: n.Name, Address: n.Endpoint()})
	}
	defer func() { must(t, safety.ResumeWrites(context.WithoutCancel(ctx), nodes)) }()
	etcd, err := shared.Talos.Node("cp-1").Etcd(ctx)
	must(t, err)
	defer func() { must(t, etcd.Close()) }()

	var last int64
	write := func() {
		put, err := etcd.Put(ctx, "/interrupted", "x")
		must(t, err)
		last = put.Header.Revision
	}
	compact := func() {
		write()
		_, err := etcd.Compact(ctx, last)
		must(t, err)
	}
	addRole := func() {
		_, err := etcd.RoleAdd(ctx, "interrupted")
		must(t, err)
		_, err = etcd.RoleDelete(ctx, "interrupted")
		must(t, err)
	}
	name, err := safety.Take(ctx, snapshot.Meta{Namespace: "factory", Cluster: "factory", TalosClusterID: "id", UndoOf: "rewind"}, nodes)
	must(t, err)
	for _, c := range []struct {
		name          string
		before, after func()
		// unsaved is set if the job dies before its marker names the result.
		unsaved bool
		// early and late count the snapshots that are taken before and after the writes stop.
		early, late int
	}{
		{name: "the job dies", before: write, after: write, unsaved: true},
		{name: "the next job", before: write, after: write},
		{name: "a compaction during the recording", before: write, after: compact},
		{name: "the writes were resumed", before: write, after: write},
		{name: "a compaction before the recording", before: compact, after: write, early: 1},
		{name: "a role changes before the recording", before: addRole, after: write, early: 1},
		{name: "a role changes during the recording", before: write, after: addRole, late: 1},
	} {
		streams := func() int { return len(shared.Calls("EtcdSnapshot")) }
		write()
		c.before()
		began := streams()
		base, err := safety.CatchUp(ctx, name, nodes)
		must(t, err)
		if base != name {
			must(t, safety.Supersede(ctx, name, base))
		}
		c.after()
		early, stopped := streams()-began, time.Now()
		final, err := safety.Finalize(ctx, base, nodes)
		must(t, err)
		if !c.unsaved {
			name = final
			must(t, safety.Supersede(ctx, base, final))
		}
		t.Logf("%s: the writes were stopped for %s", c.name, time.Since(stopped).Round(time.Millisecond))
		must(t, safety.ResumeWrites(ctx, nodes))
		if late := streams() - began - early; early != c.early || late != c.late {
			t.Errorf("%s: took %d snapshots before the writes stopped and %d afterwards, want %d and %d", c.name, early, late, c.early, c.late)
		}

		p, err := saved.Named(ctx, final)
		must(t, err)
		file, err := saved.Build(ctx, p)
		must(t, err)
		must(t, file.Erase())
		if file.Inspection.Revision < last {
			t.Errorf("%s: the snapshot ends at revision %d, and etcd acknowledged revision %d", c.name, file.Inspection.Revision, last)
		}
		want := []string{"rewind"}
		if p.Parts != nil {
			want = []string{"rewind/incomplete", "rewind"}
		}
		if got := undosIn(t, saved); !c.unsaved && !slices.Equal(got, want) {
			t.Errorf("%s: the store has snapshots that undo %q, want %q", c.name, got, want)
		}
	}
}

// undosIn returns the undoOf of each snapshot, oldest first.
func undosIn(t *testing.T, a changes.Archive) (undos []string) {
	t.Helper()
	for object, err := range a.Store.List(within(t), "etcd-") {
		must(t, err)
		name, ok := snapshot.OfParts(object.Name)
		if !ok {
			name, ok = snapshot.OfMeta(object.Name)
		}
		if ok {
			p, err := a.Named(within(t), name)
			must(t, err)
			undos = append(undos, p.Meta().UndoOf)
		}
	}
	return undos
}
