package seed

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/internal/member/agent"
)

// The data of an earlier restore is given up only if that makes the difference.
func TestMakeRoom(t *testing.T) {
	const needed, replaced = 1000, 300
	for _, c := range []struct {
		free       int64
		fits, kept bool
	}{{1000, true, true}, {700, true, false}, {699, false, true}} {
		dataDir := t.TempDir()
		old := filepath.Join(dataDir, agent.ReplacedDir, "db")
		must(t, os.MkdirAll(filepath.Dir(old), 0o700))
		must(t, os.WriteFile(old, make([]byte, replaced), 0o600))
		err := makeRoom(dataDir, c.free, needed)
		if _, gone := os.Stat(old); (err == nil) != c.fits || (gone == nil) != c.kept {
			t.Errorf("%+v: %v, and the old data: %v", c, err, gone)
		}
	}
}
