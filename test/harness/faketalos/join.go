package faketalos

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// joinTimeout bounds one try to join.
const joinTimeout = 30 * time.Second

// prepare decides how etcd begins, once its image is there, and after a recovery if one was
// asked for. A data directory with anything in it: as it is. An empty one: as a founder if a
// bootstrap was asked for, or by the type of the machine, else by joining.
func (e *etcdService) prepare(ctx context.Context) (start, error) {
	n := e.boot.node
	if err := e.pull(ctx); err != nil {
		return start{}, err
	}
	if e.recovery != nil {
		if err := e.restore(ctx); err != nil {
			return start{}, err
		}
	}
	empty, err := n.disk.etcdEmpty()
	if err != nil || !empty {
		return start{}, err
	}
	if e.bootstrap || n.Name == n.cluster.options.Founder {
		return start{initial: n.Name + "=" + n.PeerURL(), state: "new"}, nil
	}
	return e.join(ctx)
}

// pull takes its time where the image of etcd is not on the disk. One that is broken off
// begins anew.
func (e *etcdService) pull(ctx context.Context) error {
	takes := e.boot.node.Timing().Pull
	if takes == 0 {
		return nil // nothing is written then: a test may be clearing /var just now
	}
	image := e.boot.node.disk.at("/var/lib/containerd/etcd")
	if _, err := os.Stat(image); err == nil {
		return nil
	}
	if err := pause(ctx, takes); err != nil {
		return fmt.Errorf("failed to pull image: %w", err)
	}
	if err := os.MkdirAll(image, 0o700); err != nil {
		return fmt.Errorf("failed to pull image: %w", err)
	}
	return nil
}

// join tries again and again until the cluster has taken the node as a learner.
func (e *etcdService) join(ctx context.Context) (start, error) {
	ctx, cancel := context.WithTimeout(ctx, e.boot.node.Timing().JoinPatience)
	defer cancel()
	for {
		s, err := e.tryJoin(ctx)
		if err == nil {
			return s, nil
		}
		if pause(ctx, e.boot.node.Timing().JoinEvery) != nil {
			return start{}, fmt.Errorf("failed to build initial etcd cluster: failed to build cluster arguments: %w", err)
		}
	}
}

// tryJoin removes a member of the node's own name, whoever that is, and adds the node
// as a learner. etcd itself refuses a second learner, and any while it is not healthy.
func (e *etcdService) tryJoin(ctx context.Context) (start, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	client, err := e.boot.clusterClient(ctx)
	if err != nil {
		return start{}, err
	}
	defer client.Close()
	ctx = clientv3.WithRequireLeader(ctx)
	if err := evict(ctx, client, e.boot.node.Name); err != nil {
		return start{}, err
	}
	added, err := client.MemberAddAsLearner(ctx, []string{e.boot.node.PeerURL()})
	if err != nil {
		return start{}, fmt.Errorf("error adding member: %w", err)
	}
	if e.boot.node.faults.once("", asLearner) {
		e.boot.behind(func(context.Context) error { return e.boot.node.blink(e.boot) })
		<-e.boot.ctx.Done()
	}
	list, err := client.MemberList(ctx)
	if err != nil {
		return start{}, fmt.Errorf("error getting second etcd member list: %w", err)
	}
	return start{initial: initialCluster(list.Members, added.Member.ID, e.boot.node.Name), state: "existing", learner: added.Member.ID}, nil
}

func evict(ctx context.Context, client *clientv3.Client, name string) error {
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("error getting etcd member list: %w", err)
	}
	for _, m := range list.Members {
		if m.Name != name {
			continue
		}
		if _, err := client.MemberRemove(ctx, m.ID); err != nil {
			return fmt.Errorf("error removing self from the member list: %w", err)
		}
	}
	return nil
}

func initialCluster(members []*etcdserverpb.Member, own uint64, name string) string {
	var out []string
	for _, m := range members {
		called := m.Name
		if m.ID == own {
			called = name
		}
		for _, url := range m.PeerURLs {
			out = append(out, called+"="+url)
		}
	}
	return strings.Join(out, ",")
}

// promote asks one control plane after the other to make a voter of the learner: one
// endpoint a call, since a learner that is asked never promotes itself.
func (e *etcdService) promote(ctx context.Context, learner uint64) {
	ctx, cancel := context.WithTimeout(ctx, e.boot.node.Timing().PromotePatience)
	defer cancel()
	for ctx.Err() == nil {
		for _, endpoint := range e.boot.etcdEndpoints(ctx) {
			if e.tryPromote(ctx, endpoint, learner) == nil {
				return
			}
		}
		_ = pause(ctx, e.boot.node.Timing().PromoteEvery) // The loop checks the context.
	}
}

// promoteTimeout bounds one call: a learner that cannot be promoted yet answers at once.
const promoteTimeout = 5 * time.Second

func (e *etcdService) tryPromote(ctx context.Context, endpoint string, learner uint64) error {
	ctx, cancel := context.WithTimeout(ctx, promoteTimeout)
	defer cancel()
	client, err := e.boot.etcdClient(ctx, endpoint)
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = client.MemberPromote(ctx, learner)
	return err
}
