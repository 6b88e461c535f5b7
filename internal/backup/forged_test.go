package backup

import (
	"bytes"
	"context"
	"io"
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// forger writes what lies beside snapshots, as somebody who reads and writes the bucket and
// knows neither the bundle nor what the status remembers.
type forger struct {
	*rand.Rand
	good  map[string][]byte // what the controller wrote, by the snapshots' names
	names []string
	key   *snapshot.Key // of a cluster of their own
}

// alterations are edits of the text; each makes it say something else.
var alterations = []func(f *forger, data []byte) []byte{
	func(f *forger, data []byte) []byte { // another digit
		for {
			if i := f.IntN(len(data)); data[i] >= '0' && data[i] <= '9' {
				data[i] = '0' + (data[i]-'0'+byte(1+f.IntN(9)))%10
				return data
			}
		}
	},
	func(f *forger, data []byte) []byte { // a field more, also one by a name that Go takes for ours
		field := []string{`"undoOf": "x"`, `"Revision": 99`, `"SIZE": 7`, `"quorum": {"answered": true, "revision": 99}`, `"verified": {"keys": 1}`, `"signature": ""`}[f.IntN(6)]
		return bytes.Replace(data, []byte("{"), []byte("{"+field+", "), 1)
	},
	func(f *forger, data []byte) []byte { // a field less
		lines := bytes.Split(data, []byte("\n"))
		for {
			if i := 1 + f.IntN(len(lines)-4); bytes.HasPrefix(lines[i], []byte(`  "`)) && bytes.HasSuffix(lines[i], []byte(",")) {
				return bytes.Join(slices.Delete(lines, i, i+1), []byte("\n"))
			}
		}
	},
}

func (f *forger) forge(t *testing.T) (name string, data []byte) {
	t.Helper()
	from := f.names[f.IntN(len(f.names))]
	name, data = from, slices.Clone(f.good[from])
	switch f.IntN(5) {
	case 0: // changed in its place
		return name, alterations[f.IntN(len(alterations))](f, data)
	case 1: // swapped with another one
		for name == from {
			name = f.names[f.IntN(len(f.names))]
		}
		return name, data
	}
	// Passed off as one of another time, as it is, without a signature, or with one by another key.
	name = snapshot.SnapshotName(start.Add(time.Duration(f.IntN(2000)-1000)*time.Hour + time.Minute))
	data = bytes.ReplaceAll(data, []byte(from), []byte(name))
	if f.IntN(3) == 0 {
		return name, data
	}
	m, err := snapshot.DecodeMeta(data)
	if err != nil {
		t.Fatal(err)
	}
	m.Signature, m.Revision, m.Time = "", f.Int64N(1<<40), start
	if f.IntN(2) == 0 {
		data, err = m.Encode()
	} else {
		data, err = m.Sign(f.key)
	}
	if err != nil {
		t.Fatal(err)
	}
	return name, data
}

// metadataInMemory is a store that has only metadata, by the snapshots' names. Files would be too slow for so many forgeries.
type metadataInMemory struct {
	store.Store
	metas map[string][]byte
}

func (s metadataInMemory) List(context.Context, string) iter.Seq2[store.Info, error] {
	return func(yield func(store.Info, error) bool) {
		for _, name := range slices.Sorted(maps.Keys(s.metas)) {
			if !yield(store.Info{Name: snapshot.MetaName(name), Size: int64(len(s.metas[name]))}, nil) {
				return
			}
		}
	}
}

func (s metadataInMemory) Get(_ context.Context, object string) (io.ReadCloser, store.Info, error) {
	name, _ := snapshot.OfMeta(object)
	return io.NopCloser(bytes.NewReader(s.metas[name])), store.Info{Name: object}, nil
}

// Whatever somebody without the key writes beside snapshots: none of it is listed, and no good
// snapshot is removed for it.
func TestForgedMetadata(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const hours, unsigned, forgeries = 48, 8, 100_000
	seed := rand.Uint64()
	f := &forger{Rand: rand.New(rand.NewPCG(seed, 0)), good: map[string][]byte{}, key: sample.Key("forger")}
	of := changes.Owner{Namespace: "default", Cluster: "quay", TalosClusterID: "id"}
	known := snapshot.Known{Signed: true, Unsigned: map[string]snapshot.Remembered{}}
	reader := stored.Reader{Key: sample.Key("quay"), Known: known, Owns: of.Manages, MaxWeight: math.MaxInt64}
	var objects []store.Info
	for hour := range hours {
		at := start.Add(time.Duration(hour-hours) * time.Hour)
		m := snapshot.Meta{
			Name: snapshot.SnapshotName(at), Time: at, Namespace: of.Namespace, Cluster: of.Cluster, TalosClusterID: of.TalosClusterID,
			Revision: int64(1000 + hour), Keys: 12,
			Size: 5000, PlainSize: 4128, Sum: "sha256:1", PlainSum: "sha256:2", Verified: &snapshot.Verified{Keys: 12, At: at}, Quorum: &snapshot.Quorum{Answered: true},
		}
		data, err := m.Sign(reader.Key)
		if hour < unsigned {
			data, err = m.Encode()
			known.Unsigned[m.Name] = snapshot.Remembered{Size: m.Size, Revision: m.Revision, Sum: snapshot.SumOf(data)}
		}
		if err != nil {
			t.Fatal(err)
		}
		f.good[m.Name], f.names = data, append(f.names, m.Name)
		objects = append(objects, store.Info{Name: m.Name, Size: m.Size, Modified: at})
	}
	for range forgeries / 100 {
		all, metas, forged := slices.Clone(objects), maps.Clone(f.good), map[string]string{}
		for range 100 {
			name, data := f.forge(t)
			if _, ok := metas[name]; !ok {
				all = append(all, store.Info{Name: name, Size: 5000, Modified: start.Add(-1000 * time.Hour)})
			}
			metas[name], forged[name] = data, string(data)
		}
		reader.Store = metadataInMemory{metas: metas}
		found, err := reader.Read(t.Context())
		if err != nil || len(found.Descriptions) != len(metas) {
			t.Fatalf("seed %d: %d of %d snapshots are described: %v", seed, len(found.Descriptions), len(metas), err)
		}
		c := arrange(all, found.Descriptions, true)
		for _, e := range c.Taken {
			if text, ok := forged[e.Name]; ok {
				t.Fatalf("seed %d: %s is listed with\n%s", seed, e.Name, text)
			}
		}
		if want := hours - count(f.names, forged); len(c.Taken) != want {
			t.Fatalf("seed %d: %d are listed of %d good ones", seed, len(c.Taken), want)
		}
		now := start.Add(1000 * time.Hour)
		if gone, left := c.surplus(hours, v1alpha1.KeepPolicy{}, now), c.leftovers(now); len(gone)+len(left) > 0 {
			t.Fatalf("seed %d: removed are %v and %v", seed, gone, left)
		}
	}
}

func count(names []string, in map[string]string) (n int) {
	for _, name := range names {
		if _, ok := in[name]; ok {
			n++
		}
	}
	return n
}
