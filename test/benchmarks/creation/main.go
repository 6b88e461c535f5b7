//go:build linux

// Command creation measures how long a new Etcd of three members takes to become Ready on real nodes, with the default
// TLS and with spec.etcd.insecure. It needs root. It prints the times as JSON, and `make bench` makes a ratio of them.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	rounds   = 6
	manifest = `{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: %s, namespace: default},
  spec: {replicas: 3, deletionProtection: false, storage: {size: 1Gi}, etcd: {insecure: %t}}}`
)

type row struct {
	Name, Unit, Against string
	Values, Baselines   []float64
	Goal                float64
}

func main() { measure.Main(run) }

func run(ctx context.Context) (err error) {
	nodes, err := realnode.Start(ctx, realnode.Options{Nodes: 3})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, nodes.Stop()) }()
	if _, err := nodes.LoadEtcd(ctx, "3.6"); err != nil {
		return err
	}
	if err := nodes.InstallDefaults(ctx); err != nil {
		return err
	}
	seconds := map[bool][]float64{}
	for i := -1; i < 2*rounds; i++ { // The first Etcd warms the nodes up.
		isInsecure := i%4 == 1 || i%4 == 2
		took, err := create(ctx, realnode.Etcd{Cluster: nodes, Namespace: "default", Name: fmt.Sprint("new", i+1)}, isInsecure)
		if err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "insecure: %t, Ready after %s\n", isInsecure, took.Round(time.Millisecond))
		if i >= 0 {
			seconds[isInsecure] = append(seconds[isInsecure], took.Seconds())
		}
	}
	result := row{"create an Etcd of three members", "s", "insecure: true", seconds[false], seconds[true], 1.2}
	return json.NewEncoder(os.Stdout).Encode([]row{result})
}

// create returns the time until the Etcd is Ready, and deletes it afterwards.
func create(ctx context.Context, e realnode.Etcd, isInsecure bool) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	if err := e.Cluster.Apply(ctx, fmt.Sprintf(manifest, e.Name, isInsecure)); err != nil {
		return 0, err
	}
	began := time.Now()
	err := cluster.Until(ctx, "the Etcd to be Ready", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && !meta.IsStatusConditionTrue(got.Status.Conditions, v1alpha1.ConditionReady) {
			err = errors.New(realnode.Describe(got))
		}
		return err
	})
	took := time.Since(began)
	return took, errors.Join(err, e.Cluster.Run(ctx, "", "delete", "-n", e.Namespace, "etcd/"+e.Name, "--cascade=foreground"))
}
