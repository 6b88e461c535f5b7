package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

// Members calls the etcd member on the node at an address.
type Members interface {
	Snapshot(ctx context.Context, address string) (io.ReadCloser, error)
	Standing(ctx context.Context, address string) (stored.Standing, error)
	Quorum(ctx context.Context, address string) (stored.Quorum, error)
	// SetFrozen makes the whole cluster reject writes, or accept them again.
	SetFrozen(ctx context.Context, address string, frozen bool) error
}

// SafetySnapshots saves the data that a restore replaces. It does not need the Kubernetes API.
type SafetySnapshots struct {
	Members   Members
	Store     store.Store
	Key       *snapshot.Key
	Inspector stored.Inspector
	Folder    *Folder
	Now       func() time.Time
}

const (
	// safetyCallTimeout bounds the calls that transfer no snapshot.
	safetyCallTimeout = 10 * time.Second
	// frozenPatience is shorter than a backup's, because etcd rejects writes meanwhile.
	frozenPatience = 5 * time.Minute
)

// Take stores a snapshot of one of the nodes, and returns its name. meta says whose snapshot it is. Without a
// quorum, it uses the most up-to-date member.
func (s SafetySnapshots) Take(ctx context.Context, meta snapshot.Meta, nodes []Node) (string, error) {
	return s.take(ctx, meta, nodes, true)
}

// Finalize stops etcd's writes, and returns the name of a snapshot with all that were acknowledged. That is the
// earlier safety snapshot if nothing has been written since. The writes stay stopped, even after an error.
func (s SafetySnapshots) Finalize(ctx context.Context, earlier string, nodes []Node) (string, error) {
	reading, cancel := context.WithTimeout(ctx, safetyCallTimeout)
	defer cancel()
	meta, err := (&stored.Beside{Store: s.Store, Key: s.Key}).Meta(reading, earlier)
	if err != nil {
		return "", fmt.Errorf("read the metadata of %s: %w", earlier, err)
	}
	revision, err := s.stopWrites(ctx, nodes)
	if err != nil {
		return "", err
	}
	if revision == meta.Revision {
		return earlier, nil
	}
	ctx, stop := progress.WithTimeout(ctx, frozenPatience)
	defer stop()
	meta.Signature = ""
	name, err := s.take(ctx, meta, nodes, false)
	return name, progress.Explain(ctx, err)
}

// stopWrites returns the last revision.
func (s SafetySnapshots) stopWrites(ctx context.Context, nodes []Node) (int64, error) {
	err := errors.New("etcd has no quorum, or port 2379 of the control plane nodes is unreachable")
	for _, n := range nodes {
		if err = s.Members.SetFrozen(ctx, n.Address, true); err != nil {
			continue
		}
		var quorum stored.Quorum
		if quorum, err = s.Members.Quorum(ctx, n.Address); err == nil {
			return quorum.Revision, nil
		}
	}
	return 0, err
}

// ResumeWrites lets etcd accept writes after Finalize. It has no effect on an etcd that accepts them.
func (s SafetySnapshots) ResumeWrites(ctx context.Context, nodes []Node) error {
	ctx, cancel := context.WithTimeout(ctx, safetyCallTimeout)
	defer cancel()
	errResumed := errors.New("another member has answered")
	ctx, finish := context.WithCancelCause(ctx)
	defer finish(nil)
	errs := parallel.Map(nodes, func(n Node) error {
		err := s.Members.SetFrozen(ctx, n.Address, false)
		if err == nil {
			finish(errResumed)
		}
		return err
	})
	if errors.Is(context.Cause(ctx), errResumed) {
		return nil
	}
	return errors.Join(errs...)
}

// Delete deletes a snapshot that Finalize has superseded. The metadata goes first, so that no listed snapshot lacks its data.
func (s SafetySnapshots) Delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, safetyCallTimeout)
	defer cancel()
	if err := s.Store.Delete(ctx, snapshot.MetaName(name)); err != nil {
		return err
	}
	return s.Store.Delete(ctx, name)
}

func (s SafetySnapshots) take(ctx context.Context, meta snapshot.Meta, nodes []Node, withoutQuorum bool) (string, error) {
	now, err := s.unusedSecond(ctx)
	if err != nil {
		return "", err
	}
	meta.Name, meta.Time, meta.KeyFingerprint = snapshot.SnapshotName(now), now, s.Key.Fingerprint()
	var sources []stored.Source
	for _, n := range nodes {
		sources = append(sources, stored.Source{
			Name:     n.Machine,
			Open:     func(ctx context.Context) (io.ReadCloser, error) { return s.Members.Snapshot(ctx, n.Address) },
			Standing: func(ctx context.Context) (stored.Standing, error) { return s.Members.Standing(ctx, n.Address) },
			Quorum:   func(ctx context.Context) (stored.Quorum, error) { return s.Members.Quorum(ctx, n.Address) },
		})
	}
	taking := stored.Taking{
		Store: s.Store, Key: s.Key, Inspector: s.Inspector, Scratch: filepath.Dir(s.Folder.SnapshotPath()), Now: s.Now, WithoutQuorum: withoutQuorum,
	}
	meta, err = taking.Take(ctx, meta, sources)
	return meta.Name, err
}

// unusedSecond returns the next second that names no snapshot, since a controller may take one too.
func (s SafetySnapshots) unusedSecond(ctx context.Context) (time.Time, error) {
	for at := s.Now().UTC().Truncate(time.Second); ; at = at.Add(time.Second) {
		_, err := s.Store.Stat(ctx, snapshot.SnapshotName(at))
		if errors.Is(err, store.ErrNotFound) {
			return at, nil
		}
		if err != nil {
			return at, err
		}
	}
}
