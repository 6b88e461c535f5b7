package disk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestWriteFileReplacesCompletelyOrNotAtAll(t *testing.T) {
	for name, c := range map[string]struct {
		after func(*os.File) error
		err   error
		want  string
	}{
		"success":        {func(*os.File) error { return nil }, nil, "new"},
		"a failed write": {func(*os.File) error { return io.ErrShortWrite }, io.ErrShortWrite, "old"},
		"a failed sync":  {(*os.File).Close, os.ErrClosed, "old"},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "file")
		if err := os.WriteFile(path, []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := WriteFile(path, func(file *os.File) error {
			_, err := file.WriteString("new")
			return errors.Join(err, c.after(file))
		})
		content, _ := os.ReadFile(path)
		entries, _ := os.ReadDir(dir)
		if !errors.Is(err, c.err) || string(content) != c.want || len(entries) != 1 {
			t.Errorf("%s: got %v, the content %q and the files %v", name, err, content, entries)
		}
		if errors.Is(err, os.ErrClosed) && !strings.HasPrefix(err.Error(), "sync ") {
			t.Errorf("%s: got %v, want the error of the sync first", name, err)
		}
		if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode() != 0o600 {
			t.Errorf("%s: got %v and %v, want the mode 0600", name, info, err)
		}
	}
}
