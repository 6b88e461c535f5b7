package restore

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

func (b *bench) restoreTo(target v1alpha1.RestoreTarget) {
	spec := b.order.Operation.Spec.EtcdRestore
	spec.Snapshot, spec.Target = "", &target
}

// Rebuild implements changes.Rebuilder.
func (p *playedWorker) Rebuild(_ context.Context, path, _ string, revision int64) (snapshot.Inspection, error) {
	p.inspection.Revision = revision
	return p.inspection, os.WriteFile(path, []byte("the target's data"), 0o600)
}

// Shrink implements changes.Rebuilder.
func (*playedWorker) Shrink(context.Context, string, string) (snapshot.Inspection, error) {
	return snapshot.Inspection{}, errors.ErrUnsupported
}

// EachLease implements changes.Rebuilder.
func (*playedWorker) EachLease(context.Context, string, func(id, ttl int64)) error { return nil }

func TestPrepareATarget(t *testing.T) {
	b := newBench(t)
	base := b.meta
	base.TalosClusterID, base.EtcdClusterID, base.Revision, b.meta.Name = "quay", "7", sample.Revision, ""
	sample.Put(t, b.at, b.key, base)
	segment := recorded.After(t, b.at, b.key, base, "a", "b", "c")
	at := taken.Add(150 * time.Second)
	b.restoreTo(v1alpha1.RestoreTarget{Time: &metav1.Time{Time: at}})
	m, err := b.prepare()
	if err != nil {
		t.Fatal(err)
	}
	b.pinnedIs(m, "resealed the target's data")
	if s := m.Snapshot; s.Name != shot || s.Revision != 13 || !s.Time.Equal(at) || s.String() != "revision 13 (2030-01-02T12:02:30Z)" || m.Pinned.Floor != 902+snapshot.RevisionBump {
		t.Errorf("the marker has %#v, and the floor %d", s, m.Pinned.Floor)
	}
	// Released versions recreate the operation from this spec, under a CRD that requires a snapshot.
	if spec := m.Operation.Spec.EtcdRestore; m.Schema != 2 || spec.Snapshot != shot || spec.Target != nil {
		t.Errorf("the marker has schema %d and the spec %+v", m.Schema, spec)
	}
	if op := b.order.Operation; op.Spec.EtcdRestore.Target == nil || !slices.Contains(m.Completed, guard.Fingerprint(op.Name)) {
		t.Errorf("the operation %+v could run again", op.Spec.EtcdRestore)
	}
	if got := b.left(); !slices.Equal(got, []string{"identity", "marker.json", "snapshot.db", segment, m.Pinned.Object(), snapshot.MarkerName}) {
		t.Errorf("what is at hand: %q", got)
	}
}

func TestPrepareWithAWriteStopDeadline(t *testing.T) {
	b := newBench(t)
	op := b.order.Operation
	op.Spec.EtcdRestore.WriteStopDeadlineSeconds = 1200
	m, err := b.prepare()
	if err != nil {
		t.Fatal(err)
	}
	if got := m.WriteStopDeadline(); got != 20*time.Minute {
		t.Errorf("the marker has the deadline %s, want 20m", got)
	}
	if !slices.Equal(m.Completed, guard.Fingerprints(op.Name, op.Spec)) { // A restored 0.7 knows only the first.
		t.Error("the operation could run again after a released version has recreated it without its deadline")
	}
}

// releasedCRD refuses an operation without a snapshot.
type releasedCRD struct{ client.Client }

func (c releasedCRD) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if op, ok := o.(*v1alpha1.TalosOperation); ok && op.Spec.EtcdRestore.Snapshot == "" {
		return apierrors.NewInvalid(v1alpha1.GroupVersion.WithKind("TalosOperation").GroupKind(), op.Name, field.ErrorList{field.Required(field.NewPath("spec", "etcdRestore", "snapshot"), "")})
	}
	return c.Client.Create(ctx, o, options...)
}

func TestRecreatedOperationKeepsItsTargetIfItCan(t *testing.T) {
	for _, isReleased := range []bool{false, true} {
		w := newWorld(t)
		w.look()
		w.edit(func(m *restore.Marker) { m.Snapshot.Target = &v1alpha1.RestoreTarget{Revision: 13} })
		w.lost()
		if w.restart(); isReleased {
			w.resume.Client = releasedCRD{w.resume.Client}
		}
		w.must(w.resume.Pass(t.Context()))
		w.look()
		op := w.op()
		if spec := op.Spec.EtcdRestore; (spec.Target == nil) != isReleased || (spec.Snapshot == shot) != isReleased || op.Status.Phase != v1alpha1.PhaseRunning {
			t.Errorf("released CRD: %t: the operation is %s with %+v", isReleased, op.Status.Phase, spec)
		}
	}
}
