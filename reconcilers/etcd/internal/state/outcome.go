package state

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/metrics"
)

// How soon an Etcd is reconciled again.
const (
	// RequeueImmediate is for a step that is done, when the next one is due.
	RequeueImmediate = 50 * time.Millisecond
	// RequeueWaiting is for waiting on etcd or on Kubernetes.
	RequeueWaiting = 2 * time.Second
	// RequeueBlocked is for a refusal.
	RequeueBlocked = 5 * time.Second
	// ResyncPeriod is the longest wait, because etcd's health cannot be watched.
	ResyncPeriod = 30 * time.Second
)

var (
	// ErrSkipToStatus is returned by a step after which only the status may be written.
	ErrSkipToStatus = errors.New("only the status is left to write")
	// ErrForeign means that an object with one of the Etcd's names belongs to somebody else.
	ErrForeign = errors.New("the object exists and is not controlled by this Etcd; rename the Etcd or delete the object")
)

// Outcome collects what the steps of one reconcile report. The Frame has conditions, events, the
// requeue time, and WriteStatus.
type Outcome struct {
	cycle.Frame[*v1alpha1.Etcd]
	// Status is the Etcd's status. Steps change it in memory.
	Status  *v1alpha1.EtcdStatus
	Log     logr.Logger
	Metrics *metrics.Metrics

	// Failures become status.lastErrors. The first one is the message of the Ready condition.
	Failures []v1alpha1.Problem
	// Activity is the work in progress, for status.lastOperation. SetActivity and Await set it.
	Activity Activity
	// Rolling is set while pods still have to be restarted. The Etcd is not Ready meanwhile.
	Rolling bool
	// Wait is what postponed work is waiting for. It becomes the Reconciling or Stalled condition.
	Wait Wait
	// ExpansionErrors has the API server's refusal for each PVC that could not be expanded, by name.
	ExpansionErrors map[string]error

	// ChangesHeld skips every later step that the list of steps does not exempt, and keeps the size and the
	// etcd release as they are. A pending snapshot, an EtcdOperation or a deleted volume sets it.
	ChangesHeld bool
	// ReleaseHeld makes desired.Params keep the etcd release, because the cluster is not ready for another one.
	ReleaseHeld bool
	// RestartBlocked is set by package act if a step waits because a pod's successor cannot start.
	RestartBlocked bool
	// SecretMissing keeps the rolling update from restarting a pod that serves, because it would not start again.
	SecretMissing bool
}

// Activity says whether any step has unfinished work. The problem is only for people, and decides nothing.
type Activity struct {
	InProgress bool
	v1alpha1.Problem
}

// Wait has the reason and the problem of a condition. Nothing waits if it has no reason.
type Wait struct {
	Reason string
	v1alpha1.Problem
}

// FailWith records a failure once.
func (o *Outcome) FailWith(code v1alpha1.ErrorCode, p v1alpha1.Problem) {
	p.Code = code
	p = conditions.WithMessage(p)
	if !slices.ContainsFunc(o.Failures, func(f v1alpha1.Problem) bool { return reflect.DeepEqual(f, p) }) {
		o.Failures = append(o.Failures, p)
	}
}

// Fail is FailWith for a message that has no parts.
func (o *Outcome) Fail(code v1alpha1.ErrorCode, text string) {
	o.FailWith(code, conditions.Plain(text))
}

// FailAndRetry records a failure, and requeues within the given time.
func (o *Outcome) FailAndRetry(within time.Duration, code v1alpha1.ErrorCode, text string) {
	o.Fail(code, text)
	o.AgainWithin(within)
}

// FailFirst records the failure that the others follow from.
func (o *Outcome) FailFirst(code v1alpha1.ErrorCode, p v1alpha1.Problem) {
	p.Code = code
	o.Failures = slices.Insert(o.Failures, 0, conditions.WithMessage(p))
}

// DropFailures forgets the failures with these codes, because a later step knows their cause.
func (o *Outcome) DropFailures(codes ...v1alpha1.ErrorCode) {
	o.Failures = slices.DeleteFunc(o.Failures, func(f v1alpha1.Problem) bool { return slices.Contains(codes, f.Code) })
}

