// Command demo starts a control plane on this machine, installs Quorate as it is shipped, and tells one story with real etcd members:
// the gate refuses dangerous requests, the controller scales the cluster in, and one manifest protects a chart's etcd.
// With -checks, it plays the full list of admission checks instead. It exits with 1 if a result is not as expected.
// The transcript is also written to bin/demo.txt.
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

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

func main() {
	checks := flag.Bool("checks", false, "play the full list of admission checks instead of the story")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *checks); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

var errUnexpected = errors.New("some steps had unexpected results: see the lines marked ✗")

func run(ctx context.Context, checks bool) (err error) {
	began := time.Now()
	// The checks write the Etcd's status themselves, so no controller may run beside them.
	play, options := playChecks, world.Options{Cluster: cluster.Options{ControllerManager: true}}
	if !checks {
		play, options.Nodes, options.Controllers = playStory, true, true
		options.EtcdMinors = []string{"3.6"} // The default version of an Etcd.
	}
	w, err := world.Start(ctx, options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Stop()) }()
	file, err := os.Create(filepath.Join(w.Root, "bin", "demo.txt"))
	if err != nil {
		return fmt.Errorf("create the transcript file: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()

	transcripts := []*script.Transcript{{To: os.Stdout, Colours: script.Colourful(os.Stdout)}, {To: file}}
	ready := time.Now()
	result, err := play(ctx, w, transcripts)
	if err != nil {
		return fmt.Errorf("%w%s", err, w.Logs())
	}
	for _, t := range transcripts {
		t.End(result, time.Since(ready), ready.Sub(began))
	}
	if result.Wrong > 0 {
		return errUnexpected
	}
	return nil
}

func playChecks(ctx context.Context, w *world.World, transcripts []*script.Transcript) (script.Result, error) {
	player := &script.Player{Stage: w}
	for _, t := range transcripts {
		player.Tellers = append(player.Tellers, t)
	}
	return player.Play(ctx, script.All())
}
