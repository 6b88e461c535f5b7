package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/progress"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// RecordSpace records the database's size and quota, and warns a day before the size reaches the quota.
func (r *Reconciler) RecordSpace(context.Context) error {
	s, space, quota := r.State, &r.Out.Status.Space, desired.Quota(r.State)
	space.Quota, space.Volume = resource.NewQuantity(quota, resource.BinarySI), s.SmallestVolume()
	if s.View == nil || largestMember(s).DatabaseSize == 0 {
		return nil
	}
	m := largestMember(s)
	space.Size, space.InUse = etcdclient.RoundSize(m.DatabaseSize, space.Size), etcdclient.RoundSize(m.DatabaseInUse, space.InUse)
	if guard.Crowded(m.DatabaseSize, quota) {
		r.Out.AgainWithin(state.RequeueBlocked) // Alarms cannot be watched.
	}
	r.Out.Metrics.ObserveSpace(s.Etcd, m, quota, len(s.View.Alarms))
	if left, soon := r.Memory.growth.Observe(s.Clock.Now(), m.DatabaseInUse, quota); soon {
		r.Out.Warn(v1alpha1.EventQuotaAhead, fmt.Sprintf("At the current rate, the database will reach its quota of %s in %.0f hours. "+
			"Delete keys, keep less history, or raise the quota and spec.storage.size.", format.Bytes(quota), left.Hours()))
	}
	return nil
}

const (
	// quickAnalysis is how long a reconcile waits for an analysis that it has started.
	quickAnalysis = 10 * time.Second
	// analyzeTimeout bounds the time without progress.
	analyzeTimeout = 10 * time.Minute
)

// startAnalysis finds out which key prefixes take the most space, and delivers a sentence. That may
// outlast the reconcile, so the goroutine uses nothing of its state.
func (r *Reconciler) startAnalysis(ctx context.Context) <-chan string {
	s, worker, result := r.State, r.Worker, make(chan string, 1)
	quota, namespace, m, log := format.Bytes(desired.Quota(s)), s.Etcd.Namespace, largestMember(s), r.Out.Log
	if !desired.RunsWithQuota(s, desired.Quota(s)) {
		quota += " once the members have restarted"
	}
	if worker == nil {
		result <- fmt.Sprintf("The quota is %s.", quota)
		return result
	}
	o, err := r.Remote.Options(ctx, s.View.ClientURLs[m.ID]...)
	o.Locate = nil
	go func() {
		ctx, done := snapshot.WithShare(context.WithoutCancel(ctx), snapshot.Etcds, namespace)
		defer done()
		var largest []snapshot.Usage
		if err == nil {
			largest, err = largestPrefixes(ctx, worker, o, m.DatabaseSize)
		}
		if err != nil {
			log.Info("cannot analyze the database", "why", err.Error())
			result <- "Quorate could not determine which keys use the space: " + diagnose.CallFailure(err.Error()) + "."
			return
		}
		var parts []string
		for _, u := range largest {
			parts = append(parts, fmt.Sprintf("%s in %d keys under %q", format.Bytes(u.Bytes), u.Keys, u.Prefix))
		}
		result <- fmt.Sprintf("The quota is %s, and the database holds %s.", quota, cmp.Or(strings.Join(parts, ", "), "no keys"))
	}()
	return result
}

// collectAnalysis records the result of the analysis, if it arrives in time.
func (r *Reconciler) collectAnalysis(ctx context.Context, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, max(within, time.Millisecond))
	defer cancel()
	memory := r.Memory
	select {
	case memory.Contents = <-memory.analysis:
		memory.analysis = nil
	case <-ctx.Done():
		memory.Contents = cmp.Or(memory.Contents, "Quorate is finding out which keys use the space.")
	}
}

// largestPrefixes takes its own snapshot, because a backup may be missing or older than the keys in question.
func largestPrefixes(ctx context.Context, worker *snapshot.Worker, o etcdclient.Options, size int64) (_ []snapshot.Usage, err error) {
	ctx, cancel := progress.WithTimeout(ctx, analyzeTimeout)
	defer cancel()
	path, erase, err := snapshot.Spill(ctx, "", size, func(w io.Writer) error {
		stream, err := etcdclient.Snapshot(ctx, o)
		if err != nil {
			return err
		}
		defer stream.Close()
		_, err = io.Copy(w, progress.Reader(ctx, "reading the database", size, stream))
		return err
	})
	if err != nil {
		return nil, progress.Explain(ctx, err)
	}
	defer func() { err = errors.Join(err, erase()) }()
	return worker.Largest(ctx, path)
}
