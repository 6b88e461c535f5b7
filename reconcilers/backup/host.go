package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// frame is a cycle.Frame of any kind of backup.
type frame interface {
	AgainWithin(time.Duration)
	Condition(kind string) *metav1.Condition
	SetCondition(kind string, is bool, reason, message string)
	SetConditionStatus(kind string, is metav1.ConditionStatus, reason, message string)
	RemoveConditions(kinds ...string)
	Record(eventType, reason, text string)
	Warn(reason, text string)
	WriteStatus(context.Context) error
	Result(error) (reconcile.Result, error)
}

// host connects one cycle of the engine to a backup resource. It is an engine.Host.
type host struct {
	reconciler *Reconciler
	state      *backupState
	frame      frame
	log        logr.Logger
	subject    subject
	// backup has the unwritten status, and stored is as it was last read or written.
	backup, stored v1alpha1.Backup
	// store and keys are set by Open.
	store store.Store
	keys  backup.Keys
}

func (r *Reconciler) newHost(b v1alpha1.Backup, state *backupState) *host {
	h := &host{reconciler: r, state: state, backup: b, log: r.Log.WithValues(kindOf(b), client.ObjectKeyFromObject(b).String())}
	o := cycle.Options{Client: r.Client, Events: r.Events, Clock: r.Clock, Log: h.log, Action: "Reconcile", Soonest: engine.Soonest}
	switch b := b.(type) {
	case *v1alpha1.EtcdBackup:
		f := cycle.New(b, o)
		h.frame, h.stored, h.subject = &f, f.Stored, &etcdSubject{reconciler: r, object: b, transition: &state.transition}
	case *v1alpha1.TalosEtcdBackup:
		f := cycle.New(b, o)
		h.frame, h.stored, h.subject = &f, f.Stored, &talosSubject{reconciler: r, object: b}
	case *v1alpha1.ExternalEtcdBackup:
		f := cycle.New(b, o)
		h.frame, h.stored, h.subject = &f, f.Stored, &externalSubject{reconciler: r, object: b, tracker: &state.tracker}
	}
	return h
}

func (h *host) input() engine.Input {
	r, b := h.reconciler, h.backup
	env := engine.Environment{
		Clock: r.Clock, Log: h.log, Inspector: r.Inspector, Scratch: r.Scratch, Version: r.Version,
		Pool: snapshot.Etcds, Budget: budgets[kindOf(b)], Cache: &r.metadata,
	}
	if kindOf(b) == talosKind {
		env.Pool = snapshot.Talos
	}
	return engine.Input{
		Environment: env, Settings: settingsOf(b), Source: h.subject, Host: h, Listener: newListener(r, h.state, b, h.log),
		Status: b.BackupStatus(), Saved: h.stored.BackupStatus(),
	}
}

func settingsOf(b v1alpha1.Backup) engine.Settings {
	at := b.BackupSpec().ObjectStore
	at.CredentialsRef = v1alpha1.LocalRef{} // A recorder takes new credentials while it runs.
	var recipients []string
	if b, ok := b.(v1alpha1.BackupWithIdentity); ok {
		_, recipients = b.Identity()
	}
	return engine.Settings{
		Policy: backup.PolicyOf(b), ID: string(b.GetUID()), Namespace: b.GetNamespace(),
		Generation: b.GetGeneration(), Created: b.GetCreationTimestamp().Time,
		Store: store.Describe(at), Destination: fmt.Sprint(at, recipients),
		Request:         conditions.Request(b, v1alpha1.AnnotationBackupRequested),
		SnapshotCommand: shell.Command("quorate", "backup", "now", b.GetName(), "-n", b.GetNamespace()),
		RestoreCommand:  func(s changes.LastState) string { return restoreCommand(b, s) },
	}
}

// Open implements engine.Host.
func (h *host) Open(ctx context.Context) (err error) {
	h.store, h.keys, err = h.subject.open(ctx)
	return err
}

// Repository implements engine.Host.
func (h *host) Repository() backup.Repository { return backup.OpenFor(h.backup, h.store, h.keys) }

// Announce implements engine.Host.
func (h *host) Announce(ctx context.Context, progress string) error {
	reason, text := h.subject.announcement()
	if progress != "" {
		text += " Quorate is " + progress + "."
	}
	h.frame.SetCondition(v1alpha1.ConditionReconciling, true, reason, text)
	return h.SaveStatus(ctx)
}

// CountAttempt implements engine.Host.
func (h *host) CountAttempt(took time.Duration, err error) {
	h.reconciler.Metrics.took(h.backup, took, err)
}

// Report implements engine.Host.
func (h *host) Report(ctx context.Context, out *engine.Outcome) error {
	r := h.reconciler
	// A restore or another change that has requested a snapshot must not wait for the check.
	if operator, ok := h.subject.(engine.Operator); out.IsFinal && (!ok || operator.Request() == nil) {
		checker := storeChecker{
			frame: h.frame, backup: h.backup, out: out, clock: r.Clock, store: h.store, key: h.keys.Key, last: &h.state.storeCheck,
		}
		if err := checker.check(ctx); err != nil {
			return err
		}
	}
	s := summary{frame: h.frame, backup: h.backup, out: out, clock: r.Clock, scratch: r.Scratch}
	before := slices.Clone(h.backup.BackupStatus().Conditions)
	s.reportMerges()
	s.setReady()
	h.describeRecording()
	s.judgeRecording(h.state.engine.Recorder() != nil)
	s.setProgress()
	s.reportAlterations()
	s.warnOfLowSpace()
	s.reportRetention()
	if out.Catalog != nil {
		h.subject.report(h.frame, out.Catalog)
		r.Metrics.observe(h.backup, out.Catalog, r.Clock.Now())
	}
	r.Metrics.scheduled(h.backup, out.NextScheduled, out.Problem != nil && out.Problem.Reason == v1alpha1.ReasonHibernated)
	r.Metrics.observeConditions(h.backup)
	s.recordReady(meta.FindStatusCondition(before, v1alpha1.ConditionReady))
	s.warnOfAltered(before)
	if err := h.SaveStatus(ctx); err != nil {
		return err
	}
	r.Metrics.lost(h.backup, len(out.Vanished))
	return nil
}

// describeRecording sets status.continuous, the condition Recording and the metric of the lag.
func (h *host) describeRecording() {
	r, status, policy := h.reconciler, h.backup.BackupStatus(), backup.PolicyOf(h.backup)
	if policy.Continuous == nil {
		h.frame.RemoveConditions(v1alpha1.ConditionRecording)
		r.Metrics.recording(h.backup, 0, 0)
	}
	health, ok := h.state.engine.DescribeRecording(status, policy, r.Clock.Now())
	if !ok {
		return
	}
	h.frame.SetCondition(v1alpha1.ConditionRecording, health.Reason == v1alpha1.ReasonRecording, health.Reason, health.Text)
	if engine.IsIdle(health.Reason) {
		r.Metrics.recording(h.backup, 0, 0)
		return
	}
	behindSince := cmp.Or(status.Continuous.RecordedUntil, &h.frame.Condition(v1alpha1.ConditionRecording).LastTransitionTime)
	r.Metrics.recording(h.backup, policy.Interval(), max(0, r.Clock.Since(behindSince.Time)))
}
