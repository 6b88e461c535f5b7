package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/benchmarks/measure"
)

// cost is what one step takes. peakMiB is 0 for etcd's start, which is not Quorate's work.
type cost struct {
	step             string
	seconds, peakMiB float64
}

func (b *bench) measureMaximum(ctx context.Context) error {
	tenth, err := b.backUpAndRestore(ctx, b.mib/10)
	if err != nil {
		return err
	}
	whole, err := b.backUpAndRestore(ctx, b.mib)
	for i, c := range whole {
		name := fmt.Sprintf("%s, %d MiB", c.step, b.mib)
		b.rows.AddOnce(name, "s", "a tenth", c.seconds, tenth[i].seconds, 0)
		if c.peakMiB > 0 {
			b.rows.AddOnce("anonymous memory of "+name, "MiB", "a tenth", c.peakMiB, tenth[i].peakMiB, 1.2)
		}
	}
	return err
}

// backUpAndRestore returns the costs of the steps that have succeeded. To spare the disk, it deletes the input of each step at once.
func (b *bench) backUpAndRestore(ctx context.Context, mib int) (costs []cost, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 2*measure.StepTimeout)
	defer cancel()
	if err := b.createEtcd(ctx, mib, database.KubernetesObjects()); err != nil {
		return nil, err
	}
	const prefix = "maximum"
	writeDataDir := b.command(ctx, b.quorate, "backup", "save", "--file=saved.db", "--output-data-dir", b.member.DataDir,
		"--name", b.member.Name, "--initial-cluster", b.member.Name+"="+b.member.PeerURL)
	for _, step := range []struct {
		name        string
		command     *exec.Cmd
		deleteInput func() error
	}{
		{"backup run --once", b.backupCommand(ctx, b.server.Endpoint, prefix, "zstd"), b.deleteEtcd},
		{"backup save", b.saveCommand(ctx, prefix, false), func() error { return os.RemoveAll(b.prefixPath(prefix)) }},
		{"backup save --output-data-dir", writeDataDir, func() error { return b.remove("saved.db") }},
	} {
		var peak float64
		seconds, err := measure.Seconds(ctx, step.name, func(context.Context) (err error) {
			peak, err = measure.RunWithWorker(step.command)
			return err
		})
		if err := errors.Join(err, step.deleteInput()); err != nil {
			return costs, err
		}
		measure.Logf("%s: %.1f MiB of anonymous memory", step.name, peak)
		costs = append(costs, cost{step.name, seconds, peak})
	}
	const start = "start of the restored member"
	seconds, err := measure.Seconds(ctx, start, b.startEtcd)
	if err != nil {
		return costs, err
	}
	return append(costs, cost{step: start, seconds: seconds}), errors.Join(b.checkRestored(ctx), b.deleteEtcd())
}

// checkRestored checks the member's number of keys, its revision and a sample of its values, and that it accepts a write.
func (b *bench) checkRestored(ctx context.Context) error {
	client, err := b.etcd.Client(ctx, b.member)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // Every call was answered.
	all, err := client.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return err
	}
	if all.Count != int64(b.keys) || all.Header.Revision <= snapshot.RevisionBump {
		return fmt.Errorf("the restored member has %d keys at revision %d, want %d at a raised one", all.Count, all.Header.Revision, b.keys)
	}
	next := database.KubernetesObjects()
	for range min(b.keys, 1000) {
		key, value := next()
		found, err := client.Get(ctx, key)
		if err != nil {
			return err
		}
		if len(found.Kvs) != 1 || !bytes.Equal(found.Kvs[0].Value, value) {
			return fmt.Errorf("the restored member lacks the value of %s", key)
		}
	}
	_, err = client.Put(ctx, "/restored", "true")
	return err
}
