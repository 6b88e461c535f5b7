package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// follower starts to follow a member. finish fails unless it has received a revision.
type follower func() (finish func(revision int64) error, _ error)

// measureLatency writes to the leader of three members, while a recorder or an ordinary watch follows another one.
func (s *samples) measureLatency(ctx context.Context, dir string, rounds int, period time.Duration) (err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(2*rounds)*period+15*time.Minute)
	defer cancel()
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return err
	}
	c, err := etcdcluster.New(etcdcluster.Options{Dir: filepath.Join(dir, "etcd"), Release: releases[0], Token: "recording"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	members := []*etcdcluster.Member{c.Member("m-0"), c.Member("m-1"), c.Member("m-2")}
	if err := c.Form(ctx, members, nil); err != nil {
		return err
	}
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	writer, err := c.Client(ctx, leader)
	if err != nil {
		return err
	}
	defer func() { _ = writer.Close() }() // Every write was answered.
	followed := members[(slices.Index(members, leader)+1)%len(members)]
	sides := []struct {
		start follower
		into  *[]float64
	}{{recording(ctx, dir, followed), &s.Recorded}, {watching(ctx, c, followed), &s.Watched}}
	for range rounds {
		for _, side := range sides {
			finish, err := side.start()
			if err != nil {
				return err
			}
			median, revision, err := write(ctx, writer, period)
			if err := errors.Join(err, finish(revision)); err != nil {
				return err
			}
			*side.into = append(*side.into, median)
		}
		slices.Reverse(sides)
	}
	return nil
}

// write puts 100 values of 1 KiB a second, and returns the median latency in milliseconds.
func write(ctx context.Context, c *clientv3.Client, period time.Duration) (median float64, revision int64, _ error) {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	var took []time.Duration
	for end := time.Now().Add(period); time.Now().Before(end); <-tick.C {
		began := time.Now()
		answer, err := c.Put(ctx, fmt.Sprintf("/orders/%d", len(took)), strings.Repeat("v", 1<<10))
		if err != nil {
			return 0, 0, err
		}
		took, revision = append(took, time.Since(began)), answer.Header.Revision
	}
	slices.Sort(took)
	return took[len(took)/2].Seconds() * 1e3, revision, nil
}

// recording uses the shortest interval, so that each round has an upload.
func recording(ctx context.Context, dir string, m *etcdcluster.Member) follower {
	return func() (func(int64) error, error) {
		identity, err := age.GenerateX25519Identity()
		if err != nil {
			return nil, err
		}
		a := changes.Archive{Owner: changes.Owner{Namespace: "shop", Cluster: "orders"}, Scratch: dir}
		if a.Key, err = snapshot.ParseKey([]byte(identity.String())); err != nil {
			return nil, err
		}
		if a.Store, err = store.NewFolder(dir); err != nil {
			return nil, err
		}
		r, err := recorder.Start(recorder.Config{Archive: a, Interval: 5 * time.Second, Sources: func(context.Context) ([]recorder.Source, error) {
			return []recorder.Source{recorder.MemberAt(m.Name, etcd.Options{Endpoints: []string{m.ClientURL}})}, nil
		}})
		if err != nil {
			return nil, err
		}
		return func(revision int64) error {
			defer r.Close()
			if err := r.Flush(ctx); err != nil || r.State().Stored.Revision == revision && r.State().Gaps == 0 {
				return err
			}
			return fmt.Errorf("the recording does not end at revision %d: %+v", revision, r.State())
		}, r.Flush(ctx)
	}
}

func watching(ctx context.Context, cluster *etcdcluster.Cluster, m *etcdcluster.Member) follower {
	return func() (func(int64) error, error) {
		c, err := cluster.Client(ctx, m)
		if err != nil {
			return nil, err
		}
		watch, revisions := c.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithCreatedNotify()), make(chan int64, 1<<16)
		created := <-watch
		go func() {
			defer close(revisions)
			for response := range watch {
				revisions <- response.Header.Revision
			}
		}()
		return func(last int64) error {
			defer func() { _ = c.Close() }() // Nothing was written through it.
			for revision := range revisions {
				if revision >= last {
					return nil
				}
			}
			return errors.New("the watch has ended early")
		}, created.Err()
	}
}
