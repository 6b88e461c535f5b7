package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/dial"
)

// View is a cluster at one moment.
type View struct {
	ClusterID uint64
	Members   []guard.Member
	// ClientURLs has the URL at which each member has answered, by its ID.
	ClientURLs map[uint64][]string
	// Alarms are the names of the alarms that etcd attributes to each member.
	Alarms map[uint64][]string
	// Frozen is set between Freeze and Thaw. That alarm is not among Alarms.
	Frozen bool
	// Complaints say why a started member is not healthy, by its ID.
	Complaints map[uint64]string
	// Unasked is set if members count as ill whose names alone could not be looked up.
	Unasked bool
	// Unlocated names the members that count as unhealthy because Options.Locate has no URL for them.
	Unlocated []string
	// ClusterVersion is etcd's own, such as 3.6.0, as the leader has it; empty if it did
	// not say, was not asked, or has not decided.
	ClusterVersion string
	// VersionUndecided is set if the leader has answered that the cluster has no version of its own yet.
	VersionUndecided bool
	// Revision is the highest revision that a member has reported.
	Revision int64
}

// UnknownAddress is the complaint about a member in View.Unlocated.
const UnknownAddress = "its address is unknown"

// statusTimeout bounds the question to one member: a healthy one answers at once.
const statusTimeout = 3 * time.Second

// View reads the linearizable member list, the alarms, and each member's own
// status. It fails without a quorum, and with ErrOtherCluster.
func (c *Client) View(ctx context.Context) (*View, error) {
	ctx, cancel := context.WithTimeout(ctx, c.options.CallTimeout)
	defer cancel()
	list, err := c.listMembers(ctx, waiting)
	if err != nil {
		return nil, fmt.Errorf("list the members of etcd at %v: %w", c.options.Endpoints, c.explain(err))
	}
	if want, got := c.options.ClusterID, list.Header.ClusterId; want != 0 && want != got {
		return nil, fmt.Errorf("list the members of etcd at %v: %w: ID %x, expected %x", c.options.Endpoints, ErrOtherCluster, got, want)
	}
	if len(list.Members) > maxMembers {
		return nil, fmt.Errorf("list the members of etcd at %v: %w", c.options.Endpoints, ErrTooManyMembers)
	}
	alarms, err := c.etcd.AlarmList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the alarms of etcd: %w", err)
	}
	v := &View{ClusterID: list.Header.ClusterId, ClientURLs: map[uint64][]string{}, Alarms: map[uint64][]string{}, Complaints: map[uint64]string{}}
	for _, a := range alarms.Alarms {
		if a.MemberID == freezeID {
			v.Frozen = true
		} else {
			v.Alarms[a.MemberID] = append(v.Alarms[a.MemberID], a.Alarm.String())
		}
	}
	v.Members = c.examine(ctx, v, list.Members)
	return v, nil
}

// examine asks all members at once.
func (c *Client) examine(ctx context.Context, v *View, listed []*etcdserverpb.Member) []guard.Member {
	members := make([]guard.Member, len(listed))
	complaints, unasked, answeredAt := make([]string, len(listed)), make([]bool, len(listed)), make([][]string, len(listed))
	revisions := make([]int64, len(listed))
	var asked sync.WaitGroup
	var version atomic.Value // of the leader; two may think that they lead
	for i, m := range listed {
		members[i] = guard.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.IsLearner, Started: len(m.ClientURLs) > 0}
		if !members[i].Started {
			continue
		}
		urls := m.ClientURLs
		if c.options.Locate != nil {
			urls = c.options.Locate(members[i], urls)
		}
		if len(urls) == 0 {
			v.Unlocated, complaints[i] = append(v.Unlocated, members[i].Label()), UnknownAddress
			continue
		}
		corrupt := slices.Contains(v.Alarms[m.ID], etcdserverpb.AlarmType_CORRUPT.String())
		asked.Go(func() {
			status, url, err := c.statusOf(ctx, v.ClusterID, m.ID, urls)
			members[i].Healthy, complaints[i] = health(status, err, corrupt)
			if err == nil {
				answeredAt[i], revisions[i] = []string{url}, status.GetHeader().GetRevision()
				members[i].Version, members[i].DatabaseSize = status.Version, max(0, status.DbSize)
				members[i].DatabaseInUse, members[i].StorageVersion = max(0, status.DbSizeInUse), status.StorageVersion
			}
			if members[i].Leader = err == nil && status.Leader == m.ID; members[i].Leader && c.options.ClusterVersion {
				version.Store(c.clusterVersion(ctx, answeredAt[i]))
			}
			unasked[i] = errors.Is(err, dial.ErrNames)
		})
	}
	asked.Wait()
	answer, _ := version.Load().(string)
	v.setClusterVersion(answer)
	v.Unasked = slices.Contains(unasked, true)
	for i, text := range complaints {
		v.ClientURLs[members[i].ID], v.Revision = answeredAt[i], max(v.Revision, revisions[i])
		if text != "" {
			v.Complaints[members[i].ID] = text
		}
	}
	return members
}

// health judges a member by its own answer. A nil error alone is none: a member
// without a quorum answers too, and lists every member's alarms as its errors.
func health(status *etcdserverpb.StatusResponse, err error, corrupt bool) (bool, string) {
	switch {
	case err != nil:
		return false, err.Error()
	case status.Leader == 0:
		return false, "it has no leader"
	case corrupt:
		return false, "it has raised the alarm CORRUPT"
	}
	return true, ""
}

// status returns the first answer from a member of the cluster, and the URL that gave it.
func (c *Client) status(ctx context.Context, clusterID uint64, urls []string) (status *etcdserverpb.StatusResponse, url string, err error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for _, url := range urls {
		if status, err = c.ask(ctx, url); err == nil && status.GetHeader().GetClusterId() != clusterID {
			err = ErrOtherCluster
		}
		if err == nil {
			return status, url, nil
		}
	}
	return nil, "", err
}

func (c *Client) ask(ctx context.Context, url string) (*etcdserverpb.StatusResponse, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o := c.options
	o.Endpoints = []string{url}
	client, err := open(ctx, o, cancel) // a silent member is asked once
	if err != nil {
		return nil, err
	}
	defer func() { _ = client.Close() }() // nothing is written through it
	status, err := etcdserverpb.NewMaintenanceClient(client.etcd.ActiveConnection()).Status(ctx, &etcdserverpb.StatusRequest{}, waiting)
	return status, client.explain(err)
}

// waiting waits for a connection as clientv3 does, whose own calls do not say why there is
// none.
var waiting = grpc.WaitForReady(true)