// Tolerate turns an error about one object into a failure, which is reported and retried without
// stopping later steps. It returns a conflict unchanged, because the observed state is then out of date.
func (o *Outcome) Tolerate(err error) error {
	switch {
	case err == nil, apierrors.IsConflict(err):
		return err
	case errors.Is(err, ErrForeign):
		o.Fail(v1alpha1.ErrForeignResource, conditions.OneLine(err))
	default:
		o.Fail(v1alpha1.ErrSyncResource, conditions.OneLine(err))
	}
	o.AgainWithin(RequeueBlocked)
	return nil
}

// IsCausedByUnwrittenSecret reports whether an error is only about a Secret that Quorate could not write, which is reported already.
func (o *Outcome) IsCausedByUnwrittenSecret(err error) bool {
	missing, isStatus := errors.AsType[*apierrors.StatusError](err)
	return o.SecretMissing && isStatus && apierrors.IsNotFound(err) && missing.ErrStatus.Details != nil &&
		strings.HasPrefix(missing.ErrStatus.Details.Name, o.Stored.Name+"-quorate-")
}

// ReportActivity records that a step has unfinished work.
func (o *Outcome) ReportActivity(p v1alpha1.Problem) {
	p.ID = cmp.Or(p.ID, v1alpha1.ReasonInProgress)
	o.Activity = Activity{true, conditions.WithMessage(p)}
}

// SetActivity is ReportActivity for a message that has no parts.
func (o *Outcome) SetActivity(text string) { o.ReportActivity(conditions.Plain(text)) }

// Await sets the Activity, and requeues soon.
func (o *Outcome) Await(text string) {
	o.SetActivity(text)
	o.AgainWithin(RequeueWaiting)
}

// SetRolling sets the Activity, and keeps the Etcd from being Ready.
func (o *Outcome) SetRolling(text string) {
	o.Rolling = true
	o.SetActivity(text)
}

// AwaitRolling is SetRolling, and requeues soon.
func (o *Outcome) AwaitRolling(text string) {
	o.Rolling = true
	o.Await(text)
}

// SetWait says what postponed work waits for. That is also the Activity.
func (o *Outcome) SetWait(reason string, p v1alpha1.Problem) {
	p.ID = reason
	o.ReportActivity(p)
	o.Wait = Wait{reason, o.Activity.Problem}
}

// HoldChanges sets ChangesHeld, says why, and requeues soon.
func (o *Outcome) HoldChanges(reason string, p v1alpha1.Problem) {
	o.ChangesHeld = true
	o.SetWait(reason, p)
	o.AgainWithin(RequeueWaiting)
}

// RecordPeerTLS stores status.peerTLS if it has changed, before any pod is rendered with that protocol.
func (o *Outcome) RecordPeerTLS(ctx context.Context, wanted v1alpha1.PeerTLSState) error {
	if o.Status.PeerTLS == wanted {
		return nil
	}
	o.Status.PeerTLS = wanted
	return o.WriteStatus(ctx)
}

// maxReplaced is the most that status.lineage.replaced can hold.
const maxReplaced = 16

// ReplaceCluster makes another cluster the Etcd's own, and drops what the status says about the previous members.
func (o *Outcome) ReplaceCluster(id v1alpha1.HexID) {
	status, lineage := o.Status, ptr.Deref(o.Status.Lineage, v1alpha1.Lineage{})
	if status.ClusterID != "" {
		lineage.Replaced = append(lineage.Replaced[max(0, len(lineage.Replaced)+1-maxReplaced):], status.ClusterID)
	}
	status.ClusterID, status.Lineage, status.Members, status.RemovedMembers = id, &lineage, nil, nil
	// The new cluster has no members of others, so a migration ends here.
	if len(status.SourceEndpoints) > 0 {
		o.SetCondition(v1alpha1.ConditionBootstrappedWithExistingCluster, true, v1alpha1.ReasonJoined,
			"A restore or a quorum recovery has ended the migration, so spec.etcd.bootstrapWithExistingCluster has no effect.")
	}
	status.ForeignMembers, status.BootstrapWithExistingClusterMembers, status.SourceEndpoints = nil, nil, nil
	o.RemoveConditions(v1alpha1.ConditionClusterShared)
	status.Repair = v1alpha1.RepairStatus{
		KeptVolumes: status.Repair.KeptVolumes, LastMismatch: status.Repair.LastMismatch,
		OverwrittenDispute: status.Repair.OverwrittenDispute, FirstOverwrittenDispute: status.Repair.FirstOverwrittenDispute,
	}
}
