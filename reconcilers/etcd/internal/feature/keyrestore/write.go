package keyrestore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
)

// Limits that keep the writes of clients fast. Each transaction stays well below etcd's default limits.
const (
	batchKeys  = 100
	batchBytes = 256 << 10
	// bytesPerSecond and minPause leave etcd's disk and its watchers time between two transactions.
	bytesPerSecond = 8 << 20
	minPause       = 10 * time.Millisecond
)

// writer compares the keys of the source with the cluster, and writes them through one connection.
type writer struct {
	spec   *v1alpha1.KeysRestore
	status *v1alpha1.KeysStatus
	etcd   *etcdclient.Client
	pager  etcdclient.Pager
	// deletions is nil in a dry run.
	deletions *etcdclient.Deletions
	// reserve fails unless the cluster may get this many more bytes now.
	reserve func(ctx context.Context, bytes int64) error
}

// write handles a batch in order, and counts each key once its verdict is final. It halves a batch that
// exceeds the limits of etcd, which may run with other options than those in the spec.
func (w *writer) write(ctx context.Context, batch []snapshot.Record) error {
	verdicts, err := w.commit(ctx, batch)
	switch half := len(batch) / 2; {
	case errors.Is(err, etcdclient.ErrRequestTooLarge) && half > 0:
		if err := w.write(ctx, batch[:half]); err != nil {
			return err
		}
		return w.write(ctx, batch[half:])
	case errors.Is(err, etcdclient.ErrRequestTooLarge): // A plain put would fit, but it could overwrite a client's write.
		verdicts = []verdict{tooLarge}
	case err != nil:
		return err
	}
	for i, v := range verdicts {
		count(&w.status.KeyCounts, v, batch[i])
	}
	return nil
}

// commit decides again if a client was faster. That client's key is then left alone, so each conflict
// leaves fewer keys to write.
func (w *writer) commit(ctx context.Context, batch []snapshot.Record) ([]verdict, error) {
	for range len(batch) + 1 {
		now, err := w.read(ctx, batch)
		if err != nil {
			return nil, err
		}
		var puts []*mvccpb.KeyValue
		var cost int64
		verdicts := make([]verdict, len(batch))
		for i, r := range batch {
			if verdicts[i] = decide(w.spec, w.status.PlannedRevision, r, now[i]); verdicts[i].writes() {
				puts, cost = append(puts, &mvccpb.KeyValue{Key: r.Key, Value: r.Value, Lease: r.Lease, ModRevision: now[i].modRevision}), cost+costOf(r)
			}
		}
		if len(puts) == 0 || w.spec.DryRun {
			return verdicts, nil
		}
		if err := w.reserve(ctx, cost); err != nil {
			return nil, err
		}
		began := time.Now()
		written, err := w.etcd.PutUnchanged(ctx, puts)
		if err != nil {
			return nil, err
		}
		// A slow cluster gets as much time for its clients as it has spent here. The next call notices a cancellation.
		_ = pause.For(ctx, max(minPause, time.Since(began), time.Duration(cost/2)*time.Second/bytesPerSecond))
		if written {
			return verdicts, nil
		}
	}
	return nil, errors.New("write keys: they keep changing")
}

// read returns what the cluster has of each key in a batch.
func (w *writer) read(ctx context.Context, batch []snapshot.Record) ([]present, error) {
	now := make([]present, len(batch))
	find := func(key []byte) (int, bool) {
		return slices.BinarySearchFunc(batch, key, func(r snapshot.Record, key []byte) int { return bytes.Compare(r.Key, key) })
	}
	end, revision := slices.Concat(batch[len(batch)-1].Key, []byte{0}), int64(0)
	for next := 0; next < len(batch); { // Each page begins at a key of the batch, however many others lie between them.
		page, err := w.pager.Page(ctx, batch[next].Key, end, 0)
		if err != nil {
			return nil, err
		}
		for _, kv := range page.Items {
			if i, found := find(kv.Key); found {
				now[i] = present{modRevision: kv.ModRevision, sameValue: bytes.Equal(kv.Value, batch[i].Value), hasLease: kv.Lease != 0}
			}
		}
		if revision = page.Revision; page.Next == nil {
			break
		}
		after, _ := find(page.Next)
		next = max(next+1, after)
	}
	leases := map[int64]bool{}
	for i, r := range batch {
		if _, asked := leases[r.Lease]; !asked && r.Lease != 0 && w.spec.IncludeLeased {
			lifetime, err := w.etcd.GrantedTTL(ctx, r.Lease)
			if err != nil {
				return nil, err
			}
			leases[r.Lease] = lifetime > 0
		}
		now[i].sourceLeaseExists = leases[r.Lease]
	}
	if w.deletions == nil {
		return now, nil
	}
	if err := w.deletions.Await(ctx, revision); err != nil {
		return nil, err
	}
	for i, r := range batch {
		now[i].deleted = w.deletions.Has(r.Key)
	}
	return now, nil
}

