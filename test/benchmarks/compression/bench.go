package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"filippo.io/age"

	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/product"
	"github.com/quorate/quorate/test/harness/s3"
)

// bench has the servers and the directory that all sides use.
type bench struct {
	mib                     int
	dir, quorate, recipient string
	server                  *s3.Server
	etcd                    *etcdcluster.Cluster
	member                  *etcdcluster.Member
	// keys is how many the generated database has.
	keys int
	rows measure.Rows
}

func (b *bench) start(ctx context.Context) error {
	root, err := product.Root(ctx)
	if err != nil {
		return err
	}
	if b.quorate, err = product.Build(ctx, root, "quorate"); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp("", "compression-"); err != nil {
		return err
	}
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return err
	}
	b.etcd, err = etcdcluster.New(etcdcluster.Options{
		Dir: b.path("etcd"), Release: releases[0], Token: "bench", Flags: []string{fmt.Sprint("--quota-backend-bytes=", int64(b.mib+1024)<<20)},
	})
	if err != nil {
		return err
	}
	b.member = b.etcd.Member("m-0")
	binary, err := s3.Binary(ctx, os.Stderr)
	if err != nil {
		return err
	}
	if b.server, err = s3.Start(ctx, binary, b.dir); err != nil {
		return err
	}
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	b.recipient = identity.Recipient().String()
	return os.WriteFile(b.path("identity"), []byte(identity.String()), 0o600)
}

func (b *bench) stop() (err error) {
	if b.etcd != nil {
		err = b.etcd.Close()
	}
	if b.server != nil {
		err = errors.Join(err, b.server.Stop())
	}
	return errors.Join(err, os.RemoveAll(b.dir))
}

func (b *bench) path(name string) string { return filepath.Join(b.dir, name) }

func (b *bench) remove(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.RemoveAll(b.path(name)))
	}
	return err
}

// prefixPath returns the directory in which the S3 server keeps the objects of a prefix.
func (b *bench) prefixPath(prefix string) string {
	return filepath.Join(b.server.Buckets, s3.Bucket, prefix)
}

// createEtcd starts the member with a new database. A founder adopts the file that it finds, which spares the copy of a restore.
func (b *bench) createEtcd(ctx context.Context, mib int, source database.Source) (err error) {
	measure.Logf("generating %d MiB …", mib)
	dir := filepath.Join(b.member.DataDir, "member", "snap")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if b.keys, err = database.Write(filepath.Join(dir, "db"), mib, source); err != nil {
		return fmt.Errorf("generate the database: %w", err)
	}
	_, err = measure.Seconds(ctx, fmt.Sprintf("start etcd with %d keys", b.keys), b.startEtcd)
	return err
}

func (b *bench) startEtcd(ctx context.Context) error {
	return b.etcd.Form(ctx, []*etcdcluster.Member{b.member}, nil)
}

func (b *bench) deleteEtcd() error {
	return errors.Join(b.etcd.Close(), os.RemoveAll(b.member.DataDir))
}

// command does not pass the environment on, whose variables could name another etcd or store.
func (b *bench) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = b.dir
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "TMPDIR=" + b.dir,
		"AWS_ACCESS_KEY_ID=" + s3.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + s3.SecretAccessKey, "AWS_EC2_METADATA_DISABLED=true",
	}
	return cmd
}

func (b *bench) backupCommand(ctx context.Context, endpoint, prefix, compression string) *exec.Cmd {
	args := []string{"backup", "run", "--once", "--name=bench", "--endpoints", b.member.ClientURL, "--compression", compression}
	return b.command(ctx, b.quorate, append(args, storeFlags(endpoint, prefix)...)...)
}

// saveCommand writes the file saved.db.
func (b *bench) saveCommand(ctx context.Context, prefix string, raw bool) *exec.Cmd {
	args := []string{"backup", "save", "--output-file=saved.db", fmt.Sprint("--raw=", raw)}
	return b.command(ctx, b.quorate, append(args, storeFlags(b.server.Endpoint, prefix)...)...)
}

func storeFlags(endpoint, prefix string) []string {
	return []string{"--store=s3://" + s3.Bucket + "/" + prefix, "--s3-endpoint", endpoint, "--s3-region", s3.Region, "--identity=identity"}
}

func runCommand(cmd *exec.Cmd) error {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
	}
	return nil
}
