package restore

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/conditions"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/restoreplan"
	"github.com/quorate/quorate/internal/snapshot"
)

// A TalosOperation orders what package prepare does.
var _ prepare.Orderer = (*preparation)(nil)

// Check implements prepare.Orderer.
func (w *preparation) Check(ctx context.Context) error { return w.check(ctx) }

// Say implements prepare.Orderer.
func (w *preparation) Say(what string) { w.say(what) }

// Doubt implements prepare.Orderer. It is one event: to the recorder a second one of the
// same reason is the first one again, so it counts it and drops its text.
func (w *preparation) Doubt(doubts []string) {
	text := strings.Join(doubts, " ")
	w.Log.Info(text, "operation", w.Operation.Namespace+"/"+w.Operation.Name)
	w.Events.Eventf(w.Operation, nil, corev1.EventTypeWarning, v1alpha1.ReasonRestoreDoubtful, "Restore", "%s", conditions.Cut(text, conditions.MaxNote))
}

// Prospect implements prepare.Orderer.
func (w *preparation) Prospect() restoring.Prospect {
	ask := w.Operation.Spec.EtcdRestore
	p := restoreplan.ProspectOf(w.Cluster, w.Backup, ask.Snapshot, w.machines)
	p.Confirm, p.AllowUnconditional, p.Quorate = &ask.Confirm, ask.AllowUnconditionalStore, w.Version
	p.Now, p.Then, p.KeyThen = authorities(w.secrets.Authorities), authorities(w.meta.Authorities), w.meta.KeyFingerprint
	p.Listed, p.TakenBy = w.meta.Name != "", w.meta.Quorate
	p.Unproved, p.AllowUnproved = w.unproved, ask.AllowUnsignedSnapshot
	p.Own, p.Unfound, p.Silent = w.seen.own, restoring.Unfound(w.seen.nodes, w.seen.own), w.seen.silent
	p.Twins = restoring.Twins(w.seen.nodes)
	if w.secrets.Key != nil {
		p.KeyNow = w.secrets.Key.FingerprintFor(p.KeyThen)
	}
	if w.Marker != nil {
		p.Marker = &restoring.OtherMarker{Operation: OperationName(w.Marker), Snapshot: w.Marker.Snapshot.Name, Step: w.Marker.Step}
	}
	return p
}

func authorities(f snapshot.Fingerprints) restoring.Authorities {
	return restoring.Authorities{Etcd: f.Etcd, Kubernetes: f.K8s, OS: f.OS}
}

// Other implements prepare.Orderer.
func (w *preparation) Other(m *restore.Marker) error {
	w.Marker = m
	return prepare.BlockedBy(restoring.Blocked(w.Prospect()))
}

// Undo implements prepare.Orderer.
func (w *preparation) Undo(ctx context.Context) (string, error) {
	if w.Operation.Spec.EtcdRestore.WithoutUndo {
		return "", nil
	}
	name, err := w.Preparer.Undo(ctx, w.Order)
	if err != nil {
		return "", fmt.Errorf("take a snapshot that leads back (set withoutUndo to do without): %w", err)
	}
	return name, nil
}

// Furthest implements prepare.Orderer: all control planes have answered.
func (w *preparation) Furthest(context.Context) (int64, error) { return w.live, nil }

// Complete implements prepare.Orderer.
func (w *preparation) Complete(_ context.Context, m *restore.Marker) error {
	o := w.Operation
	m.Operation = restore.Operation{
		Namespace: o.Namespace, Name: o.Name, UID: string(o.UID), Requester: o.Annotations[v1alpha1.AnnotationRequestedBy], Spec: o.Spec,
	}
	m.Cluster, m.Namespace, m.Backup = w.Cluster.Name, w.Cluster.Namespace, w.Backup.Name
	m.RequestedAt, m.Etcds = o.CreationTimestamp.Time, w.etcds
	m.Nodes, m.Own, m.Target = w.seen.nodes, w.seen.own, restoring.Target(w.seen.nodes, w.seen.own)
	return nil
}
