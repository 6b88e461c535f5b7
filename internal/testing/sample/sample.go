// Package sample makes snapshots of etcd for tests.
package sample

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Revision is that of Plain.
const Revision = 11

// Plain is a snapshot of etcd's own store with ten keys, as etcd streams it.
func Plain(t testing.TB) []byte {
	t.Helper()
	var keys []string
	for i := range Revision - 1 {
		keys = append(keys, fmt.Sprintf("/registry/configmaps/shop/c%d", i))
	}
	return Of(t, keys...)
}

// Of is a snapshot of etcd's own store with these keys, as etcd streams it.
func Of(t testing.TB, keys ...string) []byte {
	t.Helper()
	return After(t, func(kv mvcc.KV) {
		for _, k := range keys {
			kv.Put([]byte(k), []byte("x"), lease.NoLease)
		}
	})
}

// After is a snapshot of etcd's own store after some writes. The first one has revision 2.
func After(t testing.TB, write func(kv mvcc.KV)) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	c := backend.DefaultBackendConfig(zap.NewNop())
	c.Path, c.UnsafeNoFsync = path, true
	b := backend.New(c)
	kv := mvcc.NewStore(zap.NewNop(), b, &lease.FakeLessor{}, mvcc.StoreConfig{})
	schema.NewMembershipBackend(zap.NewNop(), b).MustCreateBackendBuckets()
	write(kv)
	kv.Commit()
	if err := kv.Close(); err != nil {
		t.Fatal(err)
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(data)
	return append(data, sum[:]...)
}

// Seal returns the object that a backup stores for a snapshot, with its sizes and sums.
func Seal(t testing.TB, plain []byte, key *snapshot.Key, compress bool) ([]byte, snapshot.Sealed) {
	t.Helper()
	var sizeToCompress int64
	if compress {
		sizeToCompress = int64(len(plain))
	}
	var object bytes.Buffer
	sealed, err := snapshot.Pack(&object, bytes.NewReader(plain), key, sizeToCompress)
	if err != nil {
		t.Fatal(err)
	}
	sealed.PlainSize, sealed.PlainSum = int64(len(plain)), snapshot.SumOf(plain)
	return object.Bytes(), sealed
}

// Put stores Plain, encrypted to a key, with what is described beside it: the description
// that is given, with the sums and the sizes.
func Put(t testing.TB, at store.Store, key *snapshot.Key, meta snapshot.Meta) {
	t.Helper()
	object, is := Seal(t, Plain(t), key, meta.Compressed)
	meta.Size, meta.PlainSize, meta.Sum, meta.PlainSum, meta.Revision, meta.KeyFingerprint = is.Size, is.PlainSize, is.Sum, is.PlainSum, Revision, key.Fingerprint()
	text, err := meta.Sign(key)
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string]io.Reader{meta.Name: bytes.NewReader(object), snapshot.MetaName(meta.Name): bytes.NewReader(text)} {
		if _, err := at.Put(t.Context(), name, data); err != nil {
			t.Fatal(err)
		}
	}
}
