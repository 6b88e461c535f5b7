package released

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/etcd"
)

// release is a folder of testdata/clusters.
type release struct {
	commit string
	// minor is 1 for release 0.1.
	minor int
}

var releases = []release{{"8b7e0f1", 1}, {"77a6fe7", 2}, {"f10d3147", 3}, {"d3ab8736", 4}, {"7e6178c2", 5}, {"190346d4", 6}, {"f23834e8", 7}}

// capture is an unpacked archive of a release.
type capture struct {
	dir string
	// objects has the values of the API server's etcd, by their keys.
	objects map[string]json.RawMessage
}

func (r release) unpack(t *testing.T, name string) capture {
	t.Helper()
	dir, archive := t.TempDir(), filepath.Join("testdata", "clusters", r.commit, name+".tar.gz")
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v: %s", archive, err, out)
	}
	return capture{dir, decodeSample[map[string]json.RawMessage](t, dir, "objects.json")}
}

// strict fails for a field that today's types lack.
var strict = serializer.NewCodecFactory(must(etcd.Scheme()), serializer.EnableStrict).UniversalDeserializer()

// objectsOf returns the captured objects of one type, sorted by their names.
func objectsOf[T runtime.Object](t *testing.T, c capture) (found []T) {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(c.objects)) {
		object, _, err := strict.Decode(c.objects[key], nil, nil)
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
		if typed, ok := object.(T); ok {
			found = append(found, typed)
		}
	}
	return found
}

// lostFields returns the paths of the values in stored JSON that are missing from, or differ in, what today's code writes.
func lostFields(t *testing.T, stored, rewritten []byte) []string {
	t.Helper()
	var before, after any
	noError(t, json.Unmarshal(stored, &before))
	noError(t, json.Unmarshal(rewritten, &after))
	old, current := map[string]any{}, map[string]any{}
	flatten(old, "", before)
	flatten(current, "", after)
	maps.DeleteFunc(old, func(at string, value any) bool { return current[at] == value })
	return slices.Sorted(maps.Keys(old))
}

// flatten leaves out zero values, which mean the same as missing ones.
func flatten(into map[string]any, at string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, inner := range value {
			flatten(into, at+"."+name, inner)
		}
	case []any:
		for i, inner := range value {
			flatten(into, fmt.Sprintf("%s[%d]", at, i), inner)
		}
	default:
		if value != nil && !reflect.ValueOf(value).IsZero() {
			into[at] = value
		}
	}
}

func forEachRelease(t *testing.T, test func(*testing.T, release)) {
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) { test(t, r) })
	}
}

func TestObjectsKeepEveryField(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		objects := r.unpack(t, "etcds").objects
		maps.Copy(objects, r.unpack(t, "talos").objects)
		for key, stored := range objects {
			object, _, err := strict.Decode(stored, nil, nil)
			if err != nil {
				t.Errorf("%s: %v", key, err)
			} else if lost := lostFields(t, stored, must(json.Marshal(object))); len(lost) > 0 {
				t.Errorf("%s loses %v", key, lost)
			}
		}
	})
}

func TestCompletedRestoresAreRecognized(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		talos := r.unpack(t, "talos")
		talosOp := objectsOf[*v1alpha1.TalosOperation](t, talos)[0]
		if talosOp.Status.Phase != v1alpha1.PhaseCompleted {
			t.Errorf("the TalosOperation is %s", talosOp.Status.Phase)
		}
		if r.minor < 3 { // Earlier releases recorded no fingerprints.
			return
		}
		if !guard.HasCompleted(objectsOf[*v1alpha1.TalosCluster](t, talos)[0].Status.CompletedOperations, talosOp.Name, talosOp.Spec) {
			t.Error("the TalosOperation would run again")
		}
		etcds := r.unpack(t, "etcds")
		op := objectsOf[*v1alpha1.EtcdOperation](t, etcds)[0]
		if !guard.HasCompleted(objectsOf[*v1alpha1.Etcd](t, etcds)[0].Status.Lineage.CompletedOperations, op.Name, op.Spec) {
			t.Error("the EtcdOperation would run again")
		}
	})
}

