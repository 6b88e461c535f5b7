package stored

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Import stores a file from etcdctl snapshot save as if Quorate had taken it. It uploads nothing
// unless the file is a whole snapshot.
func (t Taking) Import(ctx context.Context, meta snapshot.Meta, path string) (snapshot.Meta, error) {
	size, err := checkFormat(path)
	if err != nil {
		return meta, err
	}
	if _, err := t.Inspector.Inspect(ctx, path); err != nil {
		return meta, fmt.Errorf("%s: %w", path, err)
	}
	if _, err := t.Store.Stat(ctx, meta.Name); err == nil {
		return meta, fmt.Errorf("the store already has a snapshot named %s; try again", meta.Name)
	} else if !errors.Is(err, store.ErrNotFound) {
		return meta, err
	}
	return t.store(ctx, meta, Source{Name: path, size: size, Open: func(context.Context) (io.ReadCloser, error) { return os.Open(path) }})
}

// wrappers are what people put around a snapshot, by the bytes at an offset of the file.
var wrappers = []struct {
	offset       int
	magic, cause string
}{
	{0, "\x1f\x8b", "is compressed; unpack it with gunzip"},
	{0, "\x28\xb5\x2f\xfd", "is compressed; unpack it with unzstd"},
	{0, "\xfd7zXZ", "is compressed; unpack it with unxz"},
	{0, "BZh", "is compressed; unpack it with bunzip2"},
	{0, "PK\x03\x04", "is a ZIP archive; unpack it with unzip"},
	{257, "ustar", "is a tar archive; unpack it with tar"},
	{0, "age-encryption.org/", "is encrypted; decrypt it with age -d"},
	{0, "-----BEGIN AGE", "is encrypted; decrypt it with age -d"},
	{0, "\xff\xfe", "was converted to UTF-16 text, as by a redirection in PowerShell; copy it again with kubectl cp"},
}

// boltMagic follows the header of a database's first page.
const boltMagic, boltMagicOffset = "\xed\xda\x0c\xed", 16

// checkFormat returns the size of a file, or says what it is instead of a snapshot.
func checkFormat(path string) (size int64, _ error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	if !info.Mode().IsRegular() {
		return 0, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // It is only read.
	head := make([]byte, 512)
	if _, err := file.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	for _, w := range wrappers {
		if bytes.HasPrefix(head[w.offset:], []byte(w.magic)) {
			return 0, fmt.Errorf("%s %s", path, w.cause)
		}
	}
	switch size = info.Size(); {
	case size == 0:
		return 0, fmt.Errorf("%s is empty", path)
	case !bytes.HasPrefix(head[boltMagicOffset:], []byte(boltMagic)):
		return 0, fmt.Errorf("%s is not an etcd snapshot; create one with etcdctl snapshot save", path)
	case size%512 == 0:
		return 0, fmt.Errorf("%s has no checksum: it is truncated, or a copy of a member's database file; create a snapshot with etcdctl snapshot save", path)
	case size%512 != 32:
		return 0, fmt.Errorf("%s is truncated, or was changed in transfer: %d bytes are not a database followed by a checksum", path, size)
	}
	return size, nil
}
