package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
)

// KeysRequest describes which keys are restored, and from where.
type KeysRequest struct {
	Prefix string
	// A Target with a revision, but no Backup and no Snapshot, is read from the running cluster. Otherwise,
	// these three select as in EtcdRequest.
	Backup, Snapshot         string
	Target                   *v1alpha1.RestoreTarget
	Overwrite, IncludeLeased bool
}

// KeysPlan is what an EtcdOperation of kind restore-keys would do.
type KeysPlan struct {
	Namespace string                     `json:"namespace"`
	Title     string                     `json:"title"`
	Order     v1alpha1.EtcdOperationSpec `json:"order"`
	// Source describes where the keys are read.
	Source string `json:"source,omitempty"`
	// Keys is the result of the dry run. It is nil if the plan is blocked.
	Keys    *v1alpha1.KeysStatus `json:"keys,omitempty"`
	Blocked string               `json:"blocked,omitempty"`
}

// PlanKeys has the controller count the keys, because only it can reach the members. It creates a dry
// run, passes its progress to show, and deletes it again.
func PlanKeys(ctx context.Context, kube client.Client, e *v1alpha1.Etcd, r KeysRequest, show func(line string)) (*KeysPlan, error) {
	p := &KeysPlan{
		Namespace: e.Namespace, Title: "Restore keys of Etcd " + e.Name,
		Order: v1alpha1.EtcdOperationSpec{
			Kind: v1alpha1.OperationRestoreKeys, EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Confirm: e.Name, ClusterID: e.Status.ClusterID,
			Without:     []string{v1alpha1.RestoreKeysMarker},
			RestoreKeys: &v1alpha1.KeysRestore{Prefix: r.Prefix, Overwrite: r.Overwrite, IncludeLeased: r.IncludeLeased},
		},
	}
	if p.Blocked = guard.KeysBlocker(e, e.Status.ClusterID, false); p.Blocked != "" {
		return p, nil
	}
	if err := p.chooseSource(ctx, kube, e, r); err != nil || p.Blocked != "" {
		return p, err
	}
	return p, p.count(ctx, kube, show)
}

func (p *KeysPlan) chooseSource(ctx context.Context, kube client.Reader, e *v1alpha1.Etcd, r KeysRequest) error {
	spec, choice := p.Order.RestoreKeys, EtcdRequest{Backup: r.Backup, Snapshot: r.Snapshot, Target: r.Target}
	switch {
	case r.Target == nil:
		b, s, blocked, err := chooseSnapshot(ctx, kube, e, choice)
		if err != nil {
			return err
		}
		p.Blocked = blocked
		spec.BackupRef.Name, spec.Snapshot = b.Name, v1alpha1.SnapshotName(s.Name)
		p.Source = fmt.Sprintf("snapshot %s of EtcdBackup %s", s.Name, b.Name)
		if s.DataDisputed {
			p.Source += ", whose data may be wrong: the members had different data"
		}
	case r.Target.Revision > 0 && r.Backup == "" && r.Snapshot == "":
		spec.Target, p.Source = r.Target, "the running cluster"
	default:
		var restore EtcdPlan
		b, err := restore.addTarget(ctx, kube, e, choice)
		if p.Blocked = restore.Blocked; err != nil || p.Blocked != "" {
			return err
		}
		spec.BackupRef.Name, spec.Target, p.Source = b.Name, restore.Order.Restore.Target, "EtcdBackup "+b.Name
		if t := spec.Target.Time; t != nil {
			p.Source += " at " + conditions.Time(t.Time)
		}
	}
	if !e.Status.Repair.OverwrittenDispute.IsZero() {
		p.Source += "; one version of the members' data was overwritten, and the version that is left may be wrong"
	}
	return nil
}

