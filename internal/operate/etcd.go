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
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/restore/plan"
)

// EtcdRequest describes the restore of an Etcd, or the recovery of its quorum.
type EtcdRequest struct {
	RecoverQuorum bool
	// Backup and Snapshot default to the newest snapshot that is not a safety snapshot.
	Backup, Snapshot string
	WithoutUndo      bool
	Without          []string
	// Target selects a time or a revision instead of a snapshot. Snapshot then names its base, if any.
	Target *v1alpha1.RestoreTarget
}

// EtcdPlan is what an EtcdOperation would do.
type EtcdPlan struct {
	Namespace string                     `json:"namespace"`
	Title     string                     `json:"title"`
	Order     v1alpha1.EtcdOperationSpec `json:"order"`
	guard.RecoveryPlan
	// Lost and Steps are complete sentences. Both are empty if the plan is blocked.
	Lost  []string `json:"lost,omitempty"`
	Steps []string `json:"steps,omitempty"`
	// Instead is the Etcd's status.recoveryCommand, if this plan is blocked or loses more data.
	Instead string `json:"instead,omitempty"`
}

// PlanEtcd builds the plan from statuses only, so it needs no permission to read Secrets.
func PlanEtcd(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd, r EtcdRequest) (*EtcdPlan, error) {
	e, err := withoutEndedOperation(ctx, kube, e)
	if err != nil {
		return nil, err
	}
	p := &EtcdPlan{
		Namespace: e.Namespace, Title: "Restore Etcd " + e.Name,
		Order: v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore, EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Confirm: e.Name, ClusterID: e.Status.ClusterID, Without: r.Without},
	}
	if r.RecoverQuorum {
		p.Title, p.Order.Kind = "Recover the quorum of Etcd "+e.Name, v1alpha1.OperationRecoverQuorum
	}
	p.RecoveryPlan = guard.PlanRecovery(e, p.Order)
	hasData := slices.ContainsFunc(e.Status.Disks, func(d v1alpha1.MemberDisk) bool { return d.State == v1alpha1.DiskLog })
	if p.Blocked != "" || !r.RecoverQuorum && hasData {
		p.Instead = e.Status.RecoveryCommand
	}
	if p.Blocked != "" {
		return p, nil
	}
	source := "that member's Raft log"
	switch {
	case r.RecoverQuorum:
		p.Lost = []string{fmt.Sprintf("All data on %s is kept. Writes that reached only the lost members are lost, even if etcd acknowledged them.", p.Founder.Name)}
	case r.Target != nil:
		b, err := p.addTarget(ctx, kube, e, r)
		if err != nil {
			return nil, err
		}
		if p.Blocked != "" {
			return p, nil
		}
		source = "the built snapshot. " + identityNote(b)
	default:
		b, s, err := chooseSnapshot(ctx, kube, e, r)
		if err != nil {
			return nil, err
		}
		source = fmt.Sprintf("%s of EtcdBackup %s. %s", s.Name, b.Name, identityNote(b))
		p.addSnapshot(b, s, r.WithoutUndo)
	}
	if len(p.Abandoned) > 0 {
		p.Lost = append(p.Lost, fmt.Sprintf("The PVCs of %s are deleted without being inspected. Their nodes must be powered off, or these members could keep running as a second cluster.", strings.Join(p.Abandoned, ", ")))
	}
	stop := "All members are stopped."
	if len(p.Silent) > 0 {
		stop += fmt.Sprintf(" Currently unhealthy: %s. If the pod of an unhealthy member does not terminate, the operation is aborted.", strings.Join(p.Silent, ", "))
	}
	p.Steps = append(p.Steps, stop,
		fmt.Sprintf("A new cluster is built on the volume of %s, from %s. If this step fails, the members restart with their existing data.", p.Founder.Name, source),
		p.Founder.Name+" starts with a new cluster ID and accepts writes, and the other members join it. Watches fail with a compaction error, so clients list again.")
	return p, nil
}

