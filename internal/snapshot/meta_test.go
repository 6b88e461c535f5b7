package snapshot

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"
)

// covers: C-2
func TestNames(t *testing.T) {
	at := time.Date(2030, 1, 2, 15, 4, 5, 999, time.FixedZone("", 3600))
	name := SnapshotName(at)
	if want := "etcd-20300102T140405Z.snapshot.age"; name != want {
		t.Errorf("got %s, want %s", name, want)
	}
	if got, want := MetaName(name), "etcd-20300102T140405Z.snapshot.json"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, ok := ParseName(name); !ok || !got.Equal(at.Truncate(time.Second)) {
		t.Errorf("got %v, %t", got, ok)
	}
	for _, other := range []string{
		"", "etcd-restore.snapshot.age", "etcd-restore.marker.json", MetaName(name), "x" + name, name + "x",
		"etcd-20301302T140405Z.snapshot.age", "etcd-20300102T140405.5Z.snapshot.age", "etcd-.snapshot.age",
	} {
		if got, ok := ParseName(other); ok {
			t.Errorf("%q is read as %v", other, got)
		}
	}
}

func TestMeta(t *testing.T) {
	at := time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	want := Meta{
		Schema: 1, Name: SnapshotName(at), Cluster: "main", Namespace: "fleet", TalosClusterID: "id", EtcdClusterID: "abc", Time: at, Revision: 7, Keys: 3,
		Members: []Member{{ID: "1f", Name: "cp-1", PeerURLs: []string{"https://cp-1.example.com:2380"}, Learner: true}},
		Size:    100, PlainSize: 50, Sum: "sha256:1", PlainSum: "sha256:2", Authorities: Fingerprints{"sha256:3", "sha256:4", "sha256:5"},
		KeyFingerprint: "sha256:6", Quorate: "v1", Verified: &Verified{Revision: 7, Keys: 3, Members: 1, At: at}, UndoOf: "restore-1",
	}
	data, err := want.Encode()
	must(t, err)
	got, err := DecodeMeta(data)
	must(t, err)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if got, err = DecodeMeta([]byte(strings.Replace(string(data), "{", `{"later": true,`, 1))); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("with a field that is not known: %+v, %v", got, err)
	}
}

// The signature holds for one snapshot of one cluster, and for all that is written.
func TestMetaIsSigned(t *testing.T) {
	k, err := DeriveKey([]byte(bundleText))
	must(t, err)
	other, err := DeriveKey([]byte(strings.Replace(bundleText, "Ym94", "Ym95", 1)))
	must(t, err)
	at := time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	m := Meta{Name: SnapshotName(at), Time: at, Size: 100, PlainSize: 50, Sum: "sha256:1", PlainSum: "sha256:2", Verified: &Verified{Keys: 3, At: at}}
	plain, err := m.Encode()
	must(t, err)
	signed, err := m.Sign(k)
	must(t, err)
	read, err := DecodeMeta(signed)
	must(t, err)
	again, err := read.Sign(k)
	must(t, err)
	for _, tt := range []struct {
		name, data string
		key        *Key
		of         string
		want       error
	}{
		{"as it was written", string(signed), k, m.Name, nil},
		{"written again", string(again), k, m.Name, nil},
		{"of an older version", string(plain), k, m.Name, ErrUnsigned},
		{"beside a later snapshot", string(signed), k, SnapshotName(at.Add(time.Hour)), ErrSignature},
		{"of another cluster", string(signed), other, m.Name, ErrSignature},
		{"another sum", strings.Replace(string(signed), "sha256:1", "sha256:3", 1), k, m.Name, ErrSignature},
		{"another proof", strings.Replace(string(signed), `"keys": 3`, `"keys": 4`, 1), k, m.Name, ErrSignature},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := tt.key.CheckMeta([]byte(tt.data), tt.of); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		})
	}
}

func TestBadMeta(t *testing.T) {
	const rest = `"size": 1, "plainSize": 1, "sum": "s", "plainSum": "s"`
	for _, tt := range []struct {
		name, data string
		kind       error
		want       string
	}{
		{"no JSON", "{", ErrMeta, "the snapshot's metadata cannot be read: invalid JSON: unexpected end of JSON input"},
		{"newer", `{"schema": 3, "size": "of another kind"}`, ErrNewerMeta, "the snapshot's metadata was written by a newer version of Quorate: schema 3, but this version supports up to 2; upgrade Quorate"},
		{"no schema", `{"name": "etcd-20300102T140405Z.snapshot.age",` + rest + `}`, ErrMeta, "the snapshot's metadata cannot be read: the schema field is missing"},
		{"no name", `{"schema": 1, "name": "../x",` + rest + `}`, ErrMeta, `the snapshot's metadata cannot be read: "../x" is not a valid snapshot name`},
		{
			"long name", `{"schema": 1, "name": "` + strings.Repeat("x", 60_000) + `",` + rest + `}`, ErrMeta,
			`the snapshot's metadata cannot be read: "` + strings.Repeat("x", 100) + `" is not a valid snapshot name`,
		},
		{"no sums", `{"schema": 1, "name": "etcd-20300102T140405Z.snapshot.age"}`, ErrMeta, "the snapshot's metadata cannot be read: the checksums or sizes of etcd-20300102T140405Z.snapshot.age are missing"},
		{"large", strings.Repeat(" ", maxMeta+1), ErrMeta, "the snapshot's metadata cannot be read: 1048577 bytes exceed the limit of 1048576"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := DecodeMeta([]byte(tt.data))
			if !errors.Is(err, tt.kind) || err.Error() != tt.want {
				t.Errorf("got %v, want %s", err, tt.want)
			}
		})
	}
}
