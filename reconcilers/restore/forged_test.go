package restore

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// copied is the marker as whoever reads the bucket has it.
func (w *world) copied() []byte {
	w.t.Helper()
	data, _, err := store.ReadSmall(w.t.Context(), w.at, snapshot.MarkerName)
	w.must(err)
	return data
}

// plant writes a marker as whoever writes to the bucket does.
func (w *world) plant(data []byte) {
	w.t.Helper()
	_, err := w.at.Put(w.t.Context(), snapshot.MarkerName, bytes.NewReader(data))
	w.must(err)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// unmoved begins a new process, which has to tell of the marker and write nothing.
func (w *world) unmoved(says string) {
	w.t.Helper()
	w.restart()
	w.events = nil
	w.must(w.resume.Pass(w.t.Context()))
	if told := w.told("TalosEtcdBackup", "Warning", v1alpha1.ReasonMarkerUnproved); len(w.calls) > 0 || !strings.Contains(told, says) {
		w.t.Errorf("it did %q and told %q; want nothing done, and %q", w.calls, told, says)
	}
}

// An older version's marker has no signature. Once a person has vouched for it, the restore
// goes on without a restart of the manager.
func TestUnsignedMarker(t *testing.T) {
	w := newWorld(t)
	w.look()
	signed := w.copied()
	unsigned, err := w.loaded().Encode()
	w.must(err)
	w.plant(unsigned)
	w.look()
	if o := w.op(); w.jobs.starts > 0 || o.Status.Phase != v1alpha1.PhasePaused || !strings.Contains(o.Status.FailureReason, "--adopt-marker") {
		t.Errorf("%d jobs, %s: %s", w.jobs.starts, o.Status.Phase, o.Status.FailureReason)
	}
	w.lost()
	w.unmoved("because it is not signed")
	w.plant(signed)
	w.resume.lookLater(t.Context(), []v1alpha1.TalosEtcdBackup{*nightly()})
	w.look()
	if w.jobs.starts != 1 {
		t.Errorf("%d jobs once it is signed, want 1", w.jobs.starts)
	}
}

// Who has the secrets of one cluster orders no restore of the one beside it.
func TestMarkerOfAnotherCluster(t *testing.T) {
	for name, edit := range map[string]func(*restore.Marker){
		"order":     func(m *restore.Marker) { m.Operation.Spec.ClusterRef.Name = "prod" },
		"both":      func(m *restore.Marker) { m.Cluster, m.Operation.Spec.ClusterRef.Name = "prod", "prod" },
		"namespace": func(m *restore.Marker) { m.Namespace = "factory" },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.look()
			w.lost()
			w.edit(edit)
			w.unmoved("it belongs to a different TalosCluster")
		})
	}
}

// A marker that was true once has no restore go on that has paused, and none begin again.
func TestMarkerPutBack(t *testing.T) {
	w := newWorld(t)
	w.look()
	first := w.copied()
	w.edit(func(m *restore.Marker) { m.Failure = "cp-1 could not leave etcd." })
	paused := w.copied()
	w.look()
	w.plant(first)
	w.look()
	if o := w.op(); w.jobs.starts > 0 || o.Status.Phase != v1alpha1.PhasePaused {
		t.Fatalf("%d jobs, %s", w.jobs.starts, o.Status.Phase)
	}
	w.plant(paused)
	w.remove(w.op())
	w.look()
	for _, earlier := range [][]byte{first, paused} {
		w.plant(earlier)
		w.unmoved("it is older than")
	}
}

// Nobody is asked for the verb override when an operation is made again. Taking its marker
// away at that moment must not turn it into an order.
func TestOperationMadeAgainBeginsNothing(t *testing.T) {
	w := newWorld(t)
	w.look()
	w.lost()
	w.restart()
	w.must(w.resume.Pass(t.Context()))
	w.must(w.at.Delete(t.Context(), snapshot.MarkerName))
	w.look()
	if o := w.op(); slices.Contains(w.calls, "prepare") || !strings.Contains(o.Status.FailureReason, "the restore marker is missing") {
		t.Errorf("it did %q, and says %q", w.calls, o.Status.FailureReason)
	}
}

// bucket is a store in memory with nothing but a marker. Any other call panics.
type bucket struct {
	store.Store
	place  string
	marker []byte
}

