package backup

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/snapshot"
)

// listener passes the news of a recording on to Kubernetes. It is an engine.Listener.
type listener struct {
	reconciler *Reconciler
	state      *backupState
	log        logr.Logger
	// backup is as it was last read. It is replaced and never changed.
	backup atomic.Pointer[v1alpha1.Backup]
}

func newListener(r *Reconciler, state *backupState, b v1alpha1.Backup, log logr.Logger) *listener {
	l := &listener{reconciler: r, state: state, log: log}
	l.backup.Store(new(b.DeepCopyObject().(v1alpha1.Backup)))
	return l
}

// RequestCycle implements engine.Listener.
func (l *listener) RequestCycle(within time.Duration) {
	b := *l.backup.Load()
	l.reconciler.backups.wake(kindOf(b), client.ObjectKeyFromObject(b), within)
}

// SecondPartIsReady implements engine.Listener.
func (l *listener) SecondPartIsReady() {
	l.reconciler.backups.wake(safetyController, client.ObjectKeyFromObject(*l.backup.Load()), 0)
}

// CurrentKey implements engine.Listener.
func (l *listener) CurrentKey(ctx context.Context) (*snapshot.Key, error) {
	keys, err := keyring.OfBackup(ctx, l.reconciler.Live, *l.backup.Load())
	return keys.Key, err
}

// ReportGaps sends the event at once. A reconcile's own events are dropped if its status write fails.
// Events with the same reason and action are merged into a series, which keeps only the first text.
func (l *listener) ReportGaps(reason, action string, gaps int, text string) {
	r, b := l.reconciler, *l.backup.Load()
	r.Metrics.of(b).CountGaps(gaps)
	l.log.Info(text, "reason", reason)
	r.Events.Eventf(b, nil, corev1.EventTypeWarning, reason, action, "%s", conditions.Cut(conditions.WithoutRPC(text), conditions.MaxNote))
}

// RecordingChanged writes the recording's part of the status.
func (l *listener) RecordingChanged(ctx context.Context) {
	if err := l.state.writer.write(ctx, l.writeRecording); err != nil && ctx.Err() == nil {
		l.log.Info("cannot report the recording", "why", err.Error())
	}
}

func (l *listener) writeRecording(ctx context.Context) error {
	known := *l.backup.Load()
	live := emptyLike(known)
	if err := l.reconciler.Live.Get(ctx, client.ObjectKeyFromObject(known), live); err != nil {
		l.describe(known) // The metric does not need the API server.
		return client.IgnoreNotFound(err)
	}
	if live.GetUID() != known.GetUID() || live.BackupSpec().Continuous == nil {
		return nil // Its reconcile ends the recording.
	}
	l.backup.Store(&live)
	err := l.describe(live).WriteStatus(ctx)
	if apierrors.IsConflict(err) { // Somebody has just edited the backup. The next round reports again.
		return nil
	}
	return err
}

// describe sets the metric of the lag, and returns the status to write.
func (l *listener) describe(b v1alpha1.Backup) frame {
	h := l.reconciler.newHost(b.DeepCopyObject().(v1alpha1.Backup), l.state)
	h.reporter().DescribeRecording()
	return h.frame
}
