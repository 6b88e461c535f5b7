package etcd

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// database adds sizes, alarms, hashes and the maintenance calls to a life's etcd.
type database struct {
	l *life
	// size is the file size by member ID, and inUse what all members use of it.
	size  map[uint64]int64
	inUse int64
	// alarms has the alarm of each member that has raised one.
	alarms map[uint64]etcdserverpb.AlarmType
	// compacted is the revision of the last compaction, and hashed lists the revisions that were hashed.
	compacted int64
	hashed    []int64
	// hashes replaces the hash of some members, by name.
	hashes map[string]uint32
}

// currentRevision is the revision of all members.
const currentRevision = 1000

func (l *life) withDatabase() *database {
	d := &database{l: l, size: map[uint64]int64{}, inUse: 1 << 20, alarms: map[uint64]etcdserverpb.AlarmType{}, hashes: map[string]uint32{}}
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
	v.Alarms = map[uint64][]string{}
	for id, alarm := range c.d.alarms {
		v.Alarms[id] = []string{alarm.String()}
	}
	for i, m := range v.Members {
		if m.Healthy {
			v.Members[i].DatabaseSize, v.Members[i].DatabaseInUse = max(c.d.size[m.ID], c.d.inUse), c.d.inUse
		}
		v.Members[i].Healthy = m.Healthy && c.d.alarms[m.ID] != etcdserverpb.AlarmType_CORRUPT
	}
	return v, nil
}

func (databaseConn) Revision(context.Context) (int64, error) { return currentRevision, nil }

func (c databaseConn) CompactedRevision(context.Context) (int64, error) { return c.d.compacted, nil }

func (c databaseConn) Hash(_ context.Context, revision int64) (hash uint32, compacted int64, _ error) {
	c.d.hashed = append(c.d.hashed, revision)
	if c.d.l.diskOf(c.d.l.ordinal(c.member)).wrong {
		return 1, 0, nil
	}
	return c.d.hashes[c.member], 0, nil
}

func (c databaseConn) Defragment(context.Context) error {
	delete(c.d.size, c.d.l.seat(c.d.l.ordinal(c.member)).ID)
	return nil
}

func (c databaseConn) Disarm(_ context.Context, member uint64, alarm etcdserverpb.AlarmType) error {
	if c.d.alarms[member] == alarm {
		delete(c.d.alarms, member)
	}
	return nil
}

func (databaseConn) Compact(context.Context) (int64, error)  { return 0, nil }
func (databaseConn) Downgrade(context.Context, string) error { return errors.ErrUnsupported }
func (databaseConn) EndDowngrade(context.Context) error      { return nil }
func (databaseConn) PadLog(context.Context, int) error       { return nil }
