package stored

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/progress"
	"github.com/quorate/quorate/internal/snapshot"
)

// ErrNoChecksum is the error for a whole database without a checksum, unless FileOptions accept one.
var ErrNoChecksum = errors.New("has no checksum: it is a copy of a member's database file, or a snapshot that was truncated")

// FileOptions say how OpenFile treats a file.
type FileOptions struct {
	// Scratch is the directory for a temporary copy; empty for the system's.
	Scratch string
	// MemberDatabase accepts a member's database file (member/snap/db).
	MemberDatabase bool
	// SkipHashCheck accepts a snapshot with a wrong checksum.
	SkipHashCheck bool
	// MaxSize limits a temporary copy, in bytes. It defaults to 64 GiB.
	MaxSize int64
}

// File is a user's file as a plain snapshot. Its checksum is left to the worker.
type File struct {
	// Path is valid until Close. It may be the user's own file, and must not be changed.
	Path string
	// MemberDatabase is set if the file was a member's database, which may lack the last writes.
	MemberDatabase bool
	// HadWrongChecksum is set if SkipHashCheck has replaced the checksum.
	HadWrongChecksum bool

	erase func() error
}

// Close removes the temporary copy, if there is one.
func (f *File) Close() error {
	if f.erase == nil {
		return nil
	}
	return f.erase()
}

const (
	// maxFileWindow is the memory that a zstd file may need. The zstd program has the same limit.
	maxFileWindow = 128 << 20
	// sector divides the size of every database.
	sector = 512
	// headSize covers both meta pages of a database with the largest pages, which have 64 KiB.
	headSize = 64<<10 + sector
	// copyPrefix begins the names of the directories with temporary copies.
	copyPrefix = "quorate-file-"

	gzipMagic = "\x1f\x8b"
	zipMagic  = "PK\x03\x04"
	// pzstdMagic is that of the skippable frame with which pzstd begins.
	pzstdMagic = "\x50\x2a\x4d\x18"
)

// OpenFile turns a user's file into a plain snapshot, or says what the file is instead. It unpacks gzip, zstd and
// ZIP, and adds the checksum to a member's database. Both need a copy, in a private directory, and so does SkipHashCheck.
func OpenFile(ctx context.Context, path string, o FileOptions) (_ *File, err error) {
	before, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !before.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // It is only read.
	c, err := contentOf(file, before.Size())
	if err != nil {
		return nil, err
	}
	if !c.packed {
		if isDatabase, err := c.checkSize(c.size, o); err != nil {
			return nil, err
		} else if !isDatabase && !o.SkipHashCheck {
			return &File{Path: path}, nil
		}
	}
	dir, remove, err := disk.TempDir(cmp.Or(o.Scratch, os.TempDir()), copyPrefix)
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory: %w", err)
	}
	f := &File{}
	var erase func() error
	f.Path, erase, err = snapshot.Spill(ctx, dir, 0, func(w io.Writer) (err error) {
		f.MemberDatabase, err = c.copyTo(ctx, w, o)
		if err != nil {
			return err
		}
		after, err := file.Stat()
		if err == nil && (after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime())) {
			err = fmt.Errorf("%s changed while it was read; stop etcd first, or use etcdctl snapshot save", path)
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(err, remove())
	}
	f.HadWrongChecksum = c.hadWrongChecksum
	f.erase = func() error { return errors.Join(erase(), remove()) }
	return f, nil
}

// content is what a file has after unpacking. It begins like a database.
type content struct {
	io.Reader
	// name is for messages.
	name   string
	packed bool
	// size is 0 if it is unknown.
	size int64
	// used is how many bytes the database's pages take; 0 if that cannot be read.
	used int64
	// hadWrongChecksum is set by copyTo.
	hadWrongChecksum bool
}

