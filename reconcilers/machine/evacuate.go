package machine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	storagev1 "k8s.io/api/storage/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/reconcilers/internal/removal"
)

// HoldPrefix begins the annotations that hold a removal before its drain, such as
// evacuate.quorate.dev/longhorn: who moves storage off the node sets one beforehand
// and takes it away when it is done.
const HoldPrefix = "evacuate.quorate.dev/"

// Holds waits until no annotation holds the machine.
func Holds(_ context.Context, m *v1alpha1.TalosMachine, _ []storagev1.VolumeAttachment) (string, error) {
	var holds []string
	for name := range m.Annotations {
		if strings.HasPrefix(name, HoldPrefix) {
			holds = append(holds, name)
		}
	}
	slices.Sort(holds)
	if len(holds) == 0 {
		return "", nil
	}
	return "annotation " + strings.Join(holds, ", ") + " to be removed", nil
}

// evacuator moves the storage and the pods off the machine's Node.
type evacuator struct {
	state    *observed
	out      *outcome
	actor    *removal.Actor
	evacuate Evacuate
}

// evacuateStorage waits until the storage has been moved off the Node.
func (e *evacuator) evacuateStorage(ctx context.Context) error {
	s := e.state
	if e.out.memory.drained || s.nodeless {
		return nil
	}
	attached, err := pick(ctx, s.kubernetes.Reader, &storagev1.VolumeAttachmentList{}, func(a *storagev1.VolumeAttachment) bool { return a.Spec.NodeName == s.node })
	if err != nil {
		return fmt.Errorf("list volume attachments: %w", err)
	}
	evacuate := e.evacuate
	if evacuate == nil {
		evacuate = Holds
	}
	awaited, err := evacuate(ctx, s.machine, attached)
	if err != nil {
		return fmt.Errorf("evacuate the storage of Node %s: %w", s.node, err)
	}
	if awaited == "" {
		return nil
	}
	return e.out.wait(ctx, blocked, v1alpha1.ReasonEvacuating, fmt.Sprintf("Storage is being moved off Node %s (%s). Waiting for %s.", s.node, volumes(attached), awaited))
}

func volumes(attached []storagev1.VolumeAttachment) string {
	if len(attached) == 1 {
		return "1 volume is attached"
	}
	return fmt.Sprintf("%d volumes are attached", len(attached))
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
