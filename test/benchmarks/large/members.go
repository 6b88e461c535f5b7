//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	writeEvery = 10 * time.Millisecond
	// retryEvery and callTimeout bound how late a client notices that etcd is back.
	retryEvery  = 100 * time.Millisecond
	callTimeout = time.Second
)

// members are the pods, volumes and Service of either side, so that the same clients measure both.
type members struct {
	*product
	realnode.Etcd
	created bool
}

func (p *product) newMembers(name string) members {
	return members{product: p, Etcd: realnode.Etcd{Cluster: p.nodes, Namespace: "default", Name: name}}
}

func (m *members) pod(ordinal int) string { return fmt.Sprintf("%s-%d", m.Name, ordinal) }

// dial makes a client in the nodes' network that reconnects without gRPC's growing delays.
func (m *members) dial(ip string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{net.JoinHostPort(ip, "2379")}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{
		grpc.WithContextDialer(m.nodes.Dial),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: retryEvery, Multiplier: 1, MaxDelay: retryEvery}, MinConnectTimeout: callTimeout / 2}),
	}})
}

// retry calls a member at its pod's address until the call succeeds.
func (m *members) retry(ctx context.Context, ordinal int, call func(context.Context, *clientv3.Client) error) error {
	attempt := func() error {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		pod := &corev1.Pod{}
		if err := m.nodes.Client.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.pod(ordinal)}, pod); err != nil {
			return err
		}
		if pod.Status.PodIP == "" {
			return errors.New("the pod has no address")
		}
		c, err := m.dial(pod.Status.PodIP)
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }() // The call has ended.
		return call(ctx, c)
	}
	for err := attempt(); err != nil; err = attempt() {
		if stopped := pause.For(ctx, retryEvery); stopped != nil {
			return fmt.Errorf("call %s: %w: %w", m.pod(ordinal), stopped, err)
		}
	}
	return nil
}

// awaitServing waits until members answer a linearizable read, which learners refuse, for another cluster than the replaced one.
func (m *members) awaitServing(ctx context.Context, replaced uint64, ordinals ...int) error {
	for _, ordinal := range ordinals {
		err := m.retry(ctx, ordinal, func(ctx context.Context, c *clientv3.Client) error {
			read, err := c.Get(ctx, "health")
			if err == nil && read.Header.ClusterId == replaced {
				return errors.New("the member belongs to the replaced cluster")
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreTimes are in seconds.
type restoreTimes struct {
	// serving ends when three voters serve the restored data.
	serving float64
	// withoutWrites is from the last write to the old cluster until the first one to the new cluster.
	withoutWrites float64
	// longestPause and elections are those before the old cluster's last write.
	longestPause float64
	elections    uint64
}

// measureRestore runs a restore while one client writes through the Service.
func (m *members) measureRestore(ctx context.Context, name string, restore func(context.Context) error) (t restoreTimes, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	service := &corev1.Service{}
	if err := m.nodes.Client.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.Name}, service); err != nil {
		return t, err
	}
	syscall.Sync() // Neither side should write back what the other has left.
	w := &writer{dial: func() (*clientv3.Client, error) { return m.dial(service.Spec.ClusterIP) }}
	defer w.disconnect()
	first, err := w.write(ctx)
	if err != nil {
		return t, err
	}
	measure.Logf("%s …", name)
	began := time.Now()
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return restore(ctx) })
	all.Go(func() error {
		err := m.awaitServing(ctx, first.Header.ClusterId, 0, 1, 2)
		t.serving = time.Since(began).Seconds()
		return err
	})
	all.Go(func() error {
		for last := began; ; {
			put, err := w.write(ctx)
			if err != nil {
				return err
			}
			gap := time.Since(last).Seconds()
			if put.Header.ClusterId != first.Header.ClusterId {
				measure.Logf("%6.1fs Writes are accepted again. They stopped at %.1fs.", time.Since(began).Seconds(), last.Sub(began).Seconds())
				t.withoutWrites = gap
				return nil
			}
			if gap > 0.5 {
				measure.Logf("%6.1fs Writes paused for %.2fs.", time.Since(began).Seconds(), gap)
			}
			last, t.longestPause, t.elections = time.Now(), max(t.longestPause, gap), put.Header.RaftTerm-first.Header.RaftTerm
		}
	})
	if err := all.Wait(); err != nil {
		return t, fmt.Errorf("%s: %w", name, err)
	}
	measure.Logf("%s: three voters serve after %.2f s, %.2f s without writes; "+
		"before the write stop, the longest pause was %.2f s, with %d elections",
		name, t.serving, t.withoutWrites, t.longestPause, t.elections)
	return t, nil
}

// writer is a client that gives up a connection as soon as it hangs.
type writer struct {
	dial   func() (*clientv3.Client, error)
	client *clientv3.Client
}

// write retries until a write is acknowledged.
func (w *writer) write(ctx context.Context) (put *clientv3.PutResponse, err error) {
	for pause.For(ctx, writeEvery) == nil {
		if w.client == nil {
			if w.client, err = w.dial(); err != nil {
				return nil, err
			}
		}
		call, cancel := context.WithTimeout(ctx, callTimeout)
		if put, err = w.client.Put(call, "/writer", "there"); call.Err() != nil {
			w.disconnect()
		}
		if cancel(); err == nil {
			return put, nil
		}
	}
	return nil, errors.Join(fmt.Errorf("write: %w", context.Cause(ctx)), err)
}

func (w *writer) disconnect() {
	if w.client != nil {
		_ = w.client.Close() // Its last call has ended.
		w.client = nil
	}
}

// dataDirs returns the data directories of those members that have a volume.
func (m *members) dataDirs(ctx context.Context, ordinals ...int) (dirs []string, _ error) {
	for _, ordinal := range ordinals {
		volume, err := m.Volume(ctx, m.pod(ordinal))
		if client.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if volume != "" {
			dirs = append(dirs, filepath.Join(m.nodes.Dir(), "volumes", volume, "data"))
		}
	}
	return dirs, nil
}

func (m *members) eraseReplaced(ctx context.Context) error {
	dirs, err := m.dataDirs(ctx, 0, 1, 2)
	for _, dir := range dirs {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, agent.ReplacedDir)))
	}
	return err
}

func (m *members) awaitGone(ctx context.Context, ordinals ...int) error {
	return cluster.Until(ctx, "pods to be deleted", func(ctx context.Context) error {
		for _, ordinal := range ordinals {
			err := m.nodes.Client.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.pod(ordinal)}, &corev1.Pod{})
			if err == nil {
				return fmt.Errorf("%s exists", m.pod(ordinal))
			}
			if client.IgnoreNotFound(err) != nil {
				return err
			}
		}
		return nil
	})
}

// erase empties the volumes of the members that stop removes, because the nodes' PersistentVolumes keep their data.
func (m *members) erase(ctx context.Context, stop func() error, ordinals ...int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	dirs, err := m.dataDirs(ctx, ordinals...)
	if err := errors.Join(err, stop()); err != nil {
		return err
	}
	if err := m.awaitGone(ctx, ordinals...); err != nil {
		return err
	}
	for _, dir := range dirs {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

// remove deletes the objects that own the members, and erases all volumes.
func (m *members) remove(ctx context.Context, objects ...string) error {
	m.created = false
	return m.erase(ctx, func() error {
		return m.nodes.DeleteAnyway(ctx, append([]string{"--ignore-not-found"}, objects...)...)
	}, 0, 1, 2, 3, 4)
}
