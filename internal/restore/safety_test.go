package restore

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
)

func TestFailedFinalizeKeepsTheRecorder(t *testing.T) {
	empty, err := store.NewFolder(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	started, err := recorder.Start(recorder.Config{
		Archive: changes.Archive{Store: empty, Scratch: t.TempDir()}, Interval: segmentInterval,
		Sources: func(context.Context) ([]recorder.Source, error) { return nil, errNoQuorum },
	})
	if err != nil {
		t.Fatal(err)
	}
	s := &SafetySnapshots{Store: empty, saving: &recorder.Saving{Recorder: started}}
	defer s.Close()
	if _, err := s.Finalize(t.Context(), "etcd-20300102T020000Z.snapshot.age", nil); err == nil || s.saving == nil {
		t.Errorf("got the error %v and the recording %v, want both", err, s.saving)
	}
}

// failingMembers is an etcd at revision 7, which acknowledges one more write just before the writes stop.
type failingMembers struct {
	Members
	// stopFails and readFails are the addresses at which SetFrozen and Quorum fail.
	stopFails, readFails []string
	frozen               bool
}

func (m *failingMembers) SetFrozen(_ context.Context, address string, frozen bool) error {
	if slices.Contains(m.stopFails, address) {
		return errNoQuorum
	}
	m.frozen = frozen
	return nil
}

func (m *failingMembers) Quorum(_ context.Context, address string) (stored.Quorum, error) {
	switch {
	case slices.Contains(m.readFails, address):
		return stored.Quorum{}, errNoQuorum
	case m.frozen:
		return stored.Quorum{Revision: 8}, nil
	}
	return stored.Quorum{Revision: 7}, nil
}

func TestLastRevisionIsReadOnlyAfterTheWritesHaveStopped(t *testing.T) {
	nodes := []Node{{Address: "a"}, {Address: "b"}, {Address: "c"}}
	for name, c := range map[string]struct {
		stopFails, readFails []string
		want                 int64
		err                  error
	}{
		"nothing fails":                    {want: 8},
		"the stop fails at the first node": {stopFails: []string{"a"}, want: 8},
		"the read fails at the first node": {readFails: []string{"a"}, want: 8},
		"only the last node does both":     {stopFails: []string{"a"}, readFails: []string{"b"}, want: 8},
		"the stop fails at every node":     {stopFails: []string{"a", "b", "c"}, err: errNoQuorum},
		"the read fails at every node":     {readFails: []string{"a", "b", "c"}, err: errNoQuorum},
	} {
		s := &SafetySnapshots{Members: &failingMembers{stopFails: c.stopFails, readFails: c.readFails}}
		if got, err := s.stopWrites(t.Context(), nodes); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: got revision %d and %v, want %d and %v", name, got, err, c.want, c.err)
		}
	}
}