func contentOf(file *os.File, size int64) (*content, error) {
	c := &content{Reader: file, name: file.Name(), size: size}
	magic := make([]byte, len(zipMagic))
	_, _ = file.ReadAt(magic, 0) // The next read reports the error.
	var err error
	switch {
	case bytes.HasPrefix(magic, []byte(gzipMagic)):
		c.packed, c.size = true, 0
		c.Reader, err = gzip.NewReader(file)
	case string(magic) == snapshot.ZstdMagic, string(magic) == pzstdMagic:
		c.packed, c.size = true, 0
		// Without concurrency, the decoder starts no goroutine, and need not be closed.
		c.Reader, err = zstd.NewReader(file, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxFileWindow))
	case string(magic) == zipMagic:
		c.packed = true
		c.Reader, c.size, err = onlyEntry(file, size)
	}
	if err != nil {
		return nil, fmt.Errorf("unpack %s: %w", c.name, explainUnpacking(err))
	}
	if c.packed {
		c.name = "the content of " + c.name
	}
	buffered := bufio.NewReaderSize(c.Reader, headSize)
	head, err := buffered.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", c.name, explainUnpacking(err))
	}
	if cause := whatInstead(head); cause != "" {
		return nil, fmt.Errorf("%s %s", c.name, cause)
	}
	c.Reader, c.used = buffered, usedSize(head)
	return c, nil
}

// onlyEntry opens the one file in a ZIP archive, beside directories and what macOS adds.
func onlyEntry(file io.ReaderAt, size int64) (io.Reader, int64, error) {
	archive, err := zip.NewReader(file, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // The entry's name is not used.
		return nil, 0, err
	}
	files := slices.DeleteFunc(archive.File, func(f *zip.File) bool {
		return f.FileInfo().IsDir() || strings.HasPrefix(f.Name, "__MACOSX/")
	})
	if len(files) != 1 {
		return nil, 0, fmt.Errorf("the ZIP archive has %d files; extract the snapshot with unzip", len(files))
	}
	if files[0].Flags&1 != 0 {
		return nil, 0, errors.New("the ZIP archive has a password; extract the snapshot with unzip")
	}
	entry, err := files[0].Open()
	return entry, max(0, files[0].FileInfo().Size()), err
}

// explainUnpacking names the likely cause of a decompressor's error.
func explainUnpacking(err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, zip.ErrFormat) || errors.Is(err, zstd.ErrMagicMismatch) {
		return fmt.Errorf("the file is truncated, or was changed in transfer: %w", err)
	}
	if errors.Is(err, gzip.ErrChecksum) || errors.Is(err, zip.ErrChecksum) {
		return fmt.Errorf("%w; copy the file again, or if no intact copy exists, unpack it with gunzip -c or unzip -p, and use the output", err)
	}
	if errors.Is(err, zstd.ErrCRCMismatch) {
		return fmt.Errorf("%w; copy the file again, or if no intact copy exists, unpack it with unzstd --no-check", err)
	}
	if errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return fmt.Errorf("decompressing needs more than %s of memory; unpack the file with unzstd --long=31", format.Bytes(maxFileWindow))
	}
	return err
}

// copyTo writes the content as a snapshot, and reports whether it had to add the checksum.
func (c *content) copyTo(ctx context.Context, w io.Writer, o FileOptions) (isDatabase bool, _ error) {
	limit := cmp.Or(o.MaxSize, snapshot.MaxUnpacked)
	sum, meter := sha256.New(), progress.Start(ctx, "unpacking the file", c.size)
	var size int64
	var piece bytes.Buffer
	for {
		if max(size, c.size) > limit {
			return false, fmt.Errorf("%w: %s has more than %s", disk.ErrLarge, c.name, format.Bytes(limit))
		}
		if err := ctx.Err(); err != nil {
			return false, err
		}
		n, err := piece.ReadFrom(io.LimitReader(c, 1<<20))
		database, rest := piece.Bytes()[:n-n%sector], piece.Bytes()[n-n%sector:] // Only the last piece has a rest.
		sum.Write(database)
		if o.SkipHashCheck && len(rest) == sha256.Size {
			c.hadWrongChecksum = !bytes.Equal(rest, sum.Sum(nil))
			copy(rest, sum.Sum(nil))
		}
		if err == nil {
			_, err = piece.WriteTo(w)
		}
		if err != nil {
			return false, fmt.Errorf("copy %s: %w", c.name, explainUnpacking(err))
		}
		if n == 0 {
			break
		}
		size += n
		meter.Add(n)
	}
	isDatabase, err := c.checkSize(size, o)
	if isDatabase {
		_, err = w.Write(sum.Sum(nil))
	}
	return isDatabase, err
}

