package restore

import (
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/snapshot"
)

// The marker in the store is read and written by versions before and after this one: a
// marker with every field set is written as it was read.
func TestMarkerForm(t *testing.T) {
	stored, err := os.ReadFile("testdata/marker.json")
	if err != nil {
		t.Fatal(err)
	}
	m, err := Decode(stored)
	if err != nil {
		t.Fatal(err)
	}
	if unset := zeroFields(reflect.ValueOf(*m)); len(unset) > 0 {
		t.Errorf("testdata/marker.json does not set %q", unset)
	}
	if unset := zeroFields(reflect.ValueOf(m.StateWithFloor())); len(unset) > 0 {
		t.Errorf("the state of the marker lacks %q", unset)
	}
	m.State = m.StateWithFloor()
	written, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	var want, got any
	if err := json.Unmarshal(stored, &want); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(written, &got); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%s\nwant\n%s", written, stored)
	}
}

// zeroFields are the fields of a struct that have no value.
func zeroFields(v reflect.Value) (names []string) {
	for i := range v.NumField() {
		if v.Field(i).IsZero() {
			names = append(names, v.Type().Field(i).Name)
		}
	}
	return names
}

// A write whose fsync fails is an error, and leaves what was there.
func TestFolder(t *testing.T) {
	errDisk := errors.New("no space left on device")
	dir, keys := t.TempDir(), t.TempDir()
	f, err := OpenFolder(dir, keys)
	if err != nil {
		t.Fatal(err)
	}
	id, err := f.Identity()
	again, err2 := f.Identity()
	if err != nil || err2 != nil || id == "" || id != again {
		t.Errorf("got %q and %q, %v, %v", id, again, err, err2)
	}
	if _, err := f.Marker(); !errors.Is(err, ErrNoMarker) {
		t.Errorf("got %v, want ErrNoMarker", err)
	}
	m := &Marker{Schema: 1, Cluster: "prod", Pinned: Pinned{Floor: 1}, State: restoring.State{Step: "Wiping", Nodes: []Node{{Machine: "cp-a"}}, Target: "cp-a"}}
	err = errors.Join(f.SaveMarker(m), f.Write(Entry{Act: "reset"}), f.Stage(strings.NewReader("plain")), f.PutKey("bundle", []byte("secret")))
	if err != nil {
		t.Fatal(err)
	}
	f.sync = func(*os.File) error { return errDisk }
	for name, err := range map[string]error{"journal": f.Write(Entry{}), "snapshot": f.Stage(iotest.ErrReader(errDisk))} {
		if !errors.Is(err, errDisk) {
			t.Errorf("%s: got %v, want the error of the disk", name, err)
		}
	}
	if is, err := f.Marker(); err != nil || is.Cluster != "prod" {
		t.Errorf("got %+v, %v; want the one before", is, err)
	}
	f.sync = (*os.File).Sync
	if key, err := f.Key("bundle"); err != nil || string(key) != "secret" {
		t.Errorf("got %q, %v", key, err)
	}
	if err := f.Erase(); err != nil {
		t.Error(err)
	}
	for _, d := range []string{dir, keys} {
		if left, err := os.ReadDir(d); err != nil || len(left) > 0 {
			t.Errorf("%v is left, %v", left, err)
		}
	}
}

// An earlier form has a reason, which is passed over, and no limits of its own.
//
// covers: C-36
func TestDecode(t *testing.T) {
	older := `{"schema":1,"reason":"because","cluster":"prod","step":"Wiping","startedAt":"2030-01-02T15:04:05Z",
		"nodes":[{"machine":"cp-a","address":"192.0.2.1","role":"controlplane"}],"target":"cp-a","pinned":{"floor":1}}`
	m, err := Decode([]byte(older))
	if err != nil || m.Cluster != "prod" || !m.Since.Equal(m.StartedAt) {
		t.Errorf("got %+v, %v", m, err)
	}
	data, err := m.Encode()
	if err != nil || strings.Contains(string(data), "reason\": \"because") {
		t.Errorf("got %s, %v", data, err)
	}
	for _, tt := range []struct {
		name, data string
		want       error
		text       string
	}{
		{"newer", `{"schema":3,"quorate":"v9","nodes":"in another form"}`, ErrNewerMarker,
			"the restore marker was written by a newer version of Quorate: it has schema 3 (written by a later version), but this version supports schema 2; use the newer version to finish the restore"},
		{"newer, the same form", `{"schema":3,"quorate":"v9"}`, ErrNewerMarker,
			"the restore marker was written by a newer version of Quorate: it has schema 3 (written by v9), but this version supports schema 2; use the newer version to finish the restore"},
		{"no JSON", `{`, ErrMarker, "the restore marker cannot be read: unexpected end of JSON input"},
		{"empty", `{}`, ErrMarker, "the restore marker cannot be read: schema or cluster is missing"},
		{"no step", strings.Replace(older, "Wiping", "Waiting", 1), ErrMarker, `the restore marker cannot be read: unknown step "Waiting"`},
		{"no target", strings.Replace(older, `"target":"cp-a"`, `"target":"cp-x"`, 1), ErrMarker, `the restore marker cannot be read: the target "cp-x" is not one of its nodes`},
		{"a backup as its copy", strings.Replace(older, `"floor":1`, `"floor":1,"name":"etcd-20300102T150405Z.snapshot.age"`, 1), ErrMarker, `the restore marker cannot be read: "etcd-20300102T150405Z.snapshot.age" is not a valid name for a snapshot copy`},
		{"no floor", strings.Replace(older, `"floor":1`, `"floor":0`, 1), ErrMarker, "the restore marker cannot be read: the minimum revision of the recovered etcd is missing"},
	} {
		if _, err := Decode([]byte(tt.data)); !errors.Is(err, tt.want) || err.Error() != tt.text {
			t.Errorf("%s: got %v, want %s", tt.name, err, tt.text)
		}
	}
}

// Each restore has a copy of its own, which is no snapshot; older ones share one.
//
// covers: C-10
func TestPinnedNames(t *testing.T) {
	a, b := snapshot.NewPinnedName(), snapshot.NewPinnedName()
	if a == b || !snapshot.IsPinned(a) || !snapshot.IsPinned(b) || !snapshot.IsPinned(snapshot.PinnedName) || (Pinned{}).Object() != "etcd-restore.snapshot.age" || (Pinned{Name: a}).Object() != a {
		t.Errorf("got %s and %s", a, b)
	}
	for _, name := range []string{snapshot.MarkerName, "etcd-20300102T150405Z.snapshot.age", "etcd-20300102T150405Z.snapshot.json", "notes.snapshot.age", ""} {
		if snapshot.IsPinned(name) {
			t.Errorf("%q is taken for a copy", name)
		}
	}
}
