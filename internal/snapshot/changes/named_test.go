package changes

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// writeOnce is a store that overwrites nothing.
type writeOnce struct{ store.Store }

func (s writeOnce) Put(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	if _, err := s.Stat(ctx, name); err == nil {
		return store.Info{}, errors.Join(store.ErrImmutable, store.ErrRefused)
	}
	return s.Store.Put(ctx, name, r)
}

// PutIfAbsent ignores the condition, as some servers do.
func (s writeOnce) PutIfAbsent(ctx context.Context, name string, r io.Reader) (store.Info, error) {
	return s.Put(ctx, name, r)
}

func TestMergeInAnImmutableStore(t *testing.T) {
	for name, c := range map[string]struct {
		upload int
		want   error
	}{
		"dies before the metadata":         {2, store.ErrUnreachable},
		"is overtaken before the snapshot": {1, nil},
		"is overtaken before the metadata": {2, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w, ctx := newWorld(t), t.Context()
			w.Store = writeOnce{w.Store}
			r, slow := w.inParts(), w.Archive
			slow.Store = interrupted{w.Store, new(c.upload), func() error {
				if c.want != nil {
					return c.want
				}
				_, err := w.merge(ctx, r, atNoon) // As another process would.
				return err
			}}
			if _, err := slow.Merge(ctx, r, atNoon); !errors.Is(err, c.want) {
				t.Fatalf("got %v, want %v", err, c.want)
			}
			_, err := w.Merge(ctx, r, atNoon)
			must(t, err)
			w.opens(r, true)
		})
	}
}

// Whoever knows the public key can encrypt a snapshot, and can copy the stamp of another one.
func TestMergeSignsNoForeignObject(t *testing.T) {
	plain := make([]byte, 4096)
	sum := sha256.Sum256(plain)
	plain = append(plain, sum[:]...)
	for name, keyOf := range map[string]func(*snapshot.Key, Parts) *snapshot.Key{
		"no stamp":                    func(k *snapshot.Key, _ Parts) *snapshot.Key { return k },
		"the stamp of other content":  func(k *snapshot.Key, r Parts) *snapshot.Key { return k.Stamping(r.Signature, r.Base.PlainSum) },
		"the stamp of another record": func(k *snapshot.Key, _ Parts) *snapshot.Key { return k.Stamping("other", snapshot.SumOf(plain)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.Store = writeOnce{w.Store}
			r := w.inParts()
			var object bytes.Buffer
			_, err := snapshot.Seal(&object, bytes.NewReader(plain), keyOf(w.Key, r))
			must(t, err)
			w.put(r.Name, object.Bytes())
			if _, err := w.Merge(t.Context(), r, atNoon); !errors.Is(err, store.ErrImmutable) || !errors.Is(err, snapshot.ErrUnproved) {
				t.Errorf("got %v", err)
			}
			w.opens(r, false)
		})
	}
}
