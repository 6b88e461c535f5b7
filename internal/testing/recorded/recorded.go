// Package recorded stores changes for tests, as a continuous backup does.
package recorded

import (
	"bytes"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
)

// After stores a segment that continues a snapshot, and returns the segment's name. It creates one key in each minute.
func After(t testing.TB, at store.Store, key *snapshot.Key, base snapshot.Meta, keys ...string) string {
	t.Helper()
	return record(t, at, key, base, keys).Name
}

// InParts stores the second part of a safety snapshot, like After, and the record. It returns the snapshot's metadata.
func InParts(t testing.TB, at store.Store, key *snapshot.Key, base snapshot.Meta, keys ...string) snapshot.Meta {
	t.Helper()
	archive := changes.Archive{Store: at, Key: key}
	found, err := archive.Named(t.Context(), base.Name)
	if err != nil {
		t.Fatal(err)
	}
	s := record(t, at, key, base, keys)
	parts, err := archive.WriteParts(t.Context(), changes.Parts{
		Time: s.Until, UndoOf: "earlier", Revision: s.Last, Quorate: base.Quorate, Base: found.Base, Segments: []changes.Part{{Name: s.Name, Size: s.Size}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return parts.Meta()
}

func record(t testing.TB, at store.Store, key *snapshot.Key, base snapshot.Meta, keys []string) changes.Segment {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var object bytes.Buffer
	owner := changes.Owner{Namespace: base.Namespace, Cluster: base.Cluster, TalosClusterID: base.TalosClusterID}
	w, err := changes.NewWriter(&object, key, owner, changes.Source{EtcdUID: base.EtcdUID, EtcdClusterID: base.EtcdClusterID}, changes.Position{Revision: base.Revision, Time: base.Time})
	must(err)
	for i, name := range keys {
		revision := w.Revision() + 1
		created := &mvccpb.KeyValue{Key: []byte(name), Value: []byte("x"), CreateRevision: revision, ModRevision: revision, Version: 1}
		must(w.Add([]*mvccpb.Event{{Kv: created}}, changes.Arrival{Time: base.Time.Add(time.Duration(i+1) * time.Minute)}))
	}
	segment, _, err := w.Close(time.Time{})
	must(err)
	must(changes.Upload(t.Context(), at, segment, &object))
	return segment
}
