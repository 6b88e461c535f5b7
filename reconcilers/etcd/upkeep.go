package etcd

import (
	"context"
	"errors"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// maintainer is what a Cluster can do beyond changes of its membership. With one that cannot, the
// Etcd is neither compacted, defragmented nor downgraded.
type maintainer interface {
	Compact(context.Context) (revision int64, err error)
	Defragment(context.Context) error
	Disarm(ctx context.Context, member uint64) error
	Downgrade(ctx context.Context, to string) error
	EndDowngrade(context.Context) error
	PadLog(ctx context.Context, entries int) error
}

var _ maintainer = (*etcdclient.Client)(nil)

// maintain makes a call at one member.
func (c *etcdCycle) maintain(ctx context.Context, at guard.Member, do func(maintainer) error) error {
	return c.at(ctx, c.view.ClientURLs[at.ID], func(cluster Cluster) error {
		if m, ok := cluster.(maintainer); ok {
			return do(m)
		}
		return errors.ErrUnsupported
	})
}

// leader returns the leader, or a healthy member while none says that it leads.
func (c *etcdCycle) leader() (out guard.Member) {
	for _, m := range c.view.Members {
		if m.Leader || m.Healthy && !m.Learner && !out.Leader {
			out = m
		}
	}
	return out
}

// upkeep is what the reconciler remembers of an Etcd between cycles. It only spaces work out, so a
// new manager does without it.
type upkeep struct {
	growth guard.Growth
	// padded, compacted, failed and summed are when each happened last.
	padded, compacted, failed, summed time.Time
	// failure is what went wrong at failed, and contents what filled the database at summed.
	failure, contents string
}

func (c *etcdCycle) upkeep() *upkeep {
	u, _ := c.upkeeps.LoadOrStore(client.ObjectKeyFromObject(c.etcd), &upkeep{})
	return u.(*upkeep)
}
