package etcd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Progress is how far a cluster has come, according to a member that has a quorum.
type Progress struct {
	ProbeResult
	Version string
	// Quota is in bytes. etcd 3.5 does not report it, and is assumed to be half full.
	Quota int64
	// IsCorrupt is set while the cluster has the CORRUPT alarm.
	IsCorrupt bool
	// IsProxy is set if the endpoint is known to forward the requests. Members may be empty then.
	IsProxy bool
	Term    uint64
	// MinOffset and MaxOffset bound the Raft index minus the revision, which etcd does not report atomically. Each
	// revision takes a log entry, so the offset never falls, unless a restore or a new cluster begins a new log.
	MinOffset, MaxOffset int64
}

// ReadProgress asks the member at the one endpoint of o. It fails without a quorum.
func ReadProgress(ctx context.Context, o Options) (Progress, error) {
	c, err := New(ctx, o)
	if err != nil {
		return Progress{}, err
	}
	defer func() { _ = c.Close() }() // Nothing is written through it.
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	list, err := c.listMembers(ctx)
	if err != nil {
		return Progress{}, fmt.Errorf("list the members: %w", c.explain(err))
	}
	// Only a member that has answered a linearizable request is known to be up to date.
	header := list.GetHeader()
	isProxy := header.GetMemberId() == 0
	if isProxy { // etcd grpc-proxy answers by itself, and lists only proxies.
		list.Members = nil
		if header, err = c.readHeader(ctx); err != nil {
			return Progress{}, err
		}
	}
	first, second, isBalanced, err := c.twoStatusesOf(ctx, header.GetMemberId())
	if err != nil {
		return Progress{}, err
	}
	if len(list.Members) > maxMembers {
		return Progress{}, ErrTooManyMembers
	}
	return Progress{
		ProbeResult: resultOf(second, list.Members), Version: second.Version, Term: second.RaftTerm, Quota: cmp.Or(second.DbSizeQuota, 2*second.DbSize),
		IsCorrupt: slices.ContainsFunc(second.Errors, func(alarm string) bool { return strings.Contains(alarm, etcdserverpb.AlarmType_CORRUPT.String()) }),
		IsProxy:   isProxy || isBalanced,
		MinOffset: int64(first.RaftAppliedIndex) - second.Header.Revision,
		MaxOffset: int64(max(second.RaftIndex, second.RaftAppliedIndex)) - first.Header.Revision,
	}, nil
}
