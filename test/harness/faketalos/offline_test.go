package faketalos

import (
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/offline"
	"github.com/quorate/quorate/internal/restore/running"
	sealed "github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	product "github.com/quorate/quorate/internal/talos"
	source "github.com/quorate/quorate/test/harness/product"
)

// recoveryOf is what quorate restore talos-offline does, for a new cluster with a snapshot
// of it in the store.
func recoveryOf(t *testing.T, o Options) (*Cluster, *offline.Recovery) {
	t.Helper()
	o.ControlPlanes, o.Bundle = 3, shared.Bundle()
	c, err := Start(within(t, startTimeout), o)
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs())
		}
		must(t, c.Stop())
	})
	b, err := product.LoadBundle(c.Bundle())
	must(t, err)
	key, err := sealed.DeriveKey(c.Bundle())
	must(t, err)
	found, err := sealed.Authorities(c.Bundle())
	must(t, err)
	at, err := store.NewFolder(t.TempDir())
	must(t, err)
	folder, err := restore.OpenFolder(filepath.Join(t.TempDir(), "job"), filepath.Join(t.TempDir(), "keys"))
	must(t, err)
	root, err := source.Root(t.Context())
	must(t, err)
	program, err := source.Build(t.Context(), root, "quorate")
	must(t, err)
	nodes := &restore.Talos{Bundle: b}
	t.Cleanup(func() { must(t, nodes.Close()) })
	r := &offline.Recovery{
		Store: at, Key: key, Authorities: found, Folder: folder,
		Worker: &sealed.Worker{Command: []string{program, sealed.Role}},
		Nodes:  nodes, Etcd: nodes, Members: nodes, WithoutUndo: true, Requester: "a test", Quorate: "v1.0.0", Now: time.Now,
		Limits: running.Limits{Poll: time.Second}, Report: func(p running.Progress) { t.Log(p.At.Format(time.TimeOnly), p.Note) },
	}
	for _, n := range c.ControlPlanes() {
		r.Endpoints = append(r.Endpoints, n.Endpoint())
	}
	now := time.Now().UTC().Truncate(time.Second)
	meta, err := (stored.Taking{Store: at, Key: key, Inspector: r.Worker, Scratch: t.TempDir(), Now: time.Now}).Take(t.Context(), sealed.Meta{
		Name: sealed.SnapshotName(now), Time: now, Cluster: clusterName, Namespace: "default", Authorities: found, KeyFingerprint: key.Fingerprint(), Quorate: "v1.0.0",
	}, []stored.Source{{
		Name:     "cp-1",
		Open:     func(ctx context.Context) (io.ReadCloser, error) { return nodes.Snapshot(ctx, r.Endpoints[0]) },
		Standing: func(ctx context.Context) (stored.Standing, error) { return nodes.Standing(ctx, r.Endpoints[0]) },
		Quorum:   func(ctx context.Context) (stored.Quorum, error) { return nodes.Quorum(ctx, r.Endpoints[0]) },
	}})
	must(t, err)
	r.Snapshot = meta.Name
	return c, r
}

// recoverLimit is long against the minute that a recovery takes here.
const recoverLimit = 6 * time.Minute

// recovers runs it to its end, after which all three are voters.
func recovers(t *testing.T, c *Cluster, r *offline.Recovery) restore.Marker {
	t.Helper()
	ctx := within(t, recoverLimit)
	plan, err := r.Prepare(ctx)
	must(t, err)
	result, err := r.Run(ctx, plan)
	if err != nil || result.Outcome != running.Done {
		t.Fatalf("it ended %s (%s), %v; want Done", result.Outcome, result.Why, err)
	}
	for _, n := range c.ControlPlanes() {
		must(t, n.Voting(ctx))
	}
	return result.Marker
}

// Nodes that lose their power between being added to the recovered etcd and their start keep
// nobody from joining it.
//
// covers: C-18
func TestRecoverPastUnstartedLearners(t *testing.T) {
	c, r := recoveryOf(t, Options{})
	for _, name := range []string{"cp-2", "cp-3"} {
		c.Node(name).Fault(RebootAsLearner())
	}
	r.Limits.Start = 10 * time.Second
	recovers(t, c, r)
}

// The wiped nodes pull etcd's image for longer than a recovered etcd may take to answer.
//
// covers: C-15
func TestRecoverWhileImagesArePulled(t *testing.T) {
	c, r := recoveryOf(t, Options{})
	for _, n := range c.ControlPlanes() {
		n.SetTiming(func(t *Timing) { t.Pull = 30 * time.Second })
	}
	r.Limits.Grace = 15 * time.Second
	if m := recovers(t, c, r); m.TargetWipes != 0 {
		t.Errorf("the target was wiped again %d times", m.TargetWipes)
	}
}

// Without cluster discovery etcd is recovered where the cluster's endpoint leads, whichever
// node was named first.
//
// covers: C-11
func TestRecoverWithoutDiscovery(t *testing.T) {
	c, r := recoveryOf(t, Options{Endpoint: "cp-2"})
	if m := recovers(t, c, r); m.Target != "cp-2" {
		t.Errorf("etcd was recovered on %s, want cp-2", m.Target)
	}
}

// A control plane that would found an etcd of its own is not wiped, and nor is any other.
//
// covers: C-9
func TestRecoverRefusesAFounder(t *testing.T) {
	c, r := recoveryOf(t, Options{Founder: "cp-1"})
	var before, after []string
	for _, n := range c.ControlPlanes() {
		before = append(before, n.BootID())
	}
	// The refusal has the node's error only as text.
	if _, err := r.Prepare(within(t, recoverLimit)); err == nil || !strings.Contains(err.Error(), product.ErrFounds.Error()) {
		t.Errorf("got %v, want %v", err, product.ErrFounds)
	}
	for _, n := range c.ControlPlanes() {
		after = append(after, n.BootID())
	}
	if !slices.Equal(before, after) {
		t.Errorf("a node has rebooted: the boots are %q, and were %q", after, before)
	}
}
