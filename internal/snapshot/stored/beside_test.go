package stored

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// What is beside a snapshot is believed if the cluster's own controller wrote it, also one
// that did not sign yet. Of anything else the name is left.
func TestBeside(t *testing.T) {
	key, disk := newKey(t), newStore(t)
	at := func(hour int) time.Time { return time.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC) }
	describe := func(hour int) snapshot.Meta {
		return snapshot.Meta{Name: snapshot.SnapshotName(at(hour)), Time: at(hour), Cluster: "quay", Revision: 9, Size: 7, PlainSize: 7, Sum: "s", PlainSum: "s"}
	}
	put := func(name string, data []byte, err error) {
		if err == nil {
			_, err = disk.Put(t.Context(), snapshot.MetaName(name), bytes.NewReader(data))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	old, signed, stripped, copied, changed := describe(1), describe(2), describe(3), describe(4), describe(5)
	data, err := old.Encode()
	put(old.Name, data, err)
	data, err = signed.Sign(key)
	put(signed.Name, data, err)
	put(copied.Name, data, err)
	data, err = stripped.Encode()
	put(stripped.Name, data, err)
	data, err = changed.Sign(key)
	put(changed.Name, bytes.Replace(data, []byte(`"revision": 9`), []byte(`"revision": 10`), 1), err)

	remembers := &v1alpha1.TalosEtcdBackup{Status: v1alpha1.TalosEtcdBackupStatus{
		SignedSince: &metav1.Time{Time: at(2)}, Snapshots: []v1alpha1.Snapshot{{Name: signed.Name, Size: 7, Revision: 9, Signed: true}, {Name: old.Name, Size: 7, Revision: 9}},
	}}
	forgot := remembers.DeepCopy()
	forgot.Status.Snapshots = nil
	for _, tt := range []struct {
		name, of string
		backup   *v1alpha1.TalosEtcdBackup
		want     error
	}{
		{"signed", signed.Name, remembers, nil},
		{"of an older version", old.Name, remembers, nil},
		{"of an older version, without a status", old.Name, &v1alpha1.TalosEtcdBackup{}, nil},
		{"not signed, and not known", old.Name, forgot, snapshot.ErrUnsigned},
		{"its signature was taken away", stripped.Name, remembers, snapshot.ErrUnsigned},
		{"its signature was taken away, without a status", stripped.Name, &v1alpha1.TalosEtcdBackup{}, snapshot.ErrUnsigned},
		{"copied from another one", copied.Name, remembers, snapshot.ErrSignature},
		{"changed", changed.Name, remembers, snapshot.ErrSignature},
		{"absent", snapshot.SnapshotName(at(6)), remembers, store.ErrNotFound},
	} {
		t.Run(tt.name, func(t *testing.T) {
			beside := Beside{Store: disk, Key: key, Known: KnownOf(tt.backup)}
			m, err := beside.Meta(t.Context(), tt.of)
			if !errors.Is(err, tt.want) {
				t.Fatalf("got %v, want %v", err, tt.want)
			}
			unproved := errors.Is(err, snapshot.ErrUnproved)
			if unproved != (tt.want != nil && !errors.Is(tt.want, store.ErrNotFound)) {
				t.Errorf("unproved: %t, %v", unproved, err)
			}
			if unproved && (m.Name != tt.of || m.PlainSum+m.Sum != "" || m.Revision != 0 || !strings.Contains(tt.of, m.Time.Format("150405"))) {
				t.Errorf("what nobody vouches for is given: %+v", m)
			}
			if err == nil && m.Revision != 9 {
				t.Errorf("got %+v", m)
			}
		})
	}
}
