package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/process"
	"github.com/quorate/quorate/test/harness/product"
)

// commandCost is what quorate backup run uses with its defaults and a directory.
type commandCost struct {
	// CPU has the percentage of a core in each interval.
	CPU []float64
	// Peak is the resident memory while recording, in MiB. PeakInSnapshot includes the worker that verifies a snapshot.
	Peak, PeakInSnapshot float64
}

func measureCommand(ctx context.Context, dir string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	root, err := product.Root(ctx)
	if err != nil {
		return err
	}
	binary, err := product.Build(ctx, root, "quorate")
	if err != nil {
		return err
	}
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return err
	}
	c, err := etcdcluster.New(etcdcluster.Options{Dir: filepath.Join(dir, "etcd"), Release: releases[0], Token: "command"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	if err := c.Form(ctx, []*etcdcluster.Member{c.Member("m-0")}, nil); err != nil {
		return err
	}
	writer, err := c.Client(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = writer.Close() }() // Every write was answered.
	var cost commandCost
	if err := cost.measure(ctx, binary, dir, writer); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(cost)
}

func (c *commandCost) measure(ctx context.Context, binary, dir string, writer *clientv3.Client) (err error) {
	identity, log := filepath.Join(dir, "identity.txt"), filepath.Join(dir, "command.log")
	if err := exec.CommandContext(ctx, binary, "backup", "keygen", identity).Run(); err != nil {
		return fmt.Errorf("create a key: %w", err)
	}
	command, err := process.Start(log, binary, "backup", "run", "--name=bench", "--store", dir, "--identity", identity,
		"--endpoints", writer.Endpoints()[0], "--schedule=0 0 29 2 *", "--metrics-address=127.0.0.1:0")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, command.Stop(syscall.SIGTERM)) }()
	if err := awaitLine(ctx, log, "Every change is recorded"); err != nil {
		return err
	}
	pid, revision := command.PID(), int64(1)
	rounds, err := measure.Setting("BENCH_ROUNDS", 3, 1)
	if err != nil {
		return err
	}
	for range rounds {
		const period = v1alpha1.DefaultContinuousInterval
		before, beforeErr := measure.CPUTime(pid)
		_, reached, writeErr := write(ctx, writer, period)
		after, afterErr := measure.CPUTime(pid)
		if err := errors.Join(beforeErr, writeErr, afterErr); err != nil {
			return err
		}
		if rate := float64(reached-revision) / period.Seconds(); rate < 95 {
			return fmt.Errorf("etcd took only %.0f writes a second", rate)
		}
		c.CPU, revision = append(c.CPU, 100*(after-before).Seconds()/period.Seconds()), reached
	}
	c.Peak = measure.StatusMiB(pid, "VmHWM")

	stop := watchMemory(pid)
	err = errors.Join(command.Signal(syscall.SIGUSR1), awaitLine(ctx, log, "it was requested"))
	c.PeakInSnapshot = stop()
	ranges, listErr := exec.CommandContext(ctx, binary, "backup", "list", "--ranges", "--store", dir, "--identity", identity).Output()
	if listErr == nil && !strings.Contains(string(ranges), fmt.Sprintf(" 1-%d ", revision)) {
		listErr = fmt.Errorf("not all %d revisions were recorded: %s", revision, ranges)
	}
	return errors.Join(err, listErr)
}

func awaitLine(ctx context.Context, log, text string) error {
	return cluster.Until(ctx, "the command to log "+text, func(context.Context) error {
		data, err := os.ReadFile(log)
		if err == nil && !strings.Contains(string(data), text) {
			return errors.New(string(data))
		}
		return err
	})
}