func (p *KeysPlan) count(ctx context.Context, kube client.Client, show func(line string)) (err error) {
	op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, GenerateName: p.Order.EtcdRef.Name + "-plan-keys-"}, Spec: *p.Order.DeepCopy()}
	op.Spec.RestoreKeys.DryRun = true
	creating, cancel := context.WithTimeout(context.WithoutCancel(ctx), RequestTimeout) // An interruption must not hide the name.
	defer cancel()
	if err := kube.Create(creating, op); err != nil {
		return errors.New("create the dry run that counts the keys: " + strings.Join(Reasons(err), " "))
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RequestTimeout)
		defer cancel()
		if failed := client.IgnoreNotFound(kube.Delete(ctx, op)); failed != nil {
			show(fmt.Sprintf("Cannot delete the dry run %s, which writes nothing: %s", op.Name, UnwrapURLError(failed)))
		}
	}()
	err = FollowEtcd(ctx, kube, op, func(line string) {
		if !op.Ended() {
			show("Making the plan. " + line)
		}
	})
	switch {
	case op.Status.Phase == v1alpha1.PhasePaused:
		p.Blocked = op.Status.Message
	case ctx.Err() != nil:
		return errors.New("interrupted; nothing was changed")
	case err != nil:
		return err
	case op.Status.Keys == nil:
		return fmt.Errorf("the dry run %s has counted no keys: %s", op.Name, op.Status.Message)
	default:
		p.Keys, p.Order.RestoreKeys.PlannedRevision = op.Status.Keys, op.Status.Keys.PlannedRevision
	}
	return nil
}

// HasWrites reports whether the operation would write a key.
func (p *KeysPlan) HasWrites() bool { return p.Keys != nil && p.Keys.Created+p.Keys.Overwritten > 0 }

// EtcdPlan returns what creating the operation needs.
func (p *KeysPlan) EtcdPlan() *EtcdPlan {
	return &EtcdPlan{Namespace: p.Namespace, Title: p.Title, Order: p.Order, RecoveryPlan: guard.RecoveryPlan{Blocked: p.Blocked}}
}

// WriteText prints the plan as text.
func (p *KeysPlan) WriteText(w io.Writer) error {
	t, spec := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), p.Order.RestoreKeys
	fmt.Fprintf(t, "%s in namespace %s\n\nPrefix:\t%q\n", p.Title, p.Namespace, spec.Prefix)
	section := func(title string, sentences ...string) {
		fmt.Fprintf(t, "\n%s\n", title)
		for _, s := range sentences {
			fmt.Fprintln(t, strings.Join(screen.Wrap("  - "+s, "    ", planWidth), "\n"))
		}
	}
	k := p.Keys
	if k == nil {
		section("Blocked", p.Blocked)
		return t.Flush()
	}
	fmt.Fprintf(t, "Source:\trevision %d, from %s\n\nKeys\n  %d\tmissing, will be created\n", k.Revision, p.Source, k.Created)
	leased := "skipped for a lease; see --include-leased"
	if spec.IncludeLeased {
		leased = "skipped: their lease has ended, or they have a lease now"
	}
	for _, row := range []struct {
		count int64
		text  string
	}{
		{k.Overwritten, "different, will be overwritten"}, {k.Kept, "different, will be kept; see --overwrite"}, {k.Identical, "identical"},
		{k.Changed, "changed just now, will be kept"}, {k.Leased, leased},
	} {
		if row.count > 0 {
			fmt.Fprintf(t, "  %d\t%s\n", row.count, row.text)
		}
	}
	switch {
	case k.KeyCounts == v1alpha1.KeyCounts{}:
		section("Nothing to restore", "The source has no key with this prefix. Check the prefix, and that the source is from before the deletion.")
	case !p.HasWrites():
		section("Nothing to restore", "No key would be written.")
	default:
		steps := []string{
			fmt.Sprintf("%s are written in small transactions, while the members keep serving. Watchers see ordinary writes with new revisions.", format.Bytes(k.Bytes)),
			fmt.Sprintf("A key that is written or deleted after revision %d is left alone. No key is deleted.", k.PlannedRevision),
			"If the keys are Kubernetes objects, use quorate backup export instead. Writing them here bypasses the API server's checks, so two Services could get one address.",
		}
		if k.Overwritten > 0 {
			steps = append(steps, fmt.Sprintf("No safety snapshot is taken. The overwritten values can be restored from revision %d until it is compacted.", k.PlannedRevision))
		}
		section("What happens", steps...)
	}
	return t.Flush()
}
