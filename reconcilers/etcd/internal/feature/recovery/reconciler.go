// Package recovery restores a snapshot or recovers the quorum, for an EtcdOperation or for
// spec.etcd.restoreFrom. Package replacing decides what to do. This package gathers the facts for it
// (facts.go), and takes its actions (actions.go). Each of the other files has one part of that work.
package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/apply"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
	"github.com/quorate/quorate/reconcilers/etcd/internal/storecheck"
)

// interruptedStopTimeout bounds a write stop that no reconcile attends to. A few conflicts must not end it.
const interruptedStopTimeout = 90 * time.Second

// Memory is kept from one reconcile to the next.
type Memory struct {
	source.Memory
	// interruptedSince is when the reconciles began to end too early for an operation to go on.
	interruptedSince time.Time
	job              jobMemory
}

// jobMemory belongs to the job with the token. Without it, a manager only waits longer or repeats some work.
type jobMemory struct {
	token        string
	restarts     int
	stalledSince map[replacing.Action]time.Time
	// silentSince has since when each running staging pod has not answered.
	silentSince map[types.UID]time.Time
	// writeStop is the operation's status.writeStop, for the reconciles that cannot read the operation.
	writeStop  *v1alpha1.WriteStop
	safety     safetyMemory
	storeCheck storecheck.Memory
}

// Clients are what all parts of a recovery work with.
type Clients struct {
	State      *state.Observed
	Out        *state.Outcome
	Observe    *observe.Observer
	Remote     *remote.Client
	Apply      *apply.Applier
	Act        *act.Actor
	Live       client.Reader
	Operations *Operations
	// KeepVolumes retains the volumes whose data is needed, and expands the PVCs. RetentionError then
	// returns why a volume could not be retained.
	KeepVolumes    func(context.Context) error
	RetentionError func() error
	// KeepForAWeek lets the volume of an ordinal outlast its PVC.
	KeepForAWeek func(ctx context.Context, ordinal int) error
}

// Reconciler has the recovery steps for one reconcile.
type Reconciler struct {
	Clients
	Memory *Memory
	Source source.Source
	// Enabled is false if the manager cannot read EtcdBackups and EtcdOperations.
	Enabled bool

	// hasDecided is set once the state machine has come to its last decision without an error.
	hasDecided bool
}

// ReplaceCluster continues what an EtcdOperation or spec.etcd.restoreFrom asks for, and ends what is no longer asked
// for. While the cluster is being replaced, no later step runs, because that would start the old members.
func (r *Reconciler) ReplaceCluster(ctx context.Context) error {
	facts := &replacing.Facts{}
	if err := r.run(ctx, facts); err != nil {
		return err
	}
	s := r.State
	isObservationOutdated := facts.Results[replacing.StopMembers].Verdict != replacing.NotRun
	if s.IsReplacingCluster() || isObservationOutdated || startsFromSnapshot(s) && !s.IsPaused() {
		return state.ErrSkipToStatus
	}
	return nil
}

// RefuseOperations takes the place of ReplaceCluster while no operation can go on.
func (r *Reconciler) RefuseOperations(ctx context.Context, why string) error {
	return r.run(ctx, refused(why))
}

func refused(why string) *replacing.Facts {
	return &replacing.Facts{IsInterrupted: true, IsRefused: true, Refusal: "The operation cannot start. " + why}
}

// RecordInterruption follows the steps of every reconcile. It notes whether they have ended before the state
// machine could decide, and reports whether LimitInterruption is due.
func (r *Reconciler) RecordInterruption() (isOverdue bool) {
	s := r.State
	if !r.Enabled || s.DeletedAt() != nil || r.hasDecided {
		r.Memory.interruptedSince = time.Time{}
		return false
	}
	r.Memory.interruptedSince = cmp.Or(r.Memory.interruptedSince, s.Clock.Now())
	stop := r.Memory.job.writeStop
	isPastDeadline := stop != nil && !stop.Deadline.After(s.Clock.Now())
	return isPastDeadline || s.Clock.Since(r.Memory.interruptedSince) >= interruptedStopTimeout
}

