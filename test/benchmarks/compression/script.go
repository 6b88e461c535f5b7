package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// script does what an administrator would do with etcdctl, zstd, age, an S3 client and etcdutl. etcdctl's call and the transfers are made
// in this process. Unlike etcdctl, the script does not wait until the snapshot is on disk.
type script struct {
	*bench
	prefix string
	// encrypt turns saved.db into saved.age, and decrypt does the reverse.
	encrypt, decrypt string
}

func (b *bench) plainScript() script {
	return script{b, "script-none", "./age -r " + b.recipient + " -o saved.age saved.db", "./age -d -i identity -o saved.db saved.age"}
}

func (b *bench) zstdScript() script {
	return script{
		b, "script-zstd", "zstd -1 -c saved.db | ./age -r " + b.recipient + " -o saved.age",
		"./age -d -i identity saved.age | zstd -d -o saved.db",
	}
}

func (s script) runPipeline(ctx context.Context, pipeline string) error {
	return runCommand(s.command(ctx, "bash", "-o", "pipefail", "-c", pipeline))
}

func (s script) backUp(ctx context.Context) error {
	if err := s.etcd.Snapshot(ctx, s.member, s.path("saved.db")); err != nil {
		return err
	}
	if err := errors.Join(s.runPipeline(ctx, s.encrypt), s.remove("saved.db")); err != nil {
		return err
	}
	if err := errors.Join(s.upload(ctx), s.remove("saved.age")); err != nil {
		return err
	}
	return errors.Join(s.verify(ctx), s.remove("saved.db"))
}

func (s script) upload(ctx context.Context) error {
	bucket, err := store.New(s.server.Options(s.prefix))
	if err != nil {
		return err
	}
	file, err := os.Open(s.path("saved.age"))
	if err != nil {
		return err
	}
	_, err = bucket.Put(ctx, "saved.age", file)
	return errors.Join(err, file.Close())
}

// download writes the file saved.db.
func (s script) download(ctx context.Context) error {
	bucket, err := store.New(s.server.Options(s.prefix))
	if err != nil {
		return err
	}
	object, _, err := bucket.Get(ctx, "saved.age")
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
	return errors.Join(s.runPipeline(ctx, s.decrypt), s.remove("saved.age"))
}

func (s script) verify(ctx context.Context) error {
	if err := s.download(ctx); err != nil {
		return err
	}
	return s.checkFile(ctx, "saved.db", 0)
}

// restore writes the data directory "restored".
func (s script) restore(ctx context.Context) error {
	if err := s.download(ctx); err != nil {
		return err
	}
	return runCommand(s.command(ctx, s.etcd.Release.Util, "snapshot", "restore", "saved.db", "--data-dir=restored",
		fmt.Sprint("--bump-revision=", snapshot.RevisionBump), "--mark-compacted"))
}

// checkFile fails unless etcdutl finds all keys in a file, and a revision that was raised by at least bump.
func (b *bench) checkFile(ctx context.Context, name string, bump int64) error {
	var out bytes.Buffer
	cmd := b.command(ctx, b.etcd.Release.Util, "snapshot", "status", "--write-out=json", name)
	cmd.Stdout = &out
	if err := runCommand(cmd); err != nil {
		return err
	}
	var status struct{ Revision, TotalKey int64 }
	if err := json.Unmarshal(out.Bytes(), &status); err != nil {
		return fmt.Errorf("read the status of %s: %w", name, err)
	}
	// etcdutl may count the record that raises the revision as a key.
	if keys := int64(b.keys); status.TotalKey < keys || status.Revision <= keys+bump {
		return fmt.Errorf("%s has %d keys at revision %d, want %d keys above revision %d",
			name, status.TotalKey, status.Revision, keys, keys+bump)
	}
	return nil
}
