package offline

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// withoutCRDs is said of the snapshot of a world, which has none.
const withoutCRDs = "The snapshot lacks CRDs that this version of Quorate requires: etcds.quorate.dev, talosclusters.quorate.dev, talosetcdbackups.quorate.dev, " +
	"talosmachines.quorate.dev, talosoperations.quorate.dev. The controllers cannot start without them. " +
	"Reinstall this version of Quorate once the Kubernetes API is available."

// withoutEtcd is said if the current volumes cannot be read from any member.
const withoutEtcd = "The data of volumes that are newer than the snapshot may be erased without being listed: no etcd member responds."

// From bundle and store alone: staged, pinned, wiped, recovered; the marker stays.
//
// covers: C-41
func TestRecover(t *testing.T) {
	r, n := world(t)
	r.At = &restoring.StoreSettings{Bucket: "backups"}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	plan, err := r.Prepare(ctx)
	must(t, err)
	var text strings.Builder
	must(t, plan.WriteText(&text))
	const want = `Offline restore plan for etcd of cluster prod from snapshot etcd-20300102T150405Z.snapshot.age, taken 2030-01-02T15:04:05Z

Disks
  - node-192.0.2.11 has no etcd data
  - node-192.0.2.12 has no etcd data
  - node-192.0.2.13 has no etcd data

Steps
  1. Verify snapshot etcd-20300102T150405Z.snapshot.age, and store an encrypted copy in the object store
  2. Erase EPHEMERAL, with etcd's data, on 192.0.2.11, 192.0.2.12, 192.0.2.13 in parallel; each node that has data reboots
  3. Recover etcd on 192.0.2.11 from the snapshot; the Kubernetes API is unavailable from the wipe until this step completes, for about 45 seconds plus the time of a reboot
  4. Wait until the other nodes have rejoined etcd
  5. Leave the restore marker in the object store, so that the controller completes the steps that need Kubernetes

Warnings
  - ` + withoutCRDs + `
  - ` + withoutEtcd + `

` + restoring.ErasedText + `

All writes after the snapshot will be lost.
`
	if text.String() != want {
		t.Errorf("got\n%s\nwant\n%s", text.String(), want)
	}
	if plan.WriteStopSeconds != 45 {
		t.Errorf("the plan estimates %d seconds without writes, want 45", plan.WriteStopSeconds)
	}
	if len(n.asked) != 0 {
		t.Errorf("a plan has changed something: %v", n.asked)
	}
	result, err := r.Run(ctx, plan)
	if err != nil || result.Outcome != running.Done {
		t.Fatalf("%v, %+v", err, result)
	}
	m, _, err := r.markers().Load(ctx)
	if err != nil || !m.Done || m.Cluster != "prod" || m.Pinned.Floor < snapshot.RevisionBump || m.Operation.Requester != "alice" || m.Snapshot.Revision != 11 {
		t.Errorf("%v, %+v", err, m)
	}
	for _, a := range []string{"reset 192.0.2.11", "reset 192.0.2.12", "reset 192.0.2.13", "recover 192.0.2.11", "bootstrap 192.0.2.11"} {
		if count(n.asked, a) != 1 {
			t.Errorf("%s: %d times in %v", a, count(n.asked, a), n.asked)
		}
	}
	if want := withoutCRDs + " " + restoring.Afterwards(*r.At, "prod", "default", nil, false); plan.Afterwards != want {
		t.Errorf("afterwards: %q, want %q", plan.Afterwards, want)
	}
	if n.upload != m.Pinned.PlainSize || n.upload == 0 {
		t.Errorf("%d bytes were uploaded, and %d pinned", n.upload, m.Pinned.PlainSize)
	}
}

func count(list []string, what string) (n int) {
	for _, l := range list {
		if l == what {
			n++
		}
	}
	return n
}

