//go:build linux

package main

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/test/harness/realnode"
)

// product is Quorate on real nodes, with an object store in a pod.
type product struct {
	nodes    *realnode.Cluster
	version  string
	identity *age.X25519Identity
	door     net.Listener
}

func startProduct(ctx context.Context) (_ *product, err error) {
	p := &product{}
	if p.nodes, err = realnode.Start(ctx, realnode.Options{Nodes: 5}); err != nil {
		return nil, err
	}
	if err := p.install(ctx); err != nil {
		return nil, errors.Join(err, p.stop())
	}
	return p, nil
}

func (p *product) install(ctx context.Context) (err error) {
	if p.version, err = p.nodes.LoadEtcd(ctx, "3.7"); err != nil {
		return err
	}
	if err := p.nodes.InstallDefaults(ctx); err != nil {
		return err
	}
	// The nodes' disk is that of the whole machine, and their kubelets evict only below 1%.
	err = p.nodes.Run(ctx, "", "-n", "quorate-system", "patch", "deployment/quorate-manager", "--type=json", "-p",
		`[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--keep-free-percent=1"}]`)
	if err != nil {
		return err
	}
	if err := p.loadTools(ctx); err != nil {
		return err
	}
	if p.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	store, err := p.nodes.StartStore(ctx, p.identity.String())
	if err := errors.Join(err, p.nodes.WaitManager(ctx)); err != nil {
		return err
	}
	p.door, err = p.nodes.Forward(store)
	return err
}

func (p *product) stop() error {
	if p.door != nil {
		_ = p.door.Close() // Nothing uses it any more.
	}
	return p.nodes.Stop()
}

// anonymous finds the memory that no file backs in memory.stat, with either version of cgroups.
var anonymous = regexp.MustCompile(`(?m)^(?:total_rss|anon) (\d+)$`)

// watchMemory samples the anonymous memory of the manager's pods, with their children. peak returns the largest, in MiB.
func (p *product) watchMemory(ctx context.Context) (peak func() float64) {
	var pods corev1.PodList
	var files []string
	_ = p.nodes.Client.List(ctx, &pods, client.MatchingLabels{"app.kubernetes.io/component": "manager"}) // The peak is 0 then.
	_ = filepath.WalkDir("/sys/fs/cgroup", func(path string, _ fs.DirEntry, _ error) error {
		for _, pod := range pods.Items {
			if strings.HasSuffix(path, string(pod.UID)+"/memory.stat") {
				files = append(files, path)
			}
		}
		return nil
	})
	ctx, cancel := context.WithCancel(ctx)
	result := make(chan float64)
	go func() {
		most := 0.0
		for pause.For(ctx, 50*time.Millisecond) == nil {
			for _, file := range files {
				content, _ := os.ReadFile(file)
				if found := anonymous.FindSubmatch(content); found != nil {
					bytes, _ := strconv.ParseFloat(string(found[1]), 64)
					most = max(most, bytes/(1<<20))
				}
			}
		}
		result <- most
	}()
	return func() float64 { cancel(); return <-result }
}
