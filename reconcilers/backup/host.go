package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/backup/health"
	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/timeline"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// frame is a cycle.Frame of any kind of backup.
type frame interface {
	health.Conditions
	AgainWithin(time.Duration)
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
		Policy: backup.PolicyOf(b), Names: setting.Spec, ID: string(b.GetUID()), Namespace: b.GetNamespace(), Writer: b.GetName(),
		Generation: b.GetGeneration(), Created: b.GetCreationTimestamp().Time,
		Store: store.Describe(at), Destination: fmt.Sprint(at, recipients),
		Request:         conditions.Request(b, v1alpha1.AnnotationBackupRequested),
		SnapshotCommand: commandFor(b, "now"),
		RestoreCommand:  func(s timeline.State) string { return restoreCommand(b, s) },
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
	h.reconciler.Metrics.of(h.backup).CountAttempt(took, err)
}

// Report implements engine.Host.
func (h *host) Report(ctx context.Context, out *engine.Outcome) error {
	r := h.reconciler
	// A restore or another change that has requested a snapshot must not wait for the check.
	if out.IsFinal && h.subject.Request() == nil {
		checker := storeChecker{
			frame: h.frame, backup: h.backup, out: out, clock: r.Clock, store: h.store, key: h.keys.Key, last: &h.state.storeCheck,
		}
		if err := checker.check(ctx); err != nil {
			return err
		}
	}
	h.reporter().ReportCycle(out, func(catalog *backup.Catalog) { h.subject.report(h.frame, catalog) })
	if err := h.SaveStatus(ctx); err != nil {
		return err
	}
	r.Metrics.of(h.backup).CountVanished(len(out.Vanished))
	return nil
}

func (h *host) reporter() health.Reporter {
	r, b := h.reconciler, h.backup
	return health.Reporter{
		Conditions: h.frame, Status: b.BackupStatus(), Engine: &h.state.engine, Metrics: r.Metrics.of(b), Clock: r.Clock,
		Kind: kindOf(b), Names: setting.Spec, Policy: backup.PolicyOf(b), Created: b.GetCreationTimestamp().Time, Scratch: r.Scratch,
	}
}

// commandFor returns a subcommand of quorate backup. It names the kind, because backups of two kinds may have one name.
func commandFor(b v1alpha1.Backup, subcommand string) string {
	return shell.Command("quorate", "backup", subcommand, kindOf(b)+"/"+b.GetName(), "-n", b.GetNamespace())
}
