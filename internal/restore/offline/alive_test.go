package offline

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// alive is the world with an etcd of three that answers at revision 50.
func alive(t *testing.T) (*Recovery, *nodes) {
	r, n := world(t)
	n.old = 50
	for a := range n.data {
		n.up[a] = true
	}
	r.ClusterID = "the cluster's ID"
	r.Members = membersOf{n, func() ([]byte, error) { return sample.Plain(t), nil }}
	return r, n
}

// An etcd that lives is told of, and a snapshot of it leads back, before anything is wiped.
//
// covers: C-38, C-41
func TestAlive(t *testing.T) {
	r, n := alive(t)
	r.WriteStopDeadlineSeconds = 1200
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	plan, err := r.Prepare(ctx)
	must(t, err)
	var text strings.Builder
	must(t, plan.WriteText(&text))
	for _, want := range []string{
		"WARNING: etcd is still running. A quorum of its members (node-192.0.2.11, node-192.0.2.12, node-192.0.2.13) responds, at revision 50. Its data will be discarded, including the 39 revisions since the snapshot. If the Kubernetes API is also available, use quorate restore talos instead.\n",
		"  1. Take a safety snapshot of the current etcd data\n  2. Verify snapshot",
		"if the wipe cannot start within 20m0s (--write-stop-deadline)",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the plan does not say %q:\n%s", want, text.String())
		}
	}
	result, err := r.Run(ctx, plan)
	if err != nil || result.Outcome != running.Done {
		t.Fatalf("%v, %+v", err, result)
	}
	m := result.Marker
	if got := m.WriteStopDeadline(); got != 20*time.Minute {
		t.Errorf("the marker has the deadline %s, want the plan's", got)
	}
	data, _, err := store.ReadSmall(ctx, r.Store, snapshot.MetaName(m.Pinned.Undo))
	must(t, err)
	meta, err := snapshot.DecodeMeta(data)
	if err != nil || meta.UndoOf != restore.CommandName(m.Epoch) || meta.Cluster != "prod" || meta.Namespace != "default" || meta.TalosClusterID != "the cluster's ID" ||
		meta.EtcdClusterID != "9" || meta.Verified == nil || meta.Revision != 11 || meta.KeyFingerprint != r.Key.Fingerprint() {
		t.Errorf("what leads back is %+v, %v", meta, err)
	}
	if !slices.Contains(n.asked, "snapshot 192.0.2.11") || slices.Index(n.asked, "snapshot 192.0.2.11") > slices.IndexFunc(n.asked, func(a string) bool { return strings.HasPrefix(a, "reset") }) {
		t.Errorf("the snapshot was not taken before the wipe: %v", n.asked)
	}
}

// Without a way back nothing is begun, unless a person does without.
//
// covers: C-41
func TestNoUndo(t *testing.T) {
	r, n := alive(t)
	r.Members = membersOf{n, func() ([]byte, error) { return nil, errors.New("it gives none") }}
	plan, err := r.Prepare(t.Context())
	must(t, err)
	_, err = r.Run(t.Context(), plan)
	const want = "take a safety snapshot (fix the cause and run the command again, or give up the members' current data with --without-undo): " +
		"node-192.0.2.11: it gives none; node-192.0.2.12: it gives none; node-192.0.2.13: it gives none; nothing was changed on the nodes"
	if err == nil || err.Error() != want || len(n.asked) != 0 {
		t.Errorf("got %v, asked %v; want %s", err, n.asked, want)
	}
	if _, _, err := r.markers().Load(t.Context()); !errors.Is(err, restore.ErrNoMarker) {
		t.Errorf("there is a marker: %v", err)
	}
	r.WithoutUndo = true
	plan, err = r.Prepare(t.Context())
	if err != nil || strings.Contains(plan.Steps[0], "safety snapshot") {
		t.Errorf("got %v, %+v", err, plan)
	}
	if name, err := r.undo(t.Context(), plan, "x"); err != nil || name != "" {
		t.Errorf("got %q, %v", name, err)
	}
}

// No member of an etcd that lives is forgotten; one that does not answer may be left out by
// its name or its address.
//
// covers: C-41
func TestForgottenMember(t *testing.T) {
	r, _ := alive(t)
	r.Endpoints = r.Endpoints[:2]
	const want = "the restore cannot start: node-192.0.2.13 (192.0.2.13) is an etcd member but matches no --node-endpoint, so it would keep running the old etcd. Add its Talos API address, or exclude it with --without node-192.0.2.13."
	if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrBlocked) || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
	for _, name := range []string{"node-192.0.2.13", "192.0.2.13"} {
		r.Without = []string{name}
		plan, err := r.Prepare(t.Context())
		if err != nil || len(plan.nodes) != 2 || len(plan.left) != 1 || plan.left[0].Address != "192.0.2.13" || len(plan.LeftOut) != 1 {
			t.Errorf("%s: %v, %+v", name, err, plan)
		}
	}
	r.Without = []string{"192.0.2.11", "192.0.2.13"} // an endpoint too, and the first
	plan, err := r.Prepare(t.Context())
	if err != nil || len(plan.nodes) != 1 || !strings.Contains(strings.Join(plan.Steps, "\n"), "Recover etcd on 192.0.2.12 from the snapshot") {
		t.Errorf("%v, %+v", err, plan)
	}
	if plan.left[0].MemberID != 0 {
		t.Errorf("an excluded node counts as a member of the recovered etcd: %q", plan.LeftOut)
	}
	for name, want := range map[string]string{
		"cp-x":       "the restore cannot start: cannot exclude the machine: machine cp-x not found. The endpoints are node-192.0.2.11 (192.0.2.11), node-192.0.2.12 (192.0.2.12); the members are node-192.0.2.11 (192.0.2.11), node-192.0.2.12 (192.0.2.12), node-192.0.2.13 (192.0.2.13)",
		"192.0.2.12": "the restore cannot start: cannot exclude the machine: no endpoint would remain, and one is required to recover etcd",
	} {
		r.Without = []string{name}
		if name == "192.0.2.12" {
			r.Without = append(r.Without, "192.0.2.11")
		}
		if _, err := r.Prepare(t.Context()); err == nil || err.Error() != want {
			t.Errorf("without %s: got  %v\nwant %s", name, err, want)
		}
	}
}