// A restore that stopped half-way goes on: what was wiped is not wiped again, and neither
// snapshot nor endpoints are wanted.
//
// covers: C-41
func TestGoesOn(t *testing.T) {
	r, n := world(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	plan, err := r.Prepare(ctx)
	must(t, err)
	must(t, r.begin(ctx, plan, "the controller that died"))
	n.data["192.0.2.11"], n.data["192.0.2.12"], n.data["192.0.2.13"] = false, false, false
	for a := range n.data {
		n.boots[a]++
	}
	again := *r
	again.Snapshot, again.Endpoints = "", nil
	plan, err = again.Prepare(ctx)
	if err != nil || !plan.GoesOn || plan.Owner != "the controller that died" || plan.Step != string(v1alpha1.StepWiping) {
		t.Fatalf("%v, %+v", err, plan)
	}
	result, err := again.Run(ctx, plan)
	if err != nil || result.Outcome != running.Done || !strings.Contains(result.Marker.TakenOver, "a user requested it") {
		t.Fatalf("%v, %+v", err, result)
	}
	if slices.ContainsFunc(n.asked, func(a string) bool { return strings.HasPrefix(a, "reset") }) {
		t.Errorf("wiped again: %v", n.asked)
	}
	other := *r
	other.Snapshot = "etcd-20300101T000000Z.snapshot.age"
	if _, err := other.Prepare(ctx); !errors.Is(err, ErrOther) {
		t.Errorf("got %v", err)
	}
}

func TestRefused(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(r *Recovery)
		is     error
		want   string
	}{
		{"no snapshot", func(r *Recovery) { r.Snapshot = "" }, ErrIncomplete, "there is no restore to resume: the object store has no restore marker. To start a restore, specify --recover-quorum, --latest, another target, --snapshot or --file, and the Talos API address of each control plane node with --node-endpoint"},
		{"no nodes", func(r *Recovery) { r.Endpoints = nil }, ErrIncomplete, "there is no restore to resume: the object store has no restore marker. To start a restore, specify --recover-quorum, --latest, another target, --snapshot or --file, and the Talos API address of each control plane node with --node-endpoint"},
		{"not whole", func(r *Recovery) { r.Snapshot = "etcd-20300101T000000Z.snapshot.age" }, ErrBlocked, "the restore cannot start: the object store has no complete snapshot named etcd-20300101T000000Z.snapshot.age"},
		{"a CA", func(r *Recovery) { r.Authorities.Etcd = "sha256:e2" }, ErrBlocked, ""},
		{"a newer Quorate", func(r *Recovery) { r.Quorate = "v0.9.0" }, ErrBlocked, "the restore cannot start: The snapshot was taken by Quorate v1.0.0 and may contain objects that this version (v0.9.0) does not understand. Upgrade Quorate first."},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, n := world(t)
			tt.change(r)
			_, err := r.Prepare(t.Context())
			if !errors.Is(err, tt.is) || tt.want != "" && err.Error() != tt.want || len(n.asked) != 0 {
				t.Errorf("got  %v\nwant %s", err, tt.want)
			}
		})
	}
}

// A marker as commit 8b7e0f1 wrote it, without a signature, is taken over on a person's word
// alone, and only as the plan showed it.
func TestAdoptMarker(t *testing.T) {
	r, n := world(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	plan, err := r.Prepare(ctx)
	must(t, err)
	must(t, r.begin(ctx, plan, "an older controller"))
	m, version, err := r.markers().Load(ctx)
	must(t, err)
	unsign := func() {
		m.Sequence++
		data, err := m.Encode()
		must(t, err)
		version, err = r.Store.Replace(ctx, snapshot.MarkerName, data, version)
		must(t, err)
	}
	unsign()
	if _, err := r.Prepare(ctx); err == nil || !strings.Contains(err.Error(), "--adopt-marker") {
		t.Fatalf("without a person's word: %v", err)
	}
	r.AdoptMarker = true
	plan, err = r.Prepare(ctx)
	must(t, err)
	if !strings.Contains(strings.Join(plan.Warnings, " "), "Continue only if you trust this entire plan") {
		t.Errorf("the plan warns of %q", plan.Warnings)
	}
	unsign()
	if _, err := r.Run(ctx, plan); !errors.Is(err, store.ErrChanged) || len(n.asked) > 0 {
		t.Fatalf("changed since the plan: %v, and the nodes were asked for %q", err, n.asked)
	}
	plan, err = r.Prepare(ctx)
	must(t, err)
	if result, err := r.Run(ctx, plan); err != nil || result.Outcome != running.Done {
		t.Fatalf("%v, %+v", err, result)
	}
	if m, _, err := r.markers().Load(ctx); err != nil || !m.Done {
		t.Errorf("the controller would find %+v, %v", m, err)
	}
}

// Without an API nothing remembers that the store had signatures.
func TestPlanWarnsOfAnUnsignedSnapshot(t *testing.T) {
	r, _ := world(t)
	meta, err := (&stored.Beside{Store: r.Store, Key: r.Key}).Meta(t.Context(), taken)
	must(t, err)
	meta.Signature = ""
	data, err := meta.Encode()
	must(t, err)
	_, err = r.Store.Put(t.Context(), snapshot.MetaName(taken), bytes.NewReader(data))
	must(t, err)
	plan, err := r.Prepare(t.Context())
	must(t, err)
	if !slices.Contains(plan.Warnings, snapshot.UnsignedWarning) {
		t.Errorf("the plan warns of %q", plan.Warnings)
	}
}
