package running

import (
	"context"
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/restore"
)

// writes models the clients of the old etcd, who write whenever they can, and the safety snapshots.
type writes struct {
	frozen       bool
	acknowledged int
	// compacted is the last write that no watch can send.
	compacted int
	snapshots map[string]savedWrites
}

// savedWrites is a safety snapshot. A whole one is its own base.
type savedWrites struct {
	base string
	last int
}

// saver is the Safety of one process. Each of its steps is a point of the crash matrix.
type saver struct {
	p *process
	// base is set while the changes since that snapshot are being recorded.
	base string
}

func (s *saver) step(name string, nodes []restore.Node, act func(*writes)) error {
	return s.p.do("safety/"+name, errGone, func() error {
		w := s.p.w
		if len(nodes) == 0 || !w.alive(w.lineages[0]) || w.at.Before(w.store.awayUntil) {
			return errGone
		}
		act(&w.writes)
		return nil
	})
}

func (s *saver) store(step, base string, nodes []restore.Node) (name string, err error) {
	err = s.step(step, nodes, func(w *writes) {
		name = fmt.Sprint(step, " ", len(s.p.calls.points))
		if base == "" {
			base = name
		}
		w.snapshots[name] = savedWrites{base, w.acknowledged}
	})
	return name, err
}

func (s *saver) CatchUp(_ context.Context, earlier string, nodes []restore.Node) (string, error) {
	err := s.step("Watch", nodes, func(w *writes) {
		if was := w.snapshots[earlier]; was.last >= w.compacted {
			s.base = was.base
		}
	})
	if err != nil || s.base != "" {
		return earlier, err
	}
	name, err := s.store("TakeBase", "", nodes)
	if err != nil {
		return earlier, err
	}
	s.base = name
	return name, nil
}

func (s *saver) Finalize(_ context.Context, _ string, nodes []restore.Node) (string, error) {
	if err := s.step("Freeze", nodes, func(w *writes) { w.frozen = true }); err != nil {
		return "", err
	}
	if s.base != "" {
		if name, err := s.store("WriteRecord", s.base, nodes); err == nil {
			return name, nil
		}
	}
	return s.store("TakeWhole", "", nodes)
}

func (s *saver) ResumeWrites(_ context.Context, nodes []restore.Node) error {
	return s.step("Thaw", nodes, func(w *writes) { w.frozen = false })
}

func (s *saver) Supersede(_ context.Context, earlier, name string) error {
	return s.p.do("safety/Supersede", errGone, func() error {
		all := s.p.w.writes.snapshots
		for _, old := range []string{all[earlier].base, earlier} {
			if old != name && old != all[name].base {
				delete(all, old)
			}
		}
		return nil
	})
}

func (s *saver) SaveDisks(
	_ context.Context, _ string, _ []restore.DiskRecord, nodes []restore.Node,
) (name string, records []restore.DiskRecord, err error) {
	err = s.p.do("safety/SaveDisks", errGone, func() error {
		w := s.p.w
		name = fmt.Sprint("disk ", len(s.p.calls.points))
		for _, n := range nodes {
			if w.node(n.Machine).silent || w.at.Before(w.store.awayUntil) {
				return errGone
			}
			records = append(records, restore.DiskRecord{Address: n.Address, Snapshot: name})
		}
		w.writes.snapshots[name] = savedWrites{name, w.writes.acknowledged}
		return nil
	})
	return name, records, err
}

func (*saver) Close() {}

// checkUndo wants the safety snapshot to exist, and to have every acknowledged write or a warning.
func (p *play) checkUndo(t *testing.T) {
	t.Helper()
	w, pinned := p.w.writes, p.result.Marker.Pinned
	saved := w.snapshots[pinned.Undo]
	switch _, ok := w.snapshots[saved.base]; {
	case !ok:
		t.Errorf("%s: safety snapshot %q or its base is gone", p.named(), pinned.Undo)
	case saved.last != w.acknowledged && pinned.UndoWarning == "":
		t.Errorf("%s: safety snapshot %q has %d of %d writes, and no warning", p.named(), pinned.Undo, saved.last, w.acknowledged)
	case pinned.UndoWarning != "" && (p.fault.kind == "" || p.fault.kind == "away"):
		t.Errorf("%s: nothing went wrong with etcd, but: %s", p.named(), pinned.UndoWarning)
	}
}
