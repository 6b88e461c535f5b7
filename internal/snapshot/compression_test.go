package snapshot

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func packed(t *testing.T, content []byte, sizeToCompress int) []byte {
	t.Helper()
	var object bytes.Buffer
	_, err := Pack(&object, bytes.NewReader(content), keyFor(t), int64(sizeToCompress))
	must(t, err)
	return object.Bytes()
}

func unpacked(t *testing.T, object io.Reader, limit int) (content []byte, size int64, _ error) {
	t.Helper()
	plain, size, err := keyFor(t).Unpack(object, int64(limit))
	if err != nil {
		return nil, 0, err
	}
	content, err = io.ReadAll(plain)
	return content, size, err
}

func TestCompressedSnapshotStatesItsSize(t *testing.T) {
	for _, size := range []int{page + 32, blockSize, 3*zstdWindow + 32} {
		content := make([]byte, size)
		object := packed(t, content, size)
		got, stated, err := unpacked(t, bytes.NewReader(object), size)
		if err != nil || !bytes.Equal(got, content) || stated != int64(size) || len(object) > size/2 {
			t.Errorf("%d bytes are stored in %d, stated as %d, and read as %d: %v", size, len(object), stated, len(got), err)
		}
	}
}

// Whoever knows the public key can encrypt any frame.
func TestDecompressionIsBounded(t *testing.T) {
	const limit = 1 << 20
	frame := func(size, statedSize, window int) []byte {
		var out bytes.Buffer
		encoder, err := zstd.NewWriter(nil, zstd.WithWindowSize(window))
		must(t, err)
		encoder.ResetContentSize(&out, int64(statedSize))
		_, err = encoder.Write(make([]byte, size))
		must(t, errors.Join(err, encoder.Close()))
		return out.Bytes()
	}
	half := frame(limit/2, limit/2, zstdWindow)
	for name, content := range map[string][]byte{
		"a larger stated size": frame(limit+1, limit+1, zstdWindow),
		"no stated size":       frame(2*limit, 0, zstdWindow),
		"a second frame":       slices.Concat(half, half),
		"a large window":       frame(limit, 0, 2*maxZstdWindow),
		"a truncated frame":    half[:len(half)-1],
		"skippable frames":     slices.Concat(half, bytes.Repeat([]byte("\x50\x2a\x4d\x18\x00\x00\x00\x00"), maxIdleInput/4)),
		"trailing bytes":       slices.Concat(half, []byte("more")),
	} {
		if got, _, err := unpacked(t, bytes.NewReader(packed(t, content, 0)), limit); !errors.Is(err, ErrDamaged) || len(got) > limit {
			t.Errorf("%s: got %d bytes and %v, want %v", name, len(got), err, ErrDamaged)
		}
	}
}

// A damaged segment is set aside, so a failed download must not look like one.
func TestFailedDownloadOfACompressedObjectIsNoDamage(t *testing.T) {
	content := summedOf(t, 200<<10)
	object := packed(t, content, len(content))
	for _, left := range []int{1000, 100 << 10, len(object) - 1} {
		if _, _, err := unpacked(t, &broken{bytes.NewReader(object), left}, len(content)); !errors.Is(err, errBroken) || errors.Is(err, ErrDamaged) {
			t.Errorf("after %d bytes: got %v, want %v", left, err, errBroken)
		}
	}
}

// Helm stores each release as base64 of gzip, which has no repetitions.
func TestBase64Shrinks(t *testing.T) {
	content := base64.StdEncoding.AppendEncode(nil, summedOf(t, 2*maxIdleInput))
	object := packed(t, content, len(content))
	if got, _, err := unpacked(t, bytes.NewReader(object), len(content)); err != nil || len(object) > len(got)/100*77 {
		t.Errorf("%d bytes are stored in %d: %v", len(got), len(object), err)
	}
}
