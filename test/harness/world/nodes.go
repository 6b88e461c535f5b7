package world

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/test/harness/fakenode"
	"github.com/quorate/quorate/test/harness/fakenode/wrap"
)

// startNodes plays the nodes, if they are wanted. The managers find members by the
// nodes' name server: its address reaches them by their environment.
func (w *World) startNodes(ctx context.Context) error {
	if !w.options.Nodes {
		return nil
	}
	programs, err := fakenode.Wrapped(ctx, w.options.Progress, w.options.EtcdMinors...)
	if err != nil {
		return err
	}
	if w.Kubelet, err = w.AddUser("system:node:fake", "system:masters"); err != nil {
		return err
	}
	var names []string
	for i := range w.options.NodeCount {
		names = append(names, fmt.Sprint("node-", i))
	}
	w.Nodes, err = fakenode.Start(ctx, fakenode.Options{
		Config: w.Kubelet.Config, Dir: filepath.Join(w.Dir, "nodes"), Nodes: names, Programs: programs, ProbeEvery: time.Second,
	})
	if err != nil {
		return err
	}
	if w.Binary == "" {
		if w.Binary, err = programs("quorate", []string{"quorate"}); err != nil {
			return err
		}
	}
	if err := os.Setenv(wrap.DNSVariable, w.Nodes.DNS()); err != nil {
		return fmt.Errorf("tell the managers of the name server: %w", err)
	}
	return nil
}
