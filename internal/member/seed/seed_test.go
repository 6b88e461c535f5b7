package seed

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/staged"
)

// The old data may be the only copy, so it stays even if the seed would fit without it.
func TestSeedKeepsOldData(t *testing.T) {
	dataDir := t.TempDir()
	old := filepath.Join(dataDir, agent.ReplacedDir, "db")
	must(t, os.MkdirAll(filepath.Dir(old), 0o700))
	must(t, os.WriteFile(old, nil, 0o600))
	must(t, os.Truncate(old, 200<<30)) // The file is sparse.
	free, err := disk.Free(dataDir)
	must(t, err)
	err = save(t.Context(), filepath.Join(dataDir, agent.SeedDir, "db"), strings.NewReader(""), int64(free)+100<<30)
	if _, gone := os.Stat(old); gone != nil || err == nil || !strings.Contains(err.Error(), "status.lineage.oldData") {
		t.Errorf("got %v, and the old data: %v", err, gone)
	}
}

func TestOneSeedJobAtATime(t *testing.T) {
	s, log := newStaging(t, []byte("no database")), slog.New(slog.DiscardHandler)
	s.job.Stage = nil
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	second := make(chan error, 1)
	s.serve = func(w http.ResponseWriter, _ *http.Request, _ []byte) {
		_, err := s.job.Run(impatient, s.dataDir, s.identity, log)
		second <- err
		w.WriteHeader(http.StatusForbidden)
	}
	if _, err := s.job.Run(t.Context(), s.dataDir, s.identity, log); len(second) == 0 {
		t.Fatalf("the first job did not reach the store: %v", err)
	}
	if err := <-second; !errors.Is(err, staged.ErrLocked) {
		t.Errorf("a second job ran during the download of the first: %v", err)
	}
	unlock, err := staged.LockSeed(s.dataDir)
	must(t, err)
	unlock()
}
