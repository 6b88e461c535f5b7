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

// script does what a person would do with etcdctl, age, an S3 client and etcdutl. etcdctl's calls and
// the transfers are made in this process, with the libraries that those programs use.
type script struct {
	product *product
	release etcdcluster.Release
	dir     string
	cluster *etcdcluster.Cluster
}

func newScript(ctx context.Context, p *product) (*script, error) {
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return nil, err
	}
	s := &script{product: p, release: releases[0], dir: p.nodes.Dir()}
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", s.path("age"), "filippo.io/age/cmd/age").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build age: %w: %s", err, out)
	}
	return s, os.WriteFile(s.path("identity"), []byte(p.identity.String()), 0o600)
}

func (s *script) path(name string) string { return filepath.Join(s.dir, name) }

func (s *script) run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, bytes.TrimSpace(out))
	}
	return nil
}

// begin restores a snapshot for three members at once, and starts them.
func (s *script) begin(ctx context.Context, path string) (err error) {
	s.cluster, err = etcdcluster.New(etcdcluster.Options{Dir: s.path("script"), Release: s.release, Token: "script", Flags: []string{"--quota-backend-bytes=9663676416"}})
	if err != nil {
		return err
	}
	members := []*etcdcluster.Member{s.cluster.Member("a"), s.cluster.Member("b"), s.cluster.Member("c")}
	var restores errgroup.Group
	for _, m := range members {
		restores.Go(func() error { return s.release.Restore(ctx, path, m.DataDir, m, members...) })
	}
	if err := restores.Wait(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return s.cluster.Form(ctx, members, nil)
}

func (s *script) end() error {
	if s.cluster == nil {
		return nil
	}
	return errors.Join(s.cluster.Close(), os.RemoveAll(s.cluster.Dir))
}

func (s *script) backUp(ctx context.Context) error {
	defer s.remove("saved", "saved.age", "fetched")
	if err := s.cluster.Snapshot(ctx, s.cluster.Member("a"), s.path("saved")); err != nil {
		return err
	}
	if err := s.run(ctx, "./age", "-r", s.product.identity.Recipient().String(), "-o", "saved.age", "saved"); err != nil {
		return err
	}
	file, err := os.Open(s.path("saved.age"))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // It is only read.
	if _, err := s.product.store.Put(ctx, "saved.age", file); err != nil {
		return err
	}
	if err := s.fetch(ctx, "saved.age"); err != nil {
		return err
	}
	return s.run(ctx, s.release.Util, "snapshot", "status", "fetched")
}

// fetch downloads an object and decrypts it into the file "fetched".
func (s *script) fetch(ctx context.Context, name string) error {
	defer s.remove("fetched.age")
	object, _, err := s.product.store.Get(ctx, name)
	if err != nil {
		return err
	}
	defer object.Close()
	file, err := os.Create(s.path("fetched.age"))
	if err != nil {
		return err
	}
	_, err = io.Copy(file, object)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	return s.run(ctx, "./age", "-d", "-i", "identity", "-o", "fetched", "fetched.age")
}

func (s *script) remove(names ...string) {
	for _, name := range names {
		_ = os.Remove(s.path(name)) // The nodes' directory is removed at the end.
	}
}

func (s *script) restore(ctx context.Context) error {
	defer s.remove("fetched")
	if err := errors.Join(s.end(), s.fetch(ctx, s.product.snapshot)); err != nil {
		return err
	}
	return s.begin(ctx, s.path("fetched"))
}

func (s *script) scaleOut(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for _, name := range []string{"d", "e"} {
		m, others := s.cluster.Member(name), s.cluster.Running()
		// etcd refuses until its members have been connected for five seconds.
		err := cluster.UntilStable(ctx, "a learner", func(ctx context.Context) error { _, err := s.cluster.Add(ctx, m, true); return err })
		if err == nil {
			err = m.StartAsJoiner(others...)
		}
		if err == nil {
			err = errors.Join(s.cluster.Promote(ctx, m), s.cluster.Healthy(ctx, m))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
