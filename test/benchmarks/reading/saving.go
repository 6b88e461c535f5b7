package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/harness/s3"
)

// saving is a snapshot in an S3 server on loopback.
type saving struct {
	*bench
	server *s3.Server
	store  store.Store
	meta   snapshot.Meta
}

// measureSaving compares quorate backup save with a download, age and etcdutl, and measures quorate backup usage.
func (b *bench) measureSaving(ctx context.Context, out *samples) (err error) {
	if text, err := exec.CommandContext(ctx, "go", "build", "-o", filepath.Join(b.dir, "age"), "filippo.io/age/cmd/age").CombinedOutput(); err != nil {
		return fmt.Errorf("build age: %w: %s", err, text)
	}
	binary, err := s3.Binary(ctx, os.Stderr)
	if err != nil {
		return err
	}
	s := &saving{bench: b}
	if s.server, err = s3.Start(ctx, binary, b.dir); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.server.Stop()) }()
	if err := s.upload(ctx, out.MiB); err != nil {
		return fmt.Errorf("store the snapshot: %w", err)
	}
	for i := range rounds {
		fmt.Fprintf(os.Stderr, "round %d of %d …\n", i+1, rounds)
		for _, side := range []struct {
			seconds *[]float64
			run     func() error
		}{
			{&out.Script, func() error { return s.script(ctx) }},
			{&out.SaveRaw, func() error { return s.save(ctx, "--raw") }},
			{&out.Save, func() error { return s.save(ctx) }},
		} {
			if err := errors.Join(os.RemoveAll(s.path("saved.db")), os.RemoveAll(s.path("saved.age"))); err != nil {
				return err
			}
			began := time.Now()
			if err := side.run(); err != nil {
				return err
			}
			*side.seconds = append(*side.seconds, time.Since(began).Seconds())
		}
		if err := s.usage(ctx, out); err != nil {
			return err
		}
	}
	return nil
}

func (s *saving) path(name string) string { return filepath.Join(s.dir, name) }

func (s *saving) upload(ctx context.Context, mib int) error {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	key, err := snapshot.ParseKey([]byte(identity.String()))
	if err := errors.Join(err, os.WriteFile(s.path("identity"), []byte(identity.String()), 0o600), writeDatabase(s.path("saved.db"), mib)); err != nil {
		return err
	}
	if s.store, err = store.New(s.server.Options("")); err != nil {
		return err
	}
	taking := stored.Taking{Store: s.store, Key: key, Inspector: &snapshot.Worker{Command: []string{s.quorate, snapshot.Role}}, Now: time.Now}
	now := time.Now()
	s.meta, err = taking.StoreFile(ctx, snapshot.Meta{Name: snapshot.SnapshotName(now), Time: now, Namespace: "default", Cluster: "orders", EtcdUID: "1"}, s.path("saved.db"))
	if err != nil {
		return err
	}
	return flush(filepath.Join(s.server.Buckets, s3.Bucket, s.meta.Name))
}

func (s *saving) run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Env = s.dir, []string{"AWS_ACCESS_KEY_ID=" + s3.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + s3.SecretAccessKey}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, out)
	}
	return nil
}

func (s *saving) save(ctx context.Context, flags ...string) error {
	return s.run(ctx, s.quorate, append([]string{
		"backup", "save", "--store", "s3://" + s3.Bucket, "--s3-endpoint", s.server.Endpoint, "--s3-region", s3.Region, "--identity", "identity", "--output-file", "saved.db",
	}, flags...)...)
}

// script does what a person would. Unlike save, it does not wait until the file is on disk.
func (s *saving) script(ctx context.Context) error {
	object, _, err := s.store.Get(ctx, s.meta.Name)
	if err != nil {
		return err
	}
	defer object.Close()
	file, err := os.Create(s.path("saved.age"))
	if err != nil {
		return err
	}
	// The wrapper hides ReadFrom, which would copy with a smaller buffer.
	_, err = io.CopyBuffer(struct{ io.Writer }{file}, object, make([]byte, 1<<20))
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	if err := s.run(ctx, s.path("age"), "-d", "-i", "identity", "-o", "saved.db", "saved.age"); err != nil {
		return err
	}
	return s.run(ctx, s.release.Util, "snapshot", "status", "saved.db")
}

// usage also checks that the saved file has every key.
func (s *saving) usage(ctx context.Context, out *samples) error {
	var text bytes.Buffer
	_, peak, err := s.ours(ctx, &text, "usage", "--file", s.path("saved.db"), "-o", "json")
	if err != nil {
		return err
	}
	var usage struct{ Total struct{ Keys int64 } }
	if err := json.Unmarshal(text.Bytes(), &usage); err != nil {
		return err
	}
	if usage.Total.Keys != s.meta.Keys {
		return fmt.Errorf("the saved file has %d keys instead of %d", usage.Total.Keys, s.meta.Keys)
	}
	out.UsagePeak = append(out.UsagePeak, peak)
	return nil
}
