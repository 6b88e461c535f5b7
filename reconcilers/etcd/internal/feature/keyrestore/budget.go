package keyrestore

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/pause"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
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
	b.spent += bytes
	if b.spent > b.room {
		return b.errFull(bytes)
	}
	return nil
}

func (b *budget) errFull(needed int64) error {
	return refuse("The database is too close to its quota: the next keys need %s, "+
		"and only %s can be written without risking the NOSPACE alarm. Raise spec.etcd.quota, or delete other keys.",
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

// quota returns status.space.quota. That is the desired value, so quota fails until every pod has restarted with it.
func (j *job) quota(ctx context.Context) (int64, error) {
	e, err := j.admit(ctx, true)
	if err != nil {
		return 0, err
	}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}
	if err := observe.ReadPods(ctx, j.Cache, s); err != nil {
		return 0, err
	}
	if e.Status.Space.Quota == nil || !desired.RunsWithQuota(s, e.Status.Space.Quota.Value()) {
		return 0, errUnknownQuota
	}
	return e.Status.Space.Quota.Value(), nil
}

var errUnknownQuota = errors.New("the members' quota is unknown until they have restarted with the current options; see the Etcd's status")
