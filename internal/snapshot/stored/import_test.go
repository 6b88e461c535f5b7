package stored

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
)

// The Taking has neither a store nor a worker, so none of these files may get that far.
func TestImportNamesWhatAFileIsInstead(t *testing.T) {
	database := strings.Repeat("\x00", boltMagicOffset) + boltMagic + strings.Repeat("\x00", 4096-boltMagicOffset-len(boltMagic))
	for content, want := range map[string]string{
		"":                                    "is empty",
		"\x1f\x8b\x08":                        "gunzip",
		"\x28\xb5\x2f\xfd":                    "unzstd",
		strings.Repeat("\x00", 257) + "ustar": "tar archive",
		"age-encryption.org/v1\n":             "is encrypted",
		"\xff\xfe\x00\x00":                    "PowerShell",
		"Snapshot saved at snapshot.db\n":     "is not an etcd snapshot",
		database:                              "has no checksum",
		database[:3000]:                       "is truncated",
	} {
		path := filepath.Join(t.TempDir(), "snapshot.db")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := (Taking{}).Import(t.Context(), snapshot.Meta{}, path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got %v, want %q", content, err, want)
		}
	}
}