func TestSnapshotsOfEtcdsOpen(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		if r.minor < 2 {
			return // Release 0.1 has no EtcdBackup.
		}
		c := r.unpack(t, "etcds")
		b, op := objectsOf[*v1alpha1.EtcdBackup](t, c)[0], objectsOf[*v1alpha1.EtcdOperation](t, c)[0]
		archive := changes.Archive(backup.OpenFor(b, copyStore(t, c.dir), backup.Keys{Key: must(snapshot.ParseKey(readSample("identity.txt")))}))
		archive.Scratch = t.TempDir()
		restored := string(op.Spec.Restore.Snapshot)
		want := decodeSample[map[string]liveState](t, c.dir, "live.json")[restored]
		wantPoint(t, archive, must(archive.Named(t.Context(), restored)), want, nil)

		// The safety snapshot also has the one write that the restore has undone.
		want.Revision++
		want.Keys = append(want.Keys, liveKey{"/orders/3", "lost by the restore", want.Revision, want.Revision, 1, 0})
		safety := slices.IndexFunc(b.Status.Snapshots, func(s v1alpha1.Snapshot) bool { return s.UndoOf == op.Name && !s.FirstPart })
		if safety < 0 {
			t.Fatalf("the backup lists no safety snapshot: %+v", b.Status.Snapshots)
		}
		wantPoint(t, archive, must(archive.Named(t.Context(), b.Status.Snapshots[safety].Name)), want, nil)
	})
}

func TestSnapshotsOfTalosOpen(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		c := r.unpack(t, "talos")
		bundle := must(os.ReadFile(filepath.Join(c.dir, "bundle.yaml")))
		keys := backup.Keys{Key: must(snapshot.DeriveKey(bundle)), ClusterID: must(snapshot.ClusterID(bundle))}
		repository := backup.OpenFor(objectsOf[*v1alpha1.TalosEtcdBackup](t, c)[0], copyStore(t, c.dir), keys)
		repository.Scratch = t.TempDir()
		selection, err := repository.Select(t.Context(), backup.Request{Snapshot: objectsOf[*v1alpha1.TalosOperation](t, c)[0].Spec.EtcdRestore.Snapshot})
		noError(t, err)
		found, err := repository.Inspect(t.Context(), &snapshot.Worker{}, selection.Point.Base)
		if want := decodeSample[int64](t, c.dir, "keys.json"); err != nil || found.Keys != want {
			t.Errorf("got %d keys and %v, want %d", found.Keys, err, want)
		}
	})
}

// inBucket is a store at the place that the markers are signed for.
type inBucket struct{ store.Store }

func (inBucket) Place() string { return "s3://backups/factory/" }

// TestMarkersOfReleasesResume in internal/restore/offline finishes these restores.
func TestMarkersKeepEveryField(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r release) {
		c := r.unpack(t, "talos")
		key, dir := must(snapshot.DeriveKey(must(os.ReadFile(filepath.Join(c.dir, "bundle.yaml"))))), t.TempDir()
		markers := restore.Markers{Store: inBucket{must(store.NewFolder(dir))}, Key: key}
		for _, step := range restore.Steps {
			stored := must(os.ReadFile(filepath.Join(c.dir, "markers", string(step)+".json")))
			noError(t, os.WriteFile(filepath.Join(dir, snapshot.MarkerName), stored, 0o600))
			m, _, err := markers.Load(t.Context())
			if unproved, ok := errors.AsType[*restore.UnprovedError](err); ok && unproved.Adoptable() && r.minor == 1 { // It signed nothing.
				m, err = unproved.Claimed, nil
			}
			noError(t, err)
			if lost := lostFields(t, stored, must(markers.Signed(m))); m.Step != step || len(lost) > 0 {
				t.Errorf("the marker of step %s has step %s, and loses %v", step, m.Step, lost)
			}
		}
	})
}
