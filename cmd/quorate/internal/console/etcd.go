package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
)

func (s *server) etcd(r *http.Request) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), readTimeout)
	defer cancel()
	e := &v1alpha1.Etcd{}
	notFound := s.kube.Get(ctx, keyOf(r), e)
	if client.IgnoreNotFound(notFound) != nil {
		return nil, notFound
	}
	in := report.Inventory{Installation: s.Installation}
	if err := in.Read(ctx, s.kube, keyOf(r).Namespace, &in.EtcdBackups, &in.EtcdOperations); err != nil {
		return nil, err
	}
	if notFound != nil {
		d := detailsOf(in.SummarizeAbsent(keyOf(r)))
		if len(d.Backups) == 0 || wantsData(r) {
			return nil, notFound
		}
		d.IsAbsent, e.Namespace, e.Name = true, d.Namespace, d.Name
		return s.clusterPage(ctx, d, e), nil
	}
	d := detailsOf(report.SummarizeEtcd(e, &in))
	d.Ledger, d.Facts = e.Status.RemovedMembers, []fact{{"Desired members", fmt.Sprint(ptr.Deref(e.Spec.Replicas, 0))}}
	if space := e.Status.Space; space.Size != nil && space.InUse != nil && space.Quota != nil {
		d.Facts = append(d.Facts, fact{"Database", fmt.Sprintf("%s of %s, %s in use", space.Size, space.Quota, space.InUse)})
	}
	d.CanRecover = d.HasLostQuorum() && (e.Status.RecoveryCommand == "" ||
		guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum}).Blocked == "")
	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionReconciling); c != nil && d.ProblemOf(e, c.Type) == nil {
		d.ActivityDetail = c.Message
	}
	d.Unknown, d.Restores = in.Unknown(), d.operationItems(in.OperationsOf(e))
	return s.clusterPage(ctx, d, e), nil
}

// operationItems returns an Etcd's newest operations. They need no page of their own, because the Kubernetes API
// stays available while they run.
func (d *details) operationItems(newestFirst []*v1alpha1.EtcdOperation) (out []statusItem) {
	for _, op := range newestFirst {
		n := statusItem{
			State: report.Busy.State(operate.EtcdPhase(op)),
			Text:  op.Status.Message, Since: op.CreationTimestamp.Time,
			Action: link{Text: op.Name}}
		if p := d.ProblemOf(op, v1alpha1.ConditionStalled); p != nil {
			n.Text = p.Reference()
		} else if !op.Ended() {
			n.Text = "" // The top of the page has it.
		}
		switch op.Status.Phase {
		case v1alpha1.PhaseCompleted:
			n.Severity = report.Good
		case v1alpha1.PhasePaused:
			n.Severity = report.Warn
		}
		out = append(out, n)
	}
	return out[:min(len(out), report.MaxRecent)]
}

// etcdBackupDialog refuses a snapshot of a hibernated Etcd, which would wait until the Etcd resumes.
func (s *server) etcdBackupDialog(r *http.Request) (*page, error) {
	return change(s, func(b *v1alpha1.EtcdBackup) (*changeDialog, error) {
		q, err := backupDialog(b)
		var e v1alpha1.Etcd
		key := client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.EtcdRef.Name}
		if s.kube.Get(r.Context(), key, &e) == nil && ptr.Deref(e.Spec.Replicas, 0) == 0 {
			c := &q.Choices[0].change
			*c = c.Refused("The Etcd is hibernated, so no member can provide a snapshot. Scale the Etcd first.")
		}
		return q, err
	})(r)
}

// etcdOperationDialog shows the plan of an EtcdOperation and creates the operation. It restores the snapshot
// that the path names or the target that the query has, or recovers the quorum if the path names no backup.
func (s *server) etcdOperationDialog(r *http.Request) (*page, error) {
	target, err := targetOf(r)
	if err != nil {
		return targetPage[v1alpha1.EtcdBackup](s, err)(r)
	}
	request := operate.EtcdRequest{Backup: r.PathValue("backup"), Snapshot: r.PathValue("snapshot"), Target: target}
	if request.RecoverQuorum = request.Backup == ""; !request.RecoverQuorum && request.Snapshot == "" && target == nil {
		if r.Method == http.MethodPost {
			err = errNoTarget
		}
		return targetPage[v1alpha1.EtcdBackup](s, err)(r)
	}
	return change(s, func(e *v1alpha1.Etcd) (*changeDialog, error) {
		plan, err := operate.PlanEtcd(r.Context(), s.kube, e, request)
		if err != nil {
			return nil, err
		}
		_, create := plan.Operation(now())
		q := confirmDialog(plan.Title, create)
		q.Confirm, q.noun, q.Plan = e.Name, "Etcd", plan
		if !request.RecoverQuorum { // The effect quotes how far the recording is, which moves on while the user reads.
			subject, _ := json.Marshal([]any{plan.Order, plan.Steps, plan.Abandoned})
			q.subject = string(subject)
		}
		chosen := plan.Order // A blocked plan has no snapshot.
		if !request.RecoverQuorum {
			chosen.Restore = &v1alpha1.SnapshotChoice{
				BackupRef: v1alpha1.LocalRef{Name: request.Backup}, Snapshot: v1alpha1.SnapshotName(request.Snapshot), Target: target,
			}
		}
		q.Command = guard.RestoreCommand{Namespace: e.Namespace, Spec: chosen}.Plan()
		for _, d := range plan.Members {
			q.Volumes = append(q.Volumes, fact{d.Name, operate.DiskText(d)})
		}
		return q, nil
	})(r)
}
