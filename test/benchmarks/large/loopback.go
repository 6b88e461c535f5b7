//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// loopback does what a person would do with etcdctl, age, an S3 client and etcdutl, to etcd processes outside
// Kubernetes. etcdctl's calls and the transfers are made in this process, with the libraries that those programs use.
type loopback struct {
	source  *managed
	release etcdcluster.Release
	dir     string
	cluster *etcdcluster.Cluster
}

func newLoopback(ctx context.Context, source *managed) (*loopback, error) {
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return nil, err
	}
	l := &loopback{source: source, release: releases[0], dir: source.nodes.Dir()}
	return l, os.WriteFile(l.path("identity"), []byte(source.identity.String()), 0o600)
}

func (l *loopback) path(name string) string { return filepath.Join(l.dir, name) }

func (l *loopback) run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = l.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(out))
	}
	return nil
}

// begin restores a snapshot for three members at once, and starts them.
func (l *loopback) begin(ctx context.Context, path string) (err error) {
	l.cluster, err = etcdcluster.New(etcdcluster.Options{Dir: l.path("script"), Release: l.release, Token: "script", Flags: []string{"--quota-backend-bytes=9663676416"}})
	if err != nil {
		return err
	}
	members := []*etcdcluster.Member{l.cluster.Member("a"), l.cluster.Member("b"), l.cluster.Member("c")}
	var restores errgroup.Group
	for _, m := range members {
		restores.Go(func() error { return l.release.Restore(ctx, path, m.DataDir, m, members...) })
	}
	if err := restores.Wait(); err != nil {
		return err
	}
	return l.cluster.Form(ctx, members, nil)
}

func (l *loopback) end() error {
	if l.cluster == nil {
		return nil
	}
	return errors.Join(l.cluster.Close(), os.RemoveAll(l.cluster.Dir))
}

// fetch downloads an object and decrypts it into the file "fetched".
func (l *loopback) fetch(ctx context.Context, name string) error {
	defer os.Remove(l.path("fetched.age"))
	object, _, err := l.source.store.Get(ctx, name)
	if err != nil {
		return err
	}
	defer object.Close()
	file, err := os.Create(l.path("fetched.age"))
	if err != nil {
		return err
	}
	_, err = io.Copy(file, object)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return l.run(ctx, "./age", "-d", "-i", "identity", "-o", "fetched", "fetched.age")
}

func (l *loopback) restore(ctx context.Context) error {
	defer os.Remove(l.path("fetched"))
	if err := l.fetch(ctx, l.source.snapshot); err != nil {
		return err
	}
	return l.begin(ctx, l.path("fetched"))
}

func (l *loopback) scaleOut(ctx context.Context) error {
	for _, name := range []string{"d", "e"} {
		m, others := l.cluster.Member(name), l.cluster.Running()
		// etcd refuses until its members have been connected for five seconds.
		err := cluster.UntilStable(ctx, "a learner", func(ctx context.Context) error { _, err := l.cluster.Add(ctx, m, true); return err })
		if err == nil {
			err = m.StartAsJoiner(others...)
		}
		if err == nil {
			err = errors.Join(l.cluster.Promote(ctx, m), l.cluster.Healthy(ctx, m))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
