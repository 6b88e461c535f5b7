package etcd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// writer writes keys one after the other, each until it is acknowledged.
type writer struct {
	p        *plant
	urls     []string
	prefix   string
	acked    atomic.Int64
	stalls   atomic.Int64 // calls that nobody answered within putTimeout
	rejected atomic.Int64 // calls that met a write stop
	cancel   context.CancelFunc
	done     chan struct{}
}

// putTimeout is longer than an election.
const putTimeout = 5 * time.Second

const (
	// writeEvery keeps writers from taking the disk from the control plane that runs beside them.
	writeEvery = 20 * time.Millisecond
	// leisurelyWriteEvery still puts ten writes into the shortest election. Writes would otherwise take
	// most of the processor time of a plant that waits.
	leisurelyWriteEvery = 100 * time.Millisecond
)

// write starts a writer at the given URLs; through the Etcd's client Service if there are
// none.
func (p *plant) write(urls ...string) *writer {
	p.t.Helper()
	ctx, cancel := context.WithCancel(p.t.Context())
	// The keys of an earlier writer would hide lost writes.
	w := &writer{p: p, urls: urls, prefix: "/writer/" + rand.Text() + "/", cancel: cancel, done: make(chan struct{})}
	p.t.Cleanup(cancel)
	c := p.client(urls...)
	go func() {
		defer close(w.done)
		pace := time.NewTicker(writeEvery)
		defer pace.Stop()
		if p.leisurely {
			pace.Reset(leisurelyWriteEvery)
		}
		for ctx.Err() == nil {
			<-pace.C
			call, stop := context.WithTimeout(ctx, putTimeout)
			_, err := c.Put(call, fmt.Sprint(w.prefix, w.acked.Load()), "x")
			switch {
			case err == nil:
				w.acked.Add(1)
			case errors.Is(err, rpctypes.ErrCorrupt):
				w.rejected.Add(1)
			case call.Err() != nil && ctx.Err() == nil:
				w.stalls.Add(1)
			}
			stop()
		}
	}()
	return w
}

// kept ends the writer and checks that every key that it was told of is there.
func (w *writer) kept() {
	w.p.t.Helper()
	w.cancel()
	<-w.done
	n := int(w.acked.Load())
	if n == 0 {
		w.p.t.Error("nothing was written")
	}
	there := map[string]bool{}
	c := w.p.client(w.urls...)
	ctx, cancel := context.WithTimeout(w.p.t.Context(), 20*time.Second)
	defer cancel()
	response, err := c.Get(ctx, w.prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	must(w.p.t, err)
	for _, kv := range response.Kvs {
		there[string(kv.Key)] = true
	}
	for i := range n {
		if key := fmt.Sprint(w.prefix, i); !there[key] {
			w.p.t.Errorf("%s was acknowledged and is not there", key)
		}
	}
}
