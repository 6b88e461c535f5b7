package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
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
	if left, soon := s.Memory.Growth.Observe(s.Clock.Now(), m.DatabaseInUse, quota); soon {
		r.Out.Warn(v1alpha1.EventQuotaAhead, fmt.Sprintf("At the current rate, the database will reach its quota of %s in %.0f hours. Delete keys, keep less history, or raise the quota and spec.storage.size.", formatBytes(quota), left.Hours()))
	}
	return nil
}

// describeContents says in a sentence which key prefixes take the most space.
func (r *Reconciler) describeContents(ctx context.Context) string {
	if r.Worker == nil {
		return fmt.Sprintf("The quota is %s.", formatBytes(desired.Quota(r.State)))
	}
	largest, err := r.largestPrefixes(ctx)
	if err != nil {
		r.Out.Log.Info("cannot analyze the database", "why", err.Error())
		return "Quorate could not determine which keys use the space: " + diagnose.CallFailure(err.Error()) + "."
	}
	var parts []string
	for _, u := range largest {
		parts = append(parts, fmt.Sprintf("%s in %d keys under %q", formatBytes(u.Bytes), u.Keys, u.Prefix))
	}
	return fmt.Sprintf("The quota is %s, and the database holds %s.", formatBytes(desired.Quota(r.State)), cmp.Or(strings.Join(parts, ", "), "no keys"))
}

// largestPrefixes takes its own snapshot, because a backup may be missing or older than the keys in question.
func (r *Reconciler) largestPrefixes(ctx context.Context) (_ []snapshot.Usage, err error) {
	ctx, cancel := context.WithTimeout(ctx, analyzeTimeout)
	defer cancel()
	ctx, done := snapshot.WithShare(ctx, snapshot.Etcds, r.State.Etcd.Namespace)
	defer done()
	m := largestMember(r.State)
	o, err := r.Remote.Options(ctx, r.State.View.ClientURLs[m.ID]...)
	if err != nil {
		return nil, err
	}
	stream, err := etcdclient.Snapshot(ctx, o)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	path, erase, err := snapshot.Spill(ctx, "", m.DatabaseSize, func(w io.Writer) error {
		_, err := io.Copy(w, stream)
		return err
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, erase()) }()
	return r.Worker.Largest(ctx, path)
}