// maxBacklog is how many revisions a plan may be behind, however small the database is. To start the watch for
// deletions, etcd reads everything that was written since the plan, and blocks all writes meanwhile.
const maxBacklog = etcdclient.MaxDeletionsBacklog

// restore connects, reads the source unless an earlier connection has, and handles the remaining keys.
func (j *job) restore(ctx context.Context) error {
	if k := j.keys; k != nil && !j.spec.DryRun && k.Bytes+keyOverhead*(k.Created+k.Overwritten) > etcdclient.MaxBacklogBytes {
		return refusal("The operation was interrupted, and has written too much to continue without stalling etcd's clients. Run quorate restore keys again to restore the rest.")
	}
	options, err := j.Options(ctx, j.etcd)
	if err != nil {
		return err
	}
	etcd, err := etcdclient.New(ctx, options)
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }() // Every write has been answered.
	budget := &budget{job: j, conn: etcd}
	if err := budget.check(ctx); err != nil {
		return err
	}
	j.keys = cmp.Or(j.keys, &v1alpha1.KeysStatus{PlannedRevision: j.spec.PlannedRevision})
	w := &writer{spec: j.spec, status: j.keys, etcd: etcd, pager: etcdclient.Pager{Client: etcd}, reserve: budget.reserve}
	if !j.spec.DryRun { // The watch starts first, because the cluster moves on while a snapshot is downloaded.
		if w.deletions, err = j.watchDeletions(ctx, etcd); err != nil {
			return err
		}
		defer w.deletions.Close()
	}
	if j.selection == nil {
		if err := j.report(ctx, v1alpha1.PhaseRunning, "Quorate is reading the keys."); err != nil {
			return err
		}
		if j.selection, err = j.readSource(ctx, etcd); err != nil {
			return err
		}
	}
	if j.keys.PlannedRevision == 0 {
		if _, j.keys.PlannedRevision, err = etcd.Position(ctx); err != nil {
			return err
		}
	}
	step := "writing the keys"
	if j.spec.DryRun {
		step = "comparing the keys"
	}
	if err := j.report(ctx, v1alpha1.PhaseRunning, "Quorate is "+step+"."); err != nil { // A restarted manager must read the same revision.
		return err
	}
	err = j.selection.eachBatch(ctx, step, handled(j.keys.KeyCounts), func(batch []snapshot.Record) error { return w.write(ctx, batch) })
	if err == nil && j.spec.DryRun && j.keys.Bytes > budget.room {
		return budget.errFull(j.keys.Bytes)
	}
	return err
}

func (j *job) watchDeletions(ctx context.Context, etcd *etcdclient.Client) (*etcdclient.Deletions, error) {
	planned := j.keys.PlannedRevision
	_, now, err := etcd.Position(ctx)
	switch {
	case err != nil:
		return nil, err
	case planned > now:
		return nil, refuse("The plan is not for this cluster: spec.restoreKeys.plannedRevision is %d, and the cluster is at revision %d.", planned, now)
	case now-planned > maxBacklog:
		return nil, refusal(fmt.Sprintf("The cluster has had more than %d writes since the plan was made.", maxBacklog) + planAgain)
	}
	deletions, err := etcd.WatchDeletions(ctx, j.spec.Prefix, planned, now, etcdclient.MaxRequestOf(j.etcd))
	if errors.Is(err, etcdclient.ErrInterrupted) {
		if earlier, _ := j.interrupted.Swap(client.ObjectKeyFromObject(j.op), j.op.UID); earlier == j.op.UID {
			return nil, fmt.Errorf("%w: %w", etcdclient.ErrCatchUp, err)
		}
	}
	return deletions, err
}
