package engine

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

const (
	// CheckEvery is how often the promise of a status is checked between two cycles. A listing costs too much for that.
	CheckEvery   = 2 * time.Minute
	checkTimeout = time.Minute
)

// promise is what a restore of the latest state needs, according to a cycle's status.
type promise struct {
	listener Listener
	store    store.Store
	// objects are those of the newest snapshot and of the recording's base. The recorded changes are younger, so a lifecycle rule
	// deletes them later.
	objects []string
	// keys are the fingerprints of the keys that the cycle has used.
	keys []string
}

// promise returns nil if the cycle has not read the store, which it reports.
func (c *cycle) promise() *promise {
	catalog := c.contents.catalog
	if catalog == nil {
		return nil
	}
	r := c.contents.repository()
	p := &promise{listener: c.in.Listener, store: r.Store, keys: r.Key.Fingerprints()}
	if newest := catalog.Newest(c.in.Clock.Now()); newest != nil {
		p.add(newest.Meta)
	}
	if recording := c.continuous.recording; recording != nil {
		if listed := recording.state().survey; listed != nil && listed.base != nil {
			p.add(*listed.base)
		}
	}
	return p
}

func (p *promise) add(m snapshot.Meta) {
	switch {
	case m.InParts:
		p.objects = append(p.objects, snapshot.PartsName(m.Name))
	case !slices.Contains(p.objects, m.Name):
		p.objects = append(p.objects, m.Name, snapshot.MetaName(m.Name))
	}
}

// holds is false after any error too. The next cycle says what is wrong.
func (p *promise) holds() bool {
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	if key, err := p.listener.CurrentKey(ctx); err != nil || !slices.Equal(key.Fingerprints(), p.keys) {
		return false
	}
	return !slices.ContainsFunc(p.objects, func(name string) bool {
		_, err := p.store.Stat(ctx, name)
		return err != nil
	})
}

// watch requests a cycle once a promise is broken. It ends the watch of the previous one, and p may be nil.
func (e *Engine) watch(p *promise) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.promised = p
	if e.nextCheck != nil {
		e.nextCheck.Stop()
	}
	if p != nil && !e.isClosed {
		e.nextCheck = time.AfterFunc(CheckEvery, func() { e.check(p) })
	}
}

func (e *Engine) check(p *promise) {
	holds := p.holds()
	e.mu.Lock()
	isCurrent := e.promised == p
	if isCurrent && holds {
		e.nextCheck.Reset(CheckEvery)
	}
	e.mu.Unlock()
	if isCurrent && !holds {
		p.listener.RequestCycle(0)
	}
}
