package machine

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// release lets a machine go whose cluster is gone or on its way out: nothing of it is
// to be kept quorate. The rules have the first word here too.
func (c *machineCycle) release(ctx context.Context) error {
	if c.cluster != nil && c.cluster.DeletionTimestamp.IsZero() {
		return nil
	}
	refusal, err := c.refusal(ctx)
	switch {
	case err != nil:
		return err
	case refusal != "":
		return c.stuck(ctx, v1alpha1.ReasonRemovalRefused, refusal)
	}
	return c.end(ctx, c.credentials(fmt.Sprintf("Machine %s was released together with TalosCluster %s, without changes to its node or etcd", c.machine.Name, c.machine.Spec.ClusterRef.Name)))
}

// finish is the end of a removal.
func (c *machineCycle) finish(ctx context.Context) error {
	if twin := c.twin(); twin != "" {
		return c.end(ctx, lastWord{
			"machine-of", corev1.EventTypeNormal, v1alpha1.EventMachineStays,
			fmt.Sprintf("TalosMachine %s was released without changes to its machine, because TalosMachine %s refers to the same machine.", c.machine.Name, twin),
		})
	}
	what := fmt.Sprintf("Machine %s (Node %s) was drained and released", c.machine.Name, c.node)
	if c.controlPlane() {
		what = fmt.Sprintf("Machine %s (Node %s) was removed from etcd", c.machine.Name, c.node)
	}
	return c.end(ctx, c.credentials(what))
}

// twin is another TalosMachine that stands for the same machine, and stays; "" for none.
// One that took the place of a machine whose member was removed is its successor.
func (c *machineCycle) twin() string {
	if !c.controlPlane() {
		return c.holder
	}
	e := c.machine.Status.EtcdMember
	if e != nil && slices.ContainsFunc(c.cluster.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool { return r.ID == e.ID }) {
		return ""
	}
	return guard.Holder(c.view.Members, c.self(), c.others())
}

// lastWord is an event about a machine whose object goes.
type lastWord struct{ name, kind, reason, text string }

// credentials warns of the keys that the machine keeps.
func (c *machineCycle) credentials(what string) lastWord {
	return lastWord{
		"credentials-of", corev1.EventTypeWarning, v1alpha1.EventNodeStillHasClusterCredentials,
		what + ". The machine still holds the cluster's credentials" + c.boots() + ". Reset the node or power it off before it is used for anything else.",
	}
}

// end says the last word about the machine, and only then lets it go.
func (c *machineCycle) end(ctx context.Context, word lastWord) error {
	if err := c.untouched(ctx); err != nil {
		return err
	}
	c.letGo(ctx)
	c.SendEvents()
	if err := c.say(ctx, word); err != nil {
		return err
	}
	if err := c.RemoveFinalizer(ctx, v1alpha1.FinalizerMachine); err != nil {
		return err
	}
	c.log.Info("released the machine")
	c.work.forget(c.machine.UID)
	return cycle.ErrOver
}

// boots is what a control plane does that nobody resets.
func (c *machineCycle) boots() string {
	if c.controlPlane() {
		return " and will rejoin etcd automatically when it boots"
	}
	return ""
}

// reporter is whom events are reported by.
const reporter = "quorate"

// say writes the event itself, and not by a recorder that writes when it can: the object
// that it is about is gone a moment later. Its name makes it one, however often it is
// written. A namespace that is being deleted takes no event any more, and nobody is there
// to read it.
func (c *machineCycle) say(ctx context.Context, word lastWord) error {
	e := &eventsv1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: c.machine.Namespace, Name: word.name + "-" + string(c.machine.UID)},
		EventTime:  metav1.NewMicroTime(c.Clock.Now()),
		Regarding: corev1.ObjectReference{
			APIVersion: v1alpha1.GroupVersion.String(), Kind: "TalosMachine", Namespace: c.machine.Namespace, Name: c.machine.Name, UID: c.machine.UID,
		},
		Type: word.kind, Reason: word.reason, Action: "Reconcile",
		ReportingController: reporter, ReportingInstance: reporter,
		Note: conditions.Cut(word.text, conditions.MaxNote),
	}
	err := c.Client.Create(ctx, e)
	switch {
	case apierrors.IsAlreadyExists(err):
		return nil
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause), apierrors.IsNotFound(err):
		c.log.Info("cannot record an event in a namespace that is being deleted", "reason", word.reason, "text", word.text)
		return nil
	case err != nil:
		return fmt.Errorf("record the final event: %w", err)
	}
	return nil
}
