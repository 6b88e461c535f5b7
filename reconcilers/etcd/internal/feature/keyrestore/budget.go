package keyrestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/pause"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/observe"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const (
	// checkInterval is how long a check of the cluster is trusted, because clients fill the database too.
	checkInterval = 5 * time.Second
	// commitDelay is how long etcd takes to include a write in the size that it reports.
	commitDelay = 300 * time.Millisecond
)

// budget allows writes while the cluster is fit for them and has room.
type budget struct {
	job  *job
	conn *etcdclient.Client

	checked time.Time
	// room is what was free at the last check, and spent is at least what has been written since.
	room, spent int64
}

func (b *budget) reserve(ctx context.Context, bytes int64) error {
	if b.spent+bytes > b.room || time.Since(b.checked) > checkInterval {
		if err := pause.For(ctx, commitDelay); err != nil {
			return err
		}
		if err := b.check(ctx); err != nil {
			return err
		}
	}
	if b.spent += bytes; b.spent > b.room {
		return b.errFull(bytes)
	}
	return nil
}

func (b *budget) errFull(needed int64) error {
	return refuse("The database is too close to its quota: the next keys need %s, and only %s can be written without risking the NOSPACE alarm. Raise spec.etcd.quota, or delete other keys.",
		format.Bytes(needed), format.Bytes(b.room))
}

// check measures the room, and fails during a restore of Kubernetes, without a quorum, and with an alarm.
func (b *budget) check(ctx context.Context) error {
	j := b.job
	if j.Interlock != nil {
		if why, err := j.Interlock.Wait(ctx, j.op.Namespace, ""); err != nil {
			return err
		} else if why != "" {
			return errors.New(strings.TrimSuffix(why, "."))
		}
	}
	quota, err := j.quota(ctx)
	if err != nil {
		return err
	}
	view, err := b.conn.View(ctx)
	if err != nil {
		return err
	}
	if view.Frozen {
		return refusal("Writes are stopped for the safety snapshot of a restore. Wait until that restore has ended.")
	}
	for _, alarms := range view.Alarms {
		return refuse("etcd has raised the %s alarm, and accepts no writes. See the Etcd's status.", alarms[0])
	}
	if guard.Largest(view.Members).DatabaseSize == 0 {
		return errors.New("no member has reported the size of its database")
	}
	b.checked, b.room, b.spent = time.Now(), roomOf(view.Members, quota), 0
	return nil
}

// quota fails while the quota of a member is unknown, because its pod has older options.
func (j *job) quota(ctx context.Context) (int64, error) {
	e, err := j.admit(ctx, true)
	if err != nil {
		return 0, err
	}
	s, set := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}, &appsv1.StatefulSet{}
	if err := j.Live.Get(ctx, s.Names.Key(s.Names.StatefulSet()), set); err != nil {
		return 0, fmt.Errorf("get the StatefulSet: %w", err)
	}
	if err := observe.ReadPods(ctx, j.Cache, s); err != nil {
		return 0, err
	}
	if e.Status.Space.Quota == nil || slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool {
		return p.Annotations[render.OptionsAnnotation] != set.Spec.Template.Annotations[render.OptionsAnnotation]
	}) {
		return 0, errors.New("the members' quota is unknown until they have restarted with the current options")
	}
	return e.Status.Space.Quota.Value(), nil
}
