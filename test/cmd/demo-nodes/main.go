//go:build linux

// Command demo-nodes shows Quorate on real nodes: containerd, kubelets, kube-proxy and DNS
// on this machine, Quorate installed as its documentation says, and a transcript of kubectl
// commands and answers. Members run in containers; they grow and shrink while an application
// writes, and a node loses its power. It ends with 1 when an answer is not as expected.
// With -recovery, two of three volumes are destroyed instead, and the quorum is recovered.
// The transcript is also written to bin/demo-nodes.txt or bin/demo-recovery.txt.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/world/script"
)

var recovery = flag.Bool("recovery", false, "demonstrate recovery from a lost quorum")

func main() {
	flag.Parse()
	log.SetLogger(logr.Discard()) // the transcript says it all
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "demo-nodes:", err)
		os.Exit(1)
	}
}

var (
	// errWrong says that the demonstration went through and showed something else.
	errWrong = errors.New("some steps had unexpected results: see the lines marked ✗")
	// errMissing says that this machine cannot run nodes.
	errMissing = errors.New("this machine lacks")
)

func run(ctx context.Context) (err error) {
	if missing := realnode.Missing(); missing != "" {
		return fmt.Errorf("%w %s (make demo has no such requirements)", errMissing, missing)
	}
	began := time.Now()
	c, err := realnode.Start(ctx, realnode.Options{Nodes: 5})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Stop()) }()
	version, err := load(ctx, c)
	if err != nil {
		return err
	}
	name := "demo-nodes.txt"
	if *recovery {
		name = "demo-recovery.txt"
	}
	kept, err := os.Create(filepath.Join(c.Root(), "bin", name))
	if err != nil {
		return fmt.Errorf("create the transcript file: %w", err)
	}
	defer func() { err = errors.Join(err, kept.Close()) }()
	return play(ctx, c, version, began, []*script.Transcript{{To: os.Stdout, Colours: script.Colourful(os.Stdout)}, {To: kept}})
}

// load brings the images to the nodes, as kind load image-archive does, and answers etcd's release.
func load(ctx context.Context, c *realnode.Cluster) (string, error) {
	fmt.Fprintln(os.Stderr, "nodes: loading the images of Quorate and etcd …")
	name, err := c.ManagerImage(ctx, filepath.Join(c.Root(), folder))
	if err != nil {
		return "", err
	}
	if _, err := c.LoadProduct(ctx, c.Root(), name); err != nil {
		return "", err
	}
	return c.LoadEtcd(ctx, "3.7")
}

func play(ctx context.Context, c *realnode.Cluster, version string, began time.Time, transcripts []*script.Transcript) error {
	ready := time.Now()
	s := &stage{cluster: c, etcd: realnode.Etcd{Cluster: c, Namespace: "default", Name: "orders"}}
	player := &script.Player{Stage: s}
	for _, t := range transcripts {
		player.Tellers = append(player.Tellers, t)
	}
	result, err := player.Play(ctx, s.sections(version))
	if err != nil {
		return fmt.Errorf("%w%s", err, c.Logs())
	}
	for _, t := range transcripts {
		t.End(result, time.Since(ready), ready.Sub(began))
	}
	if result.Wrong > 0 {
		return errWrong
	}
	return nil
}