// Nor is an etcd that lives, and cannot be reached from here: its machine API tells of it.
//
// covers: C-41
func TestAliveOutOfReach(t *testing.T) {
	r, n := alive(t)
	for a := range n.data {
		n.shut[a] = true
	}
	plan, err := r.Prepare(t.Context())
	if err != nil || plan.Alive == nil || len(plan.Alive.Members) != 3 || plan.Alive.Revision != 0 || !slices.Equal(plan.Warnings[1:], []string{withoutCRDs, withoutEtcd}) {
		t.Fatalf("%v, %+v", err, plan)
	}
	var text strings.Builder
	must(t, plan.WriteText(&text))
	if want := "node-192.0.2.13) responds, but its revision cannot be read from this machine. Its data will be discarded, including all writes since the snapshot. If"; !strings.Contains(text.String(), want) {
		t.Errorf("the plan does not say %q:\n%s", want, text.String())
	}
	if name, err := r.undo(t.Context(), plan, "x"); err != nil || name == "" {
		t.Errorf("got %q, %v", name, err)
	}
	r.Endpoints = r.Endpoints[1:]
	if _, err := r.Prepare(t.Context()); !errors.Is(err, ErrBlocked) || !strings.Contains(err.Error(), "--without node-192.0.2.11.") {
		t.Errorf("a forgotten member: %v", err)
	}
}

// Where etcd does not answer, the snapshot tells who was in; that is a warning. What is left
// out is in the marker, and not asked for anything.
//
// covers: C-41
func TestLeftOutFromTheBegin(t *testing.T) {
	r, n := world(t)
	data, version, err := store.ReadSmall(t.Context(), r.Store, snapshot.MetaName(taken))
	must(t, err)
	meta, err := snapshot.DecodeMeta(data)
	must(t, err)
	meta.Members = []snapshot.Member{{Name: "node-192.0.2.11", PeerURLs: []string{"https://192.0.2.11:2380"}}, {Name: "node-x", PeerURLs: []string{"https://192.0.2.99:2380"}}}
	data, err = meta.Sign(r.Key)
	must(t, err)
	_, err = r.Store.Replace(t.Context(), snapshot.MetaName(taken), data, version)
	must(t, err)
	plan, err := r.Prepare(t.Context())
	const want = "node-x (192.0.2.99) was an etcd member when the snapshot was taken, but matches no --node-endpoint. If it is still a control plane node, add its endpoint or exclude it with --without."
	if err != nil || !slices.Equal(plan.Warnings, []string{want, withoutCRDs, withoutEtcd}) {
		t.Errorf("got %v, %q", err, plan.Warnings)
	}
	r.Without = []string{"node-x", "192.0.2.13"}
	plan, err = r.Prepare(t.Context())
	if err != nil || !slices.Equal(plan.Warnings, []string{withoutCRDs, withoutEtcd}) {
		t.Fatalf("got %v, %q", err, plan.Warnings)
	}
	n.mute["192.0.2.13"] = true
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	result, err := r.Run(ctx, plan)
	if err != nil || result.Outcome != running.Done || len(result.Marker.LeftOut) != 2 || len(result.Marker.Nodes) != 2 || count(n.asked, "reset 192.0.2.13") != 0 {
		t.Errorf("%v, %+v, asked %v", err, result, n.asked)
	}
}

// With another cluster's bundle, the nodes report no names. The error has to name the bundle.
func TestWithoutHidesNoBlocker(t *testing.T) {
	r, _ := world(t)
	r.Key, r.Without = sample.Key("another"), []string{"cp-3"}
	if _, err := r.Prepare(t.Context()); err == nil || !strings.Contains(err.Error(), "cannot be trusted") {
		t.Errorf("got %v", err)
	}
}

// A node that is booting may return any error, and may be ready by the time the user confirms.
func TestFailingNodeIsAWarning(t *testing.T) {
	r, n := world(t)
	n.mute["192.0.2.12"] = true
	if plan, err := r.Prepare(t.Context()); err != nil || !strings.HasPrefix(plan.Warnings[0], "192.0.2.12 is unreachable") {
		t.Errorf("got %+v, %v", plan, err)
	}
}

func TestResumeWithoutUndo(t *testing.T) {
	r, _ := alive(t)
	plan, err := r.Prepare(t.Context())
	must(t, err)
	must(t, r.begin(t.Context(), plan, "the controller that paused"))
	r.WithoutUndo = true
	plan, err = r.Prepare(t.Context())
	must(t, err)
	if !strings.HasSuffix(plan.Steps[1], "the writes since that snapshot will be lost") {
		t.Errorf("the plan does not name the loss: %q", plan.Steps)
	}
	result, err := r.Run(t.Context(), plan)
	if pinned := result.Marker.Pinned; err != nil || result.Outcome != running.Done || pinned.Undo == "" || !strings.Contains(pinned.UndoWarning, "--without-undo") {
		t.Errorf("got %q (%v) and %+v, want the first snapshot with a warning", result.Outcome, err, pinned)
	}
}
