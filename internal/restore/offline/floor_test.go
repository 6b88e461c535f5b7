package offline

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/restore/prepare"
	"github.com/quorate/quorate/internal/snapshot"
)

// bumpRecorder ends a preparation once the revision would be raised.
type bumpRecorder struct {
	prepare.Worker
	bump int64
}

func (w *bumpRecorder) Reseal(_ context.Context, _, _ string, bump int64) (snapshot.Resealed, error) {
	w.bump = bump
	return snapshot.Resealed{}, errors.ErrUnsupported
}

func TestRestoredRevisionIsAboveEveryKnownOne(t *testing.T) {
	for highest := range 4 {
		known := []int64{10, 10, 10, 10}
		known[highest] = 900
		facts, worker := &preflight.Facts{}, &bumpRecorder{}
		facts.Found = &snapshot.Inspection{Revision: known[0]}
		facts.Meta = snapshot.Meta{Revision: known[1]}
		facts.Archive.Recorded.Revision = known[2]
		p := prepare.Preparation{Facts: facts, Worker: worker, Folder: &restore.Folder{}}
		_, err := p.Stage(t.Context(), "", known[3])
		if !errors.Is(err, errors.ErrUnsupported) || known[0]+worker.bump != 900+snapshot.RevisionBump {
			t.Errorf("%v: the revision rises by %d (%v)", known, worker.bump, err)
		}
	}
}
