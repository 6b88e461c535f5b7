package backup

import (
	"context"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestSaveChoosesTheNewestDefaultSnapshot(t *testing.T) {
	w := newEmptyStoreWorld(t)
	at, _ := snapshot.ParseName(threeOClock)
	base := snapshot.Meta{
		Name: threeOClock, Time: at, Namespace: "factory", Cluster: "external:main", EtcdUID: twoOClock, EtcdClusterID: "c1",
		External: &snapshot.External{}, ForRecording: true,
	}
	sample.Put(t, w.store, w.key, base)
	for i, change := range []func(*snapshot.Meta){
		func(m *snapshot.Meta) { m.UndoOf, m.ForRecording = "rewind", false },
		func(m *snapshot.Meta) { m.MarkFirstPart("rewind") },
	} {
		newer := base
		newer.Time = at.Add(time.Duration(i+1) * time.Minute)
		newer.Name = snapshot.SnapshotName(newer.Time)
		change(&newer)
		sample.Put(t, w.store, w.key, newer)
	}
	w.says(0, "save --raw --output-file etcd.db"+fromStore, threeOClock)
}

// onlyExternal is a cluster with one ExternalEtcdBackup, and without the other CRDs.
type onlyExternal struct{ client.WithWatch }

func (onlyExternal) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	external, is := list.(*v1alpha1.ExternalEtcdBackupList)
	if !is {
		return &meta.NoKindMatchError{}
	}
	external.Items = make([]v1alpha1.ExternalEtcdBackup, 1)
	return nil
}

func TestListWithOnlyExternalBackups(t *testing.T) {
	o := &options{client: onlyExternal{}}
	if found, err := o.backups(t.Context(), "kube-system", nil, false); len(found) != 1 || err != nil {
		t.Errorf("got %v, %v", found, err)
	}
}
