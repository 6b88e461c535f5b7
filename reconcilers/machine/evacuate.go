package machine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	storagev1 "k8s.io/api/storage/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// holdPrefix begins the annotations that hold a removal before its drain, such as
// evacuate.quorate.dev/longhorn: who moves storage off the node sets one beforehand
// and takes it away when it is done.
const holdPrefix = "evacuate.quorate.dev/"

// evacuator moves the storage and the pods off the machine's Node.
type evacuator struct {
	state *observed
	out   *outcome
	actor *removal.Actor
}

// evacuateStorage waits until no annotation says that storage is still being moved off the Node.
func (e *evacuator) evacuateStorage(ctx context.Context) error {
	s := e.state
	if e.out.memory.drained || s.nodeless {
		return nil
	}
	var holds []string
	for name := range s.machine.Annotations {
		if strings.HasPrefix(name, holdPrefix) {
			holds = append(holds, name)
		}
	}
	if len(holds) == 0 {
		return nil
	}
	slices.Sort(holds)
	attached, err := pick(ctx, s.kubernetes.Reader, &storagev1.VolumeAttachmentList{}, func(a *storagev1.VolumeAttachment) bool { return a.Spec.NodeName == s.node })
	if err != nil {
		return fmt.Errorf("list volume attachments: %w", err)
	}
	return e.out.wait(ctx, blocked, v1alpha1.ReasonEvacuating, fmt.Sprintf("Storage is being moved off Node %s (%s attached). "+
		"Waiting for annotation %s to be removed.", s.node, format.Count(len(attached), "volume is", "volumes are"), strings.Join(holds, ", ")))
}

// drainNode evicts the Node's pods, and ends the reconcile while any are left.
func (e *evacuator) drainNode(ctx context.Context) error {
	s := e.state
	if e.out.memory.drained || s.nodeless {
		return nil
	}
	progress, err := e.actor.DrainNode(ctx, s.kubernetes.Drainer, s.node)
	if err != nil {
		return err
	}
	if !progress.Done() {
		return e.out.wait(ctx, busy, v1alpha1.ReasonDraining, drainText(s.node, progress))
	}
	if e.out.removalReason() == v1alpha1.ReasonDraining {
		e.out.Inform(v1alpha1.EventNodeDrained, fmt.Sprintf("Node %s is drained.", s.node))
	}
	e.out.memory.drained = true
	return nil
}

// mostNamed is how many pods a message names.
const mostNamed = 5

func drainText(node string, p drain.Progress) string {
	text := fmt.Sprintf("Draining Node %s. Pods remaining: %d (%s).", node, len(p.Left), conditions.List(p.Left, mostNamed))
	if len(p.Blocked) > 0 {
		text += " Eviction is blocked for: " + conditions.List(p.Blocked, mostNamed) + "."
	}
	return text
}
