package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/restore/listed"
)

// DiskText describes what a member has on its volume.
func DiskText(d v1alpha1.MemberDisk) string {
	switch {
	case d.State == v1alpha1.DiskEmpty:
		return "no data"
	case d.State == v1alpha1.DiskDamaged:
		return "unreadable Raft log"
	case d.State == v1alpha1.DiskUnknown:
		return "unknown"
	case d.Index == 0:
		return "intact"
	}
	return fmt.Sprintf("Raft log up to term %d, index %d", d.Term, d.Index)
}

// planWidth is the width of a printed plan, in characters.
const planWidth = 80

// WriteText prints the plan as text.
func (p *EtcdPlan) WriteText(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "%s in namespace %s\n\nVolumes\n", p.Title, p.Namespace)
	for _, d := range p.Members {
		fmt.Fprintf(t, "  %s\t%s\n", d.Name, DiskText(d))
	}
	section := func(title string, sentences ...string) {
		fmt.Fprintf(t, "\n%s\n", title)
		for _, s := range sentences {
			fmt.Fprintln(t, strings.Join(screen.Wrap("  - "+s, "    ", planWidth), "\n"))
		}
	}
	if p.Blocked != "" {
		section("Blocked", p.Blocked)
	} else {
		section("What is lost", p.Lost...)
		section("What happens", p.Steps...)
		section("Old data", p.OldData...)
	}
	for _, e := range p.EarlierEtcds {
		section("Earlier data", listed.DescribeEarlier(e))
		fmt.Fprintln(t, "    "+e.RestoreCommand)
	}
	if p.Instead != "" { // The command is not wrapped, so that it can be copied.
		section("The way that loses the least", "If the lost members cannot return, read the Etcd's Quorate condition, and run:")
		fmt.Fprintln(t, "    "+p.Instead)
	}
	return t.Flush()
}

// Operation returns the operation that carries the plan out, and the change that creates it.
func (p *EtcdPlan) Operation(now time.Time) (*v1alpha1.EtcdOperation, Change) {
	name := p.Order.EtcdRef.Name + "-" + p.Order.Kind + now.UTC().Format("-20060102-150405")
	op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: name}, Spec: p.Order}
	return op, Change{strings.Join(slices.Concat(p.Lost, p.Steps), " "), func(ctx context.Context, kube client.Client, _ bool) error {
		if p.Blocked != "" {
			return errors.New(p.Blocked)
		}
		return kube.Create(ctx, op.DeepCopy())
	}}
}

// Cancel returns the change that deletes an operation. It is refused once the operation has ended.
func Cancel(op *v1alpha1.EtcdOperation) Change {
	effect := "The operation is deleted. Unless it reaches the step Rejoining first, the members continue with their old data."
	switch {
	case op.Spec.Kind == v1alpha1.OperationRestoreKeys:
		effect = "The operation is deleted. The keys that it has already written stay as they are."
	case op.Status.Step == v1alpha1.RecoveryRejoining:
		effect = "The operation is deleted, but it has already replaced the data. The new cluster stays."
	}
	if op.Ended() {
		return Change{Effect: "Nothing changes."}.Refused(fmt.Sprintf("The operation has already ended, in the phase %s.", op.Status.Phase))
	}
	return Change{effect, func(ctx context.Context, kube client.Client, _ bool) error {
		return kube.Delete(ctx, op.DeepCopy(), client.Preconditions{UID: &op.UID})
	}}
}

// EtcdPhase returns an operation's phase, which is Pending until it has a status.
func EtcdPhase(op *v1alpha1.EtcdOperation) string {
	return string(cmp.Or(op.Status.Phase, v1alpha1.PhasePending))
}

// FollowEtcd shows an operation until it ends, and keeps op up to date. It returns an error unless the operation
// completes.
func FollowEtcd(ctx context.Context, kube client.Reader, op *v1alpha1.EtcdOperation, show func(line string)) error {
	for lastRead := time.Now(); ; {
		var seen v1alpha1.EtcdOperation
		switch err := kube.Get(ctx, client.ObjectKeyFromObject(op), &seen); {
		case err == nil:
			*op, lastRead = seen, time.Now()
			show(strings.TrimSpace(EtcdPhase(op)+" "+string(op.Status.Step)) + ": " + cmp.Or(op.Status.Message, "waiting for the controller"))
		case apierrors.IsNotFound(err), time.Since(lastRead) > RefusedLimit:
			return fmt.Errorf("follow operation %s: %w", op.Name, err)
		case ctx.Err() == nil:
			show("Cannot read the operation: " + UnwrapURLError(err).Error())
		}
		if op.Status.Phase == v1alpha1.PhasePaused {
			return fmt.Errorf("the operation is paused: %s", op.Status.Message)
		}
		if op.Ended() {
			return nil
		}
		if err := pause.For(ctx, time.Second); err != nil {
			return fmt.Errorf("stopped watching operation %s, which continues to run: %w", op.Name, err)
		}
	}
}
