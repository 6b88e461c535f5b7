package stored

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/internal/testing/sample"
)

func gzipped(content string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write([]byte(content)) // A buffer takes everything.
	_ = w.Close()
	return out.String()
}

func zstdCompressed(content string) string {
	encoder, _ := zstd.NewWriter(nil) // Only an option can be wrong.
	return string(encoder.EncodeAll([]byte(content), nil))
}

func zipped(content string, names ...string) string {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, name := range names {
		entry, _ := w.Create(name)
		_, _ = entry.Write([]byte(content)) // A directory takes nothing.
	}
	_ = w.Close()
	return out.String()
}

func withFlippedBit(content string, offset int) string {
	changed := []byte(content)
	changed[offset] ^= 1
	return string(changed)
}

// openContent opens a file with a scratch directory that must be empty when the test ends.
func openContent(ctx context.Context, t *testing.T, content string, o FileOptions) (*File, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "snapshot.db")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	o.Scratch = t.TempDir()
	t.Cleanup(func() {
		left, err := os.ReadDir(o.Scratch)
		if kept, _ := os.ReadFile(path); err != nil || len(left) > 0 || string(kept) != content {
			t.Errorf("the file was changed, or %v is left: %v", left, err)
		}
	})
	return OpenFile(ctx, path, o)
}

func TestOpenFileGivesAPlainSnapshot(t *testing.T) {
	plain := string(sample.Plain(t))
	database := plain[:len(plain)-32]
	for name, c := range map[string]struct {
		content    string
		isDatabase bool
	}{
		"plain":               {plain, false},
		"gzip":                {gzipped(plain), false},
		"zstd":                {zstdCompressed(plain), false},
		"pzstd":               {pzstdMagic + "\x00\x00\x00\x00" + zstdCompressed(plain[:999]) + zstdCompressed(plain[999:]), false},
		"ZIP":                 {zipped(plain, "etcd-snapshot-server-1-1893596645"), false},
		"ZIP from macOS":      {zipped(plain, "dir/", "dir/db", "__MACOSX/dir/._db"), false},
		"ZIP with a far path": {zipped(plain, "../../db"), false},
		"database":            {database, true},
		"packed database":     {gzipped(database), true},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := openContent(t.Context(), t, c.content, FileOptions{MemberDatabase: true})
			if err != nil {
				t.Fatal(err)
			}
			got, err := os.ReadFile(f.Path)
			if err := errors.Join(err, f.Close()); err != nil || string(got) != plain || f.MemberDatabase != c.isDatabase {
				t.Errorf("got %d of %d bytes in %+v: %v", len(got), len(plain), f, err)
			}
		})
	}
}

func TestOpenFileNamesWhatAFileIsInstead(t *testing.T) {
	plain := string(sample.Plain(t))
	database, tar := plain[:len(plain)-32], strings.Repeat("\x00", 257)+"ustar"
	page := os.Getpagesize()
	packed, archive := gzipped(plain), zipped(plain, "db")
	frame := zstdCompressed(plain)
	member := FileOptions{MemberDatabase: true}
	for _, c := range []struct {
		content string
		options FileOptions
		want    string
	}{
		{content: "", want: "is empty"},
		{content: gzipped(frame), want: "unzstd"},
		{content: frame[:4], want: "is truncated"},
		{content: frame[:len(frame)-4], want: "is truncated"},
		{content: frame + "\n", want: "changed in transfer"},
		{content: withFlippedBit(frame, len(frame)-1), want: "unzstd --no-check"},
		{content: frame[:4] + "\x00\xa0" + frame[6:], want: "unzstd --long=31"}, // a window of 1 GiB
		{content: frame, options: FileOptions{MaxSize: 4096}, want: "has more than"},
		{content: tar, want: "tar archive"},
		{content: gzipped(tar), want: "tar archive"},
		{content: gzipped(packed), want: "gunzip"},
		{content: "age-encryption.org/v1\n", want: "is encrypted"},
		{content: "\xff\xfe\x00\x00", want: "PowerShell"},
		{content: "Snapshot saved at snapshot.db\n", want: "is not an etcd snapshot"},
		{content: database, want: "has no checksum"},
		{content: gzipped(database), want: "has no checksum"},
		{content: plain[:len(plain)-1], options: member, want: "is truncated"},
		{content: database[:3000], want: "is truncated"},
		{content: database[:3*page], options: member, want: "is truncated"},
		{content: gzipped(database[:3*page]), options: member, want: "is truncated"},
		{content: database[:20] + strings.Repeat("\x00", page-20), options: member, want: "is damaged"},
		{content: packed[:3], want: "is truncated"},
		{content: packed[:len(packed)-4], want: "is truncated"},
		{content: archive[:len(archive)/2], want: "is truncated"},
		{content: withFlippedBit(packed, len(packed)-6), want: "gunzip -c"},
		{content: withFlippedBit(archive, strings.LastIndex(archive, "PK\x07\x08")+4), want: "unzip -p"},
		{content: zipped(plain, "a", "b"), want: "has 2 files"},
		{content: packed, options: FileOptions{MaxSize: 4096}, want: "has more than"},
		{content: archive, options: FileOptions{MaxSize: 4096}, want: "has more than"},
	} {
		if _, err := openContent(t.Context(), t, c.content, c.options); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.20q of %d bytes: got %v, want %q", c.content, len(c.content), err, c.want)
		}
	}
}

func TestOpenFileStopsWhenCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := openContent(ctx, t, gzipped(string(sample.Plain(t))), FileOptions{}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