// LimitInterruption ends a write stop although the reconciles keep failing. After the progress deadline
// it also pauses the operations.
func (r *Reconciler) LimitInterruption(ctx context.Context) error {
	s, facts := r.State, &replacing.Facts{IsInterrupted: true}
	if s.Clock.Since(r.Memory.interruptedSince) >= s.ProgressDeadline() {
		why := fmt.Sprintf("Quorate has been unable to reconcile the Etcd for %s.", s.ProgressDeadline())
		if last := r.Out.Status.LastOperation; last != nil && last.Description != "" {
			why += " The Etcd reports: " + diagnose.WithPeriod(last.Description)
		}
		facts = refused(why)
	}
	if s.HasFormed() && (s.Set == nil || s.SetReplicas() > 0) {
		r.Observe.RefreshMembers(ctx)
	}
	if err := r.run(ctx, facts); err != nil {
		return err
	}
	return r.Out.WriteStatus(ctx)
}

// run is the only caller of the state machine.
func (r *Reconciler) run(ctx context.Context, facts *replacing.Facts) error {
	j, others, err := r.findJob(ctx)
	facts.Results[replacing.FindJob] = resultOfCall(err)
	var d replacing.Decision
	for {
		j.updateFacts(facts)
		d = replacing.Next(facts)
		if d.IsLast() {
			break
		}
		if facts.Results[d.Action].Verdict != replacing.NotRun { // The state machine's exploration rules this out.
			return fmt.Errorf("action %d of the recovery has had no effect", d.Action)
		}
		facts.Results[d.Action] = j.takeInTime(ctx, d, facts)
		err = cmp.Or(err, facts.Results[d.Action].Err)
	}
	if err != nil || !r.Enabled {
		return err
	}
	r.hasDecided = true
	if left, isLimited := facts.TimeLeft(); isLimited {
		r.Out.AgainWithin(left)
	}
	if j.kind == replacing.NoJob {
		r.Memory.Stop()
	}
	if d.Action == replacing.Wait {
		err = j.reportWait(ctx, d)
	}
	return cmp.Or(err, j.refuseOthers(ctx, others, facts), r.Out.Tolerate(helperPods{j}.deleteUnused(ctx)))
}

// findJob returns the job that status.recovery names, or else the next one, and the other open operations.
// It returns a job of kind NoJob if there is none, and also with an error.
func (r *Reconciler) findJob(ctx context.Context) (j *job, others []*v1alpha1.EtcdOperation, _ error) {
	s, recorded := r.State, r.Out.Status.Recovery
	j = &job{Clients: r.Clients, source: r.Source, memory: &r.Memory.job}
	if !r.Enabled {
		if recorded != nil || startsFromSnapshot(s) {
			return j, nil, errors.New("cannot restore the Etcd: this manager cannot read EtcdBackups and EtcdOperations")
		}
		return j, nil, nil
	}
	others, completed, err := r.Operations.list(ctx, client.ObjectKeyFromObject(s.Etcd), recorded != nil)
	if err != nil {
		return j, nil, err
	}
	// Release 77a6fe7 did not record completed operations, and those up to f23834e8 only together with their specs.
	if lineage := r.Out.Status.Lineage; lineage != nil {
		for _, op := range completed {
			lineage.CompletedOperations = guard.WithCompletedEarlier(lineage.CompletedOperations, guard.Fingerprint(op.Name))
		}
	}
	current := slices.IndexFunc(others, func(op *v1alpha1.EtcdOperation) bool { return recorded == nil || string(op.UID) == recorded.Token })
	switch {
	case startsFromSnapshot(s) && !s.IsPaused() && (recorded == nil || recorded.Operation == ""):
		j.kind, j.source.Request = replacing.RestoreFrom, source.OfRestoreFrom(s.Etcd)
		if recorded != nil && recorded.Token != j.source.Token { // The target was corrected.
			recorded.Token, recorded.Snapshot = j.source.Token, ""
		}
	case current >= 0:
		j.kind, j.operation, j.source.Request = replacing.RecoverQuorum, others[current], source.OfOperation(others[current])
		if j.operation.Spec.Restore != nil {
			j.kind = replacing.Restore
		}
		others = slices.Concat(others[:current], others[current+1:])
	}
	if recorded != nil {
		j.source.Snapshot = cmp.Or(j.source.Snapshot, recorded.Snapshot)
		j.plan = guard.RecoveryPlan{Founder: recorded.Founder, Abandoned: recorded.Abandoned}
	}
	r.Memory.StopOtherBuild(j.source.Token)
	if j.memory.token != j.source.Token {
		*j.memory = jobMemory{token: j.source.Token}
	}
	if j.operation != nil && j.operation.Status.WriteStop != nil {
		j.memory.writeStop = j.operation.Status.WriteStop.DeepCopy()
	}
	return j, others, nil
}

func startsFromSnapshot(s *state.Observed) bool {
	return s.Names.Settings().RestoreFrom != nil && !s.HasFormed()
}
