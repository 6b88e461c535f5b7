//go:build linux

package realnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Writer writes keys to an Etcd one after the other, and knows which were acknowledged.
type Writer struct {
	// Etcd is the cluster that Check reads from.
	Etcd Etcd

	client *clientv3.Client
	acked  atomic.Int64
	pause  atomic.Int64
	member atomic.Uint64
	last   atomic.Value // the last refusal, as text
	cancel context.CancelFunc
	done   chan struct{}
}

const (
	writerPrefix = "/writer/"
	// putTimeout is longer than an election.
	putTimeout = 5 * time.Second
	// writesEvery leaves the machine's time to the cluster.
	writesEvery = 10 * time.Millisecond
)

var errLost = errors.New("acknowledged keys are missing")

// Write begins to write.
func (e Etcd) Write(ctx context.Context) (*Writer, error) {
	c, err := e.Connect(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	w := &Writer{Etcd: e, client: c, cancel: cancel, done: make(chan struct{})}
	go w.run(ctx)
	return w, nil
}

func (w *Writer) run(ctx context.Context) {
	defer close(w.done)
	ticker := time.NewTicker(cmp.Or(w.Etcd.WritesEvery, writesEvery))
	defer ticker.Stop()
	for acked := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		put, stop := context.WithTimeout(ctx, putTimeout)
		// One that failed is written again: only what was acknowledged counts.
		if r, err := w.client.Put(put, fmt.Sprintf("%s%08d", writerPrefix, w.acked.Load()), "there"); err == nil {
			w.member.Store(r.Header.GetMemberId())
			w.pause.Store(max(w.pause.Load(), int64(time.Since(acked))))
			acked = time.Now()
			w.acked.Add(1)
		} else {
			w.last.Store(err.Error())
			w.reconnect(ctx)
		}
		stop()
	}
}

// reconnect keeps the old client unless there are credentials to reload, and they work.
func (w *Writer) reconnect(ctx context.Context) {
	if w.Etcd.Reload == nil {
		return
	}
	if c, err := w.connect(ctx); err == nil {
		_ = w.client.Close() // Its last call has failed.
		w.client = c
	}
}

func (w *Writer) connect(ctx context.Context) (_ *clientv3.Client, err error) {
	e := w.Etcd
	if e.Reload != nil {
		if e, err = e.Reload.Load(ctx); err != nil {
			return nil, err
		}
	}
	return e.Connect(ctx)
}

// Acknowledged is how many keys are written by now.
func (w *Writer) Acknowledged() int { return int(w.acked.Load()) }

// Member returns the ID of the member that acknowledged the last key.
func (w *Writer) Member() uint64 { return w.member.Load() }

// LongestPause is the longest time between two acknowledged writes since it was last asked for.
func (w *Writer) LongestPause() time.Duration { return time.Duration(w.pause.Swap(0)) }

// LastFailure says why a key was not acknowledged most recently. It is empty if all were.
func (w *Writer) LastFailure() string {
	text, _ := w.last.Load().(string)
	return text
}

// Stop ends the writing.
func (w *Writer) Stop() error {
	w.cancel()
	<-w.done
	return w.client.Close()
}

// Check wants every acknowledged key to be there. It connects anew, so that it may come after
// anything that happened to the Etcd.
func (w *Writer) Check(ctx context.Context) error {
	c, err := w.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // nothing is written by closing
	acknowledged := int64(w.Acknowledged())
	last := fmt.Sprintf("%s%08d", writerPrefix, acknowledged)
	r, err := c.Get(ctx, writerPrefix, clientv3.WithRange(last), clientv3.WithCountOnly())
	if err != nil {
		return fmt.Errorf("count the keys: %w", err)
	}
	if acknowledged == 0 || r.Count != acknowledged {
		return fmt.Errorf("%w: %d of %d are there", errLost, r.Count, acknowledged)
	}
	return nil
}
