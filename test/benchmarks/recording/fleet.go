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

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// tenantExternal lacks only its endpoints.
const tenantExternal = tenant + `---
apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcdBackup
metadata: {namespace: %[1]s, name: main}
spec:
  schedule: "0 0 29 2 *"
  identityRef: {name: vault}
  objectStore: {endpoint: %[2]q, bucket: %[3]s, prefix: %[1]s, credentialsRef: {name: vault}}
  compression: zstd
  continuous: {}
`

const fleetRounds = 3

// fleet compares many recordings of one write a second with a tenth of them. They share one etcd.
type fleet struct {
	Size  int     `json:"size"`
	Tenth cost    `json:"tenth"`
	All   cost    `json:"all"`
	Peak  float64 `json:"peak"`
}

// cost has the manager's CPU usage in millicores, and its resident memory in MiB, for each round.
type cost struct {
	CPU    []float64 `json:"cpu"`
	Memory []float64 `json:"memory"`
}

func (f *fleet) measure(ctx context.Context, in installation, dir string) (err error) {
	releases, err := etcdcluster.Releases(ctx, "3.7", os.Stderr)
	if err != nil {
		return err
	}
	c, err := etcdcluster.New(etcdcluster.Options{Dir: filepath.Join(dir, "fleet"), Release: releases[0], Token: "fleet"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	member := c.Member("m-0")
	if err := c.Form(ctx, []*etcdcluster.Member{member}, nil); err != nil {
		return err
	}
	writer, err := c.Client(ctx, member)
	if err != nil {
		return err
	}
	defer func() { _ = writer.Close() }() // Every write was answered.
	if err := f.Tenth.measure(ctx, in, writer, f.Size/10); err != nil {
		return err
	}
	return f.All.measure(ctx, in, writer, f.Size)
}

func (c *cost) measure(ctx context.Context, in installation, writer *clientv3.Client, backups int) error {
	if err := in.addTenants(ctx, tenantExternal+fmt.Sprintf("  endpoints: [%q]\n", writer.Endpoints()[0]), backups); err != nil {
		return err
	}
	if err := in.awaitRecorded(ctx, &v1alpha1.ExternalEtcdBackup{}, make([]int64, backups)); err != nil {
		return err
	}
	pid, revision := in.Managers()[0].PID(), int64(0)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for range fleetRounds {
		before, beforeErr := measure.CPUTime(pid)
		began := time.Now()
		for range v1alpha1.DefaultContinuousInterval / time.Second {
			answer, err := writer.Put(ctx, "/orders", strings.Repeat("v", 1<<10))
			if err != nil {
				return err
			}
			revision = answer.Header.Revision
			<-tick.C
		}
		after, afterErr := measure.CPUTime(pid)
		if err := errors.Join(beforeErr, afterErr); err != nil {
			return err
		}
		c.CPU = append(c.CPU, 1000*(after-before).Seconds()/time.Since(began).Seconds())
		c.Memory = append(c.Memory, measure.StatusMiB(pid, "VmRSS"))
	}
	return in.awaitRecorded(ctx, &v1alpha1.ExternalEtcdBackup{}, slices.Repeat([]int64{revision}, backups))
}
