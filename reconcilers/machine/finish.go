package machine

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// finisher ends a removal with a final event, and releases the TalosMachine.
type finisher struct {
	state    *observed
	out      *outcome
	actor    *removal.Actor
	approver *approver
	client   client.Writer
	clock    clock.PassiveClock
	memories *sync.Map
}

// finishWithoutCluster releases a machine whose cluster is gone or being deleted, if the rules allow
// it. Such a cluster has no quorum to protect.
func (f *finisher) finishWithoutCluster(ctx context.Context) error {
	s := f.state
	if s.cluster != nil && s.cluster.DeletionTimestamp.IsZero() {
		return nil
	}
	if err := f.approver.requireAllowed(ctx); err != nil {
		return err
	}
	return f.releaseWithWarning(ctx, fmt.Sprintf("Machine %s was released together with TalosCluster %s, without changes to its node or etcd", s.machine.Name, s.machine.Spec.ClusterRef.Name))
}

// finish releases a machine that has left its cluster.
func (f *finisher) finish(ctx context.Context) error {
	s := f.state
	if twin := twinOf(s); twin != "" {
		text := fmt.Sprintf("TalosMachine %s was released without changes to its machine, because TalosMachine %s refers to the same machine.", s.machine.Name, twin)
		return f.release(ctx, "machine-of", cycle.Event{Type: corev1.EventTypeNormal, Reason: v1alpha1.EventMachineStays, Text: text})
	}
	if s.isControlPlane() {
		return f.releaseWithWarning(ctx, fmt.Sprintf("Machine %s (Node %s) was removed from etcd", s.machine.Name, s.node))
	}
	return f.releaseWithWarning(ctx, fmt.Sprintf("Machine %s (Node %s) was drained and released", s.machine.Name, s.node))
}

// twinOf returns a remaining TalosMachine that refers to the same machine, or "". If this machine's
// member was removed, such a TalosMachine is a successor instead.
func twinOf(s *observed) string {
	if !s.isControlPlane() {
		return s.holder
	}
	e := s.machine.Status.EtcdMember
	if e != nil && slices.ContainsFunc(s.cluster.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool { return r.ID == e.ID }) {
		return ""
	}
	return guard.Holder(s.view.Members, s.self(), s.others())
}

// releaseWithWarning warns that the machine keeps the cluster's credentials.
func (f *finisher) releaseWithWarning(ctx context.Context, text string) error {
	text += ". The machine still holds the cluster's credentials"
	if f.state.isControlPlane() {
		text += " and will rejoin etcd automatically when it boots"
	}
	text += ". Reset the node or power it off before it is used for anything else."
	return f.release(ctx, "credentials-of", cycle.Event{Type: corev1.EventTypeWarning, Reason: v1alpha1.EventNodeStillHasClusterCredentials, Text: text})
}

// release removes the finalizer only after the final event is stored.
func (f *finisher) release(ctx context.Context, prefix string, event cycle.Event) error {
	if err := f.actor.CheckInterlock(ctx); err != nil { // The event must not announce a release that is refused.
		return err
	}
	f.out.releaseLock(ctx)
	f.out.SendEvents()
	if err := f.createEvent(ctx, prefix, event); err != nil {
		return err
	}
	if err := f.actor.ReleaseMachine(ctx, &f.out.Frame); err != nil {
		return err
	}
	f.out.log.Info("released the machine")
	f.memories.LoadAndDelete(f.state.machine.UID)
	return cycle.ErrOver
}

// reporter is the controller that the final event names.
const reporter = "quorate"

// createEvent bypasses the recorder, which writes asynchronously, because the machine is gone a moment
// later. The fixed name makes a retry harmless. A namespace that is being deleted accepts no event.
func (f *finisher) createEvent(ctx context.Context, prefix string, event cycle.Event) error {
	m := f.state.machine
	err := f.client.Create(ctx, &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: prefix + "-" + string(m.UID)},
		EventTime:  metav1.NewMicroTime(f.clock.Now()),
		Regarding:  corev1.ObjectReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: "TalosMachine", Namespace: m.Namespace, Name: m.Name, UID: m.UID},
		Type:       event.Type, Reason: event.Reason, Action: "Reconcile",
		ReportingController: reporter, ReportingInstance: reporter,
		Note: conditions.Cut(event.Text, conditions.MaxNote),
	})
	switch {
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause), apierrors.IsNotFound(err):
		f.out.log.Info("cannot record an event in a namespace that is being deleted", "reason", event.Reason, "text", event.Text)
	case client.IgnoreAlreadyExists(err) != nil:
		return fmt.Errorf("record the final event: %w", err)
	}
	return nil
}
