package restore

import (
	"context"
	"testing"

	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/recorder"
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
