package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/talos"
)

// Members calls the etcd member on the node at an address.
type Members interface {
	Snapshot(ctx context.Context, address string) (io.ReadCloser, error)
	Standing(ctx context.Context, address string) (stored.Standing, error)
	Quorum(ctx context.Context, address string) (stored.Quorum, error)
	// Watchable returns the member for a recorder.
	Watchable(n Node) recorder.Source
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

	// saving is set from CatchUp until Close.
	saving *recorder.Saving
}

const (
	// safetyCallTimeout bounds the calls that transfer no snapshot.
	safetyCallTimeout = 10 * time.Second
	// frozenPatience is shorter than a backup's, because etcd rejects writes meanwhile.
	frozenPatience = 5 * time.Minute
	// incompleteSuffix follows the restore's name in the undoOf of a first part. Every release then still keeps
	// that snapshot for a week and never restores it by default, and nobody takes it for the safety snapshot.
	incompleteSuffix = "/incomplete"
	// maxUndoOf is what the API allows.
	maxUndoOf = 253
)

var errNoQuorum = errors.New("etcd has no quorum, or port 2379 of the control plane nodes is unreachable")

// Take stores a snapshot of one of the nodes, and returns its name. meta says whose snapshot it is. It needs a quorum.
func (s *SafetySnapshots) Take(ctx context.Context, meta snapshot.Meta, nodes []Node) (string, error) {
	meta, err := s.take(ctx, meta, nodes)
	return meta.Name, err
}

// Finalize stops etcd's writes, and returns the name of a snapshot with all that were acknowledged. After CatchUp,
// it only has to store the last changes. If those cannot be used, it takes a whole snapshot. The writes stay
// stopped, even after an error. The recording then continues too, so that another attempt needs no whole snapshot.
func (s *SafetySnapshots) Finalize(ctx context.Context, earlier string, nodes []Node) (_ string, err error) {
	defer func() {
		if err == nil {
			s.Close()
		}
	}()
	was, err := s.find(ctx, earlier)
	if err != nil {
		return "", err
	}
	revision, err := s.stopWrites(ctx, nodes)
	if err != nil {
		return "", err
	}
	if name, ok := s.saveChanges(ctx, was.Meta(), revision); ok {
		return name, nil
	}
	meta, err := s.retake(ctx, was.Meta(), nodes)
	return meta.Name, err
}

// find returns a safety snapshot, which may be in parts.
func (s *SafetySnapshots) find(ctx context.Context, name string) (changes.Point, error) {
	ctx, cancel := context.WithTimeout(ctx, safetyCallTimeout)
	defer cancel()
	p, err := changes.Archive{Store: s.Store, Key: s.Key}.Named(ctx, name)
	if err != nil {
		return p, fmt.Errorf("read the metadata of %s: %w", name, err)
	}
	return p, nil
}

// retake takes a whole snapshot for the same restore as an earlier one.
func (s *SafetySnapshots) retake(ctx context.Context, earlier snapshot.Meta, nodes []Node) (snapshot.Meta, error) {
	ctx, stop := progress.WithTimeout(ctx, frozenPatience)
	defer stop()
	earlier.Signature, earlier.Lineage = "", nil // A new lineage would need a listing of the store, while the writes may be stopped.
	meta, err := s.take(ctx, earlier, nodes)
	return meta, progress.Explain(ctx, err)
}

// stopWrites returns the last revision.
func (s *SafetySnapshots) stopWrites(ctx context.Context, nodes []Node) (int64, error) {
	err := errNoQuorum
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
func (s *SafetySnapshots) ResumeWrites(ctx context.Context, nodes []Node) error {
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

// Supersede leaves one snapshot that claims to undo the restore, once the marker names it instead of an earlier one.
// It deletes what that snapshot does not need, and marks its first part as incomplete. Segments are left to the
// backup's retention, because a continuous backup may use them too.
func (s *SafetySnapshots) Supersede(ctx context.Context, earlier, name string) error {
	ctx, cancel := context.WithTimeout(ctx, safetyCallTimeout)
	defer cancel()
	was, err := s.find(ctx, earlier)
	if err != nil {
		return err
	}
	is, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	if is.Parts != nil {
		if err := s.markIncomplete(ctx, is.Base); err != nil {
			return err
		}
	} else if earlier == name {
		return nil
	}
	// A process that died may have left a record that no marker names.
	records, err := s.archive(is.Base).ListParts(ctx)
	if err != nil {
		return err
	}
	var unused []string
	for _, r := range records {
		if r.Name != name && (r.Name == earlier || r.Base.Name == was.Base.Name) {
			unused = append(unused, snapshot.PartsName(r.Name))
		}
	}
	if was.Base.Name != is.Base.Name { // The data goes first, because a backup prunes only metadata that is left alone.
		unused = append(unused, was.Base.Name, snapshot.MetaName(was.Base.Name))
	}
	for _, object := range unused {
		if err := s.Store.Delete(ctx, object); err != nil {
			return err
		}
	}
	return nil
}

func (s *SafetySnapshots) markIncomplete(ctx context.Context, base snapshot.Meta) error {
	base.MarkFirstPart(base.UndoOf)
	base.UndoOf = fmt.Sprintf("%.*s%s", maxUndoOf-len(incompleteSuffix), base.UndoOf, incompleteSuffix)
	data, err := base.Sign(s.Key)
	if err == nil {
		_, err = s.Store.Put(ctx, snapshot.MetaName(base.Name), bytes.NewReader(data))
	}
	return err
}

func (s *SafetySnapshots) archive(of snapshot.Meta) changes.Archive {
	return changes.Archive{Store: s.Store, Key: s.Key, Owner: changes.OwnerOf(of), Scratch: s.scratch()}
}

func (s *SafetySnapshots) scratch() string { return filepath.Dir(s.Folder.SnapshotPath()) }

func (s *SafetySnapshots) take(ctx context.Context, meta snapshot.Meta, nodes []Node) (snapshot.Meta, error) {
	now, err := stored.FreeSecond(ctx, s.Store, s.Now().UTC().Truncate(time.Second), time.Second) // A controller may take a snapshot too.
	if err != nil {
		return snapshot.Meta{}, err
	}
	meta.Name, meta.Time, meta.KeyFingerprint = snapshot.SnapshotName(now), now, s.Key.Fingerprint()
	var sources []stored.Source
	for _, n := range nodes {
		sources = append(sources, stored.Source{
			Name:     n.Machine,
			Open:     func(ctx context.Context) (io.ReadCloser, error) { return s.Members.Snapshot(ctx, n.Address) },
			Standing: func(ctx context.Context) (stored.Standing, error) { return s.Members.Standing(ctx, n.Address) },
			Quorum:   func(ctx context.Context) (stored.Quorum, error) { return s.Members.Quorum(ctx, n.Address) },
			IsDown:   talos.IsDown,
		})
	}
	return s.Taking().Take(ctx, meta, sources)
}

// Taking returns how the safety snapshots are stored.
func (s *SafetySnapshots) Taking() stored.Taking {
	return stored.Taking{Store: s.Store, Key: s.Key, Inspector: s.Inspector, Scratch: s.scratch(), Now: s.Now}
}