// withoutEndedOperation drops status.recovery if its EtcdOperation has ended or is gone. The
// controller clears that field a moment later, and always before it begins another operation.
func withoutEndedOperation(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd) (*v1alpha1.Etcd, error) {
	r := e.Status.Recovery
	if r == nil || r.Operation == "" {
		return e, nil
	}
	var op v1alpha1.EtcdOperation
	err := kube.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: r.Operation}, &op)
	if client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get EtcdOperation %s: %w", r.Operation, err)
	}
	if err == nil && string(op.UID) == r.Token && !op.Ended() && op.DeletionTimestamp.IsZero() {
		return e, nil
	}
	e = e.DeepCopy()
	e.Status.Recovery = nil
	return e, nil
}

func (p *EtcdPlan) addSnapshot(b *v1alpha1.EtcdBackup, s v1alpha1.Snapshot, withoutUndo bool) {
	p.Order.Restore = &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: b.Name}, Snapshot: v1alpha1.SnapshotName(s.Name), WithoutUndo: withoutUndo}
	p.Lost = []string{fmt.Sprintf("All writes after %s (revision %d) are lost. etcd users and roles also revert to the snapshot, except those of spec.etcd.auth.", s.Time.UTC().Format(time.RFC3339), s.Revision)}
	if !s.IsTaken() {
		p.Lost[0] = fmt.Sprintf("All current data is replaced. %s etcd users and roles also revert to the snapshot, except those of spec.etcd.auth.", OriginText(s))
	}
	if s.WithoutQuorum {
		p.Lost = append(p.Lost, "The snapshot was taken without quorum, so it may lack the latest writes from before that time.")
	}
	if s.DataDisputed {
		p.Lost = append(p.Lost, "The members had different data when the snapshot was taken, so its data may be wrong.")
	}
	if note := plan.NewerChanges(b, s); note != "" {
		p.Lost = append(p.Lost, note)
	}
	p.addSafetySnapshot(withoutUndo)
}

func (p *EtcdPlan) addSafetySnapshot(withoutUndo bool) {
	if withoutUndo {
		p.Lost = append(p.Lost, "No safety snapshot of the current data is taken.")
	} else {
		p.Steps = append(p.Steps, "A safety snapshot of the current data is taken. If no member can provide one, nothing is changed.")
	}
}

func identityNote(b *v1alpha1.EtcdBackup) string {
	return fmt.Sprintf("Decrypting the snapshot requires the identity in Secret %s; no snapshot of this backup can be restored without it", b.Spec.IdentityRef.Name)
}

func chooseSnapshot(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd, r EtcdRequest) (backup *v1alpha1.EtcdBackup, chosen v1alpha1.Snapshot, _ error) {
	var all v1alpha1.EtcdBackupList
	if err := kube.List(ctx, &all, client.InNamespace(e.Namespace)); err != nil {
		return nil, chosen, fmt.Errorf("list the EtcdBackups: %w", err)
	}
	for _, b := range all.Items {
		listed := b.Status.AllSnapshots()
		i := slices.IndexFunc(listed, func(s v1alpha1.Snapshot) bool {
			return s.Name == r.Snapshot || r.Snapshot == "" && s.UndoOf == "" && s.IsTaken()
		})
		if b.Spec.EtcdRef.Name == e.Name && cmp.Or(r.Backup, b.Name) == b.Name && i >= 0 && listed[i].Name > chosen.Name {
			backup, chosen = &b, listed[i]
		}
	}
	if backup == nil {
		return nil, chosen, fmt.Errorf("no %s of Etcd %s lists %s; see %s", strings.TrimSpace("EtcdBackup "+r.Backup), e.Name, cmp.Or(r.Snapshot, "a snapshot that was taken of it"), shell.Command("quorate", "backup", "list", "-n", e.Namespace))
	}
	return backup, chosen, nil
}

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
		return explainOldCRD(kube.Create(ctx, op.DeepCopy()), op.Spec.Restore != nil && op.Spec.Restore.Target != nil)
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
