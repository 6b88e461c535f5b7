// Command reading measures how long quorate backup get takes to read one prefix from a snapshot file, against
// restoring the file with etcdutl, starting etcd and asking it. The request is made by etcd's client, which is
// faster than starting etcdctl. Both sides find the file in the page cache, if it fits.
//
// It also measures the memory of quorate backup keys and usage.
//
// BENCH_MIB sets the size of the database. It prints seconds and MiB as JSON; `make bench` makes ratios of them.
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
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/product"
)

const (
	rounds = 3
	// startTimeout is for etcd to index every key, and to answer.
	startTimeout = 10 * time.Minute
	// prefix selects one key in 256.
	prefix = database.KeyPrefix + "ab"
)

func main() { measure.Main(run) }

// samples have the seconds of each round, and the peak of anonymous memory in MiB.
type samples struct {
	MiB                             int
	Get, GetTenth, Etcd             []float64
	GetPeak, AllKeysPeak, UsagePeak []float64
}

type bench struct {
	dir, quorate string
	release      etcdcluster.Release
}

func run(ctx context.Context) (err error) {
	var s samples
	if s.MiB, err = measure.Setting("BENCH_MIB", 2048, 10); err != nil {
		return err
	}
	b, err := newBench(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if err := b.measureReading(ctx, &s); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(s)
}

func (b *bench) measureReading(ctx context.Context, s *samples) error {
	whole, tenth := filepath.Join(b.dir, "whole.db"), filepath.Join(b.dir, "tenth.db")
	for path, mib := range map[string]int{whole: s.MiB, tenth: s.MiB / 10} {
		if err := writeDatabase(path, mib); err != nil {
			return fmt.Errorf("write the database: %w", err)
		}
	}
	for i := range rounds {
		fmt.Fprintf(os.Stderr, "round %d of %d …\n", i+1, rounds)
		if err := b.round(ctx, whole, tenth, s); err != nil {
			return err
		}
	}
	return nil
}

func writeDatabase(path string, mib int) error {
	return errors.Join(database.WriteSnapshot(path, mib, mib*1_500_000/2048), flush(path))
}

// flush keeps the writing of a file out of the measurements.
func flush(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

func newBench(ctx context.Context) (*bench, error) {
	root, err := product.Root(ctx)
	if err != nil {
		return nil, err
	}
	b := &bench{}
	if b.quorate, err = product.Build(ctx, root, "quorate"); err != nil {
		return nil, err
	}
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return nil, err
	}
	b.release = releases[0]
	b.dir, err = os.MkdirTemp("", "reading-")
	return b, err
}

// entry is a key and its value, as quorate prints them.
type entry struct {
	Key, Value  string
	ValueBase64 []byte
}

func (b *bench) round(ctx context.Context, whole, tenth string, s *samples) error {
	var out bytes.Buffer
	seconds, peak, err := b.ours(ctx, &out, "get", "--file", whole, "--prefix", prefix, "-o", "json")
	if err != nil {
		return err
	}
	s.Get, s.GetPeak = append(s.Get, seconds), append(s.GetPeak, peak)
	if seconds, _, err = b.ours(ctx, io.Discard, "get", "--file", tenth, "--prefix", prefix, "-o", "json"); err != nil {
		return err
	}
	s.GetTenth = append(s.GetTenth, seconds)
	if _, peak, err = b.ours(ctx, io.Discard, "keys", "--file", whole); err != nil {
		return err
	}
	s.AllKeysPeak = append(s.AllKeysPeak, peak)
	if _, peak, err = b.ours(ctx, io.Discard, "usage", "--file", whole); err != nil {
		return err
	}
	s.UsagePeak = append(s.UsagePeak, peak)
	want, seconds, err := b.theirs(ctx, whole)
	if err != nil {
		return err
	}
	s.Etcd = append(s.Etcd, seconds)
	var got []entry
	if err := json.Unmarshal(out.Bytes(), &got); err != nil {
		return err
	}
	if len(got) == 0 || !slices.EqualFunc(got, want, func(a, b entry) bool { return a.Key == b.Key && a.Value+string(a.ValueBase64) == b.Value }) {
		return fmt.Errorf("quorate's %d keys differ from etcd's %d", len(got), len(want))
	}
	return nil
}

// ours runs quorate backup, and watches the memory of the command and its worker together.
func (b *bench) ours(ctx context.Context, out io.Writer, args ...string) (seconds, peak float64, _ error) {
	cmd := exec.CommandContext(ctx, b.quorate, append([]string{"backup"}, args...)...)
	cmd.Stdout = out
	began := time.Now()
	peak, err := measure.RunWithWorker(cmd)
	return time.Since(began).Seconds(), peak, err
}

func (b *bench) theirs(ctx context.Context, path string) (found []entry, seconds float64, err error) {
	c, err := etcdcluster.New(etcdcluster.Options{Dir: filepath.Join(b.dir, "etcd"), Release: b.release, Token: "t", Flags: []string{"--quota-backend-bytes=8589934592"}})
	if err != nil {
		return nil, 0, err
	}
	defer func() { err = errors.Join(err, c.Close(), os.RemoveAll(c.Dir)) }()
	m, began := c.Member("m-0"), time.Now()
	if err := b.release.Restore(ctx, path, m.DataDir, m, m); err != nil {
		return nil, 0, err
	}
	if err := m.Restart(); err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := c.Healthy(ctx, m); err != nil {
		return nil, 0, err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{m.ClientURL}})
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = client.Close() }() // It has only read.
	answer, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, err
	}
	seconds = time.Since(began).Seconds()
	for _, kv := range answer.Kvs {
		found = append(found, entry{Key: string(kv.Key), Value: string(kv.Value)})
	}
	return found, seconds, nil
}
