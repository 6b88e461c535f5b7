package etcd

import (
	"cmp"
	"context"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// database adds sizes, alarms, hashes and the maintenance calls to a life's etcd.
type database struct {
	l *life
	// size is the file size by member ID, and inUse what all members use of it.
	size  map[uint64]int64
	inUse int64
	// staleInUse is what a member reports instead of inUse until RefreshSize, by name.
	staleInUse map[string]int64
	// refreshes counts the calls of RefreshSize.
	refreshes int
	// alarms has the alarm of each member that has raised one.
	alarms map[uint64]etcdserverpb.AlarmType
	// compacted is the revision of the last compaction, and hashed lists the revisions that were hashed.
	compacted int64
	hashed    []int64
	// hashes replaces the hash of some members, by name.
	hashes map[string]uint32
	// hash replaces the answers to Hash, and isEmpty is set if no key exists.
	hash    func(member string, revision int64) (hash uint32, compacted int64, _ error)
	isEmpty bool
	// pods has the pod in which each member was last seen, and online counts the calls of Defragment.
	pods   map[uint64]types.UID
	online int
	// ignoresOptions is set for an etcd that does not defragment at its start.
	ignoresOptions bool
	frozen         bool
	freezeErr      error
	// viewRevision is the revision in the member list.
	viewRevision int64
	// viewVersion replaces the members' version in that list.
	viewVersion string
	// hasAuth is whether etcd has authentication enabled.
	hasAuth bool
}

// currentRevision is the revision of all members.
const currentRevision = 1000

func (l *life) withDatabase() *database {
	d := &database{l: l, size: map[uint64]int64{}, inUse: 1 << 20, alarms: map[uint64]etcdserverpb.AlarmType{}, hashes: map[string]uint32{}, pods: map[uint64]types.UID{}}
	l.bindVolumes()
	l.etcd().Status.Repair.IndependentMembers = nil // No comparison has confirmed this data.
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		conn, err := l.dial(ctx, o)
		return databaseConn{Cluster: conn, d: d, member: strings.TrimPrefix(o.Endpoints[0], "http://")}, err
	}
	return d
}

func (d *database) resize(size, inUse int64) {
	for _, m := range d.l.seats {
		d.size[m.ID] = size
	}
	d.inUse = inUse
}

// start defragments a member in a new pod, if its configuration says so.
func (d *database) start(m guard.Member) {
	pod := d.l.pod(d.l.ordinal(m.Name))
	if pod == nil || d.pods[m.ID] == pod.UID {
		return
	}
	d.pods[m.ID] = pod.UID
	if mib, set := d.l.config().Etcd["bootstrap-defrag-threshold-megabytes"].(float64); set && !d.ignoresOptions && d.size[m.ID]-d.inUse >= int64(mib)<<20 {
		delete(d.size, m.ID)
	}
}

type databaseConn struct {
	Cluster
	d      *database
	member string
}

func (c databaseConn) View(ctx context.Context) (*etcdclient.View, error) {
	v, err := c.Cluster.View(ctx)
	if err != nil {
		return nil, err
	}
	c.d.l.answering.Lock()
	defer c.d.l.answering.Unlock()
	v.Alarms, v.Frozen, v.Revision = map[uint64][]string{}, c.d.frozen, max(v.Revision, c.d.viewRevision)
	for id, alarm := range c.d.alarms {
		v.Alarms[id] = []string{alarm.String()}
	}
	for i, m := range v.Members {
		if m.Healthy {
			c.d.start(m)
			v.Members[i].Version = cmp.Or(c.d.viewVersion, m.Version)
			v.Members[i].DatabaseSize, v.Members[i].DatabaseInUse = max(c.d.size[m.ID], c.d.inUse), cmp.Or(c.d.staleInUse[m.Name], c.d.inUse)
		}
		v.Members[i].Healthy = m.Healthy && c.d.alarms[m.ID] != etcdserverpb.AlarmType_CORRUPT
	}
	return v, nil
}

func (c databaseConn) CompactedRevision(context.Context) (int64, error) { return c.d.compacted, nil }

func (c databaseConn) Hash(_ context.Context, revision int64) (hash uint32, compacted int64, _ error) {
	c.d.hashed = append(c.d.hashed, revision)
	if c.d.hash != nil {
		return c.d.hash(c.member, revision)
	}
	if c.d.l.diskOf(c.d.l.ordinal(c.member)).wrong {
		return 1, 0, nil
	}
	return c.d.hashes[c.member], 0, nil
}

func (c databaseConn) HasKeys(context.Context, int64) (bool, error) { return !c.d.isEmpty, nil }

func (c databaseConn) RefreshSize(context.Context) error {
	c.d.l.answering.Lock()
	defer c.d.l.answering.Unlock()
	delete(c.d.staleInUse, c.member)
	c.d.refreshes++
	return nil
}

func (c databaseConn) Defragment(context.Context) error {
	c.d.online++
	delete(c.d.size, c.d.l.seat(c.d.l.ordinal(c.member)).ID)
	return nil
}

func (c databaseConn) Disarm(_ context.Context, member uint64, alarm etcdserverpb.AlarmType) error {
	if c.d.alarms[member] == alarm {
		delete(c.d.alarms, member)
	}
	return nil
}

func (c databaseConn) AuthStatus(context.Context) (bool, uint64, error) { return c.d.hasAuth, 1, nil }

func (c databaseConn) Freeze(context.Context) error {
	c.d.frozen = c.d.freezeErr == nil
	return c.d.freezeErr
}

func (c databaseConn) Thaw(context.Context) error { c.d.frozen = false; return nil }