func (b *bucket) Place() string { return b.place }

func (b *bucket) Get(context.Context, string) (io.ReadCloser, store.Info, error) {
	return io.NopCloser(bytes.NewReader(b.marker)), store.Info{Version: "1"}, nil
}

func (b *bucket) Create(_ context.Context, _ string, data []byte) (store.Version, error) {
	b.marker = data
	return "1", nil
}

// forger has read the markers of two restores, and has a cluster and a store of their own.
type forger struct {
	*world
	chance *rand.Rand
	// ended are the markers of a restore that is over; current is one that would be obeyed.
	ended   [][]byte
	current []byte
}

var forgersKey = sample.Key("forger")

// forge returns a bucket with a marker that the cluster's controller did not leave there.
func (f forger) forge() *bucket {
	b := &bucket{place: f.at.Place()}
	switch kind := f.chance.IntN(10); kind {
	case 0:
		b.marker = f.ended[f.chance.IntN(len(f.ended))]
	case 1:
		b.marker, b.place = f.current, fmt.Sprintf("s3://own-%d/", f.chance.Int())
	case 2: // a field once more, in any case of its letters
		name := []string{"target", "Target", "TARGET", "own"}[f.chance.IntN(4)]
		b.marker = fmt.Appendf(nil, `{%q: "cp-%d",%s`, name, f.chance.IntN(4), f.current[1:])
	case 3:
		m, err := restore.Decode(f.current)
		f.must(err)
		m.Epoch += f.chance.Int64N(1e9)
		_, err = restore.Markers{Store: b, Key: forgersKey}.Create(f.t.Context(), m)
		f.must(err)
	default:
		b.marker = f.alter(f.current)
		if kind == 4 {
			b.marker = append(b.marker[:bytes.LastIndexByte(b.marker, ',')], '}') // the signature is the last field
		}
	}
	return b
}

// alter changes up to three letters or digits, each to another of its kind.
func (f forger) alter(marker []byte) []byte {
	out := bytes.Clone(marker)
	for left := 1 + f.chance.IntN(3); left > 0; {
		i := f.chance.IntN(len(marker))
		for _, kind := range []string{"0123456789", "abcdefghijklmnopqrstuvwxyz"} {
			if at := strings.IndexByte(kind, marker[i]); at >= 0 {
				out[i] = kind[(at+1+f.chance.IntN(len(kind)-1))%len(kind)]
				left--
			}
		}
	}
	return out
}

// A marker leads to an act in two ways: an operation is made from it, or an operation of its
// name takes it for its own.
func TestForgedMarkers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := forger{world: newWorld(t), chance: rand.New(rand.NewPCG(1, 2))}
	f.look()
	f.ended = append(f.ended, f.copied())
	f.edit(func(m *restore.Marker) { m.Step, m.Done = v1alpha1.StepRejoining, true })
	f.ended = append(f.ended, f.copied())
	f.look()
	f.echo()
	f.look()
	f.world.ended()
	f.lost()
	f.marker(order())
	f.edit(func(m *restore.Marker) { m.Epoch, m.Step = m.Epoch+1, v1alpha1.StepRejoining })
	f.current = f.copied()

	f.restart()
	cluster := quay()
	f.must(f.api.Get(t.Context(), client.ObjectKeyFromObject(cluster), cluster))
	made := func(b *bucket) bool {
		if err := f.resume.backup(t.Context(), nightly(), b); err != nil && !restore.Unusable(err) {
			t.Fatal(err)
		}
		return len(f.calls) > 0
	}
	taken := func(b *bucket) bool {
		c := &restoreCycle{op: order(), storedMarker: storedMarker{store: b, markers: restore.Markers{Store: b, Key: quayKey, Cluster: cluster}}}
		c.loadMarker(t.Context())
		return c.ours()
	}
	for n := range 100_000 {
		// The first way derives the key anew each time, which is most of its cost.
		if b := f.forge(); taken(b) || n%10 == 0 && made(b) {
			t.Fatalf("obeyed in %s, with the calls %q:\n%s", b.place, f.calls, b.marker)
		}
	}
	if b := (&bucket{place: f.at.Place(), marker: f.current}); !made(b) || !taken(b) {
		t.Error("the true marker is not obeyed either")
	}
}
