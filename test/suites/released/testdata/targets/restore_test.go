package restore

import "testing"

func TestTargetIsRefused(t *testing.T) {
	if _, err := newBench(t).prepare(); err != nil {
		t.Fatalf("with the snapshot's name: %v", err)
	}
	b := newBench(t)
	b.order.Operation.Spec.EtcdRestore.Snapshot = ""
	if m, err := b.prepare(); err == nil || len(b.left()) > 0 {
		t.Errorf("without it: got the marker %+v, and %q", m, b.left())
	}
}
