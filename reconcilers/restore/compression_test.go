package restore

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestPrepareACompressedSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*bench)
		refusal string
	}{
		"trusted metadata": {change: func(*bench) {}},
		"untrusted metadata": {change: func(b *bench) {
			signedSince(b)
			b.order.Operation.Spec.EtcdRestore.AllowUnsignedSnapshot = true
			b.meta.PlainSize, b.meta.Compressed = 1, false
		}},
		"larger than its metadata says": {func(b *bench) { b.meta.PlainSize-- }, "decompresses to more than the expected 4127 bytes"},
		"larger than the disk":          {storeStartOfAPebibyte, "1073741824 MiB are needed"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			object, _ := sample.Seal(t, whole([]byte("a compressed database")), b.key, true)
			b.store(shot, object)
			b.meta.Compressed = true
			c.change(b)
			switch m, err := b.prepare(); {
			case c.refusal == "" && err == nil:
				b.pinnedIs(m, "resealed a compressed database")
			case c.refusal == "" || err == nil || !strings.Contains(err.Error(), c.refusal):
				t.Errorf("got %v, want the refusal %q", err, c.refusal)
			}
		})
	}
}

// storeStartOfAPebibyte stores a frame that states that size, and ends after its first blocks.
func storeStartOfAPebibyte(b *bench) {
	b.meta.PlainSize = 1 << 50
	var object bytes.Buffer
	encrypted, err := b.key.Encrypt(&object)
	if err != nil {
		b.t.Fatal(err)
	}
	compressed, err := snapshot.Compress(encrypted, b.meta.PlainSize)
	if err == nil {
		_, err = compressed.Write(make([]byte, 1<<20))
	}
	if err := errors.Join(err, encrypted.Close()); err != nil {
		b.t.Fatal(err)
	}
	b.store(shot, object.Bytes())
}