// checkSize tells a snapshot from a database without a checksum, and fails for what is neither.
func (c *content) checkSize(size int64, o FileOptions) (isDatabase bool, _ error) {
	switch {
	case size < c.used:
		return false, fmt.Errorf("%s is truncated: it has %d bytes, and its database takes %d", c.name, size, c.used)
	case size%sector == sha256.Size:
		return false, nil
	case size%sector != 0:
		return false, fmt.Errorf("%s is truncated, or was changed in transfer: %d bytes are not a database followed by a checksum", c.name, size)
	case c.used == 0:
		return false, fmt.Errorf("%s is damaged: it has no checksum, and the header of its database is invalid", c.name)
	case !o.MemberDatabase:
		return false, fmt.Errorf("%s %w", c.name, ErrNoChecksum)
	}
	return true, nil
}

// wrappers are what people put around a snapshot, by the bytes at an offset of the file.
var wrappers = []struct {
	offset       int
	magic, cause string
}{
	{0, gzipMagic, "is compressed; unpack it with gunzip"},
	{0, snapshot.ZstdMagic, "is compressed; unpack it with unzstd"},
	{0, "\xfd7zXZ", "is compressed; unpack it with unxz"},
	{0, "BZh", "is compressed; unpack it with bunzip2"},
	{0, zipMagic, "is a ZIP archive; unpack it with unzip"},
	{257, "ustar", "is a tar archive; unpack it with tar"},
	{0, "age-encryption.org/", "is encrypted; decrypt it with age -d"},
	{0, "-----BEGIN AGE", "is encrypted; decrypt it with age -d"},
	{0, "\xff\xfe", "was converted to UTF-16 text, as by a redirection in PowerShell; copy it again with kubectl cp"},
}

// whatInstead says what a file with this beginning is, or nothing if it is a database.
func whatInstead(head []byte) string {
	has := func(offset int, magic string) bool {
		return bytes.HasPrefix(head[min(offset, len(head)):], []byte(magic))
	}
	for _, w := range wrappers {
		if has(w.offset, w.magic) {
			return w.cause
		}
	}
	if has(metaOffset, boltMagic) { // A zstd frame can have these bytes at the same offset.
		return ""
	}
	if len(head) == 0 {
		return "is empty"
	}
	return "is not an etcd snapshot; create one with etcdctl snapshot save"
}

// A database begins with two meta pages, of which bbolt uses the valid one with the later transaction.
const (
	boltMagic  = "\xed\xda\x0c\xed"
	metaOffset = 16
)

// boltMeta follows the header of a meta page (bbolt, internal/common/meta.go).
type boltMeta struct {
	Magic, Version, PageSize, Flags                   uint32
	Root, Sequence, Freelist, Pages, Transaction, Sum uint64
}

// usedSize returns the size that a database has at least, or 0 if no meta page is valid. Without a
// checksum, nothing else shows that pages are missing at the end.
func usedSize(head []byte) (size int64) {
	var transaction uint64
	offset := metaOffset
	for range 2 {
		var m boltMeta
		n, err := binary.Decode(head[min(offset, len(head)):], binary.LittleEndian, &m)
		if err != nil {
			break
		}
		sum := fnv.New64a()
		sum.Write(head[offset : offset+n-8])
		if sum.Sum64() == m.Sum && m.Transaction >= transaction {
			transaction, size = m.Transaction, int64(min(m.Pages, 1<<40))*int64(min(m.PageSize, headSize))
		}
		offset += int(min(m.PageSize, headSize))
	}
	return size
}
