package backup

import (
	"maps"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
)

func TestKeyRestoresPinTheirSnapshots(t *testing.T) {
	w, hourly := newWorld(t), v1alpha1.LocalRef{Name: "hourly"}
	api := fake.NewClientBuilder().WithScheme(w.r.Client.Scheme())
	for name, keys := range map[string]v1alpha1.KeysRestore{
		"named":   {BackupRef: hourly, Snapshot: "named"},
		"base":    {BackupRef: hourly, Target: &v1alpha1.RestoreTarget{Revision: 7, BaseSnapshot: "base"}},
		"paused":  {BackupRef: hourly, Snapshot: "paused"},
		"another": {BackupRef: v1alpha1.LocalRef{Name: "daily"}, Snapshot: "another"},
	} {
		op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: v1alpha1.EtcdOperationSpec{RestoreKeys: &keys}}
		if name == "paused" {
			op.Status.Phase = v1alpha1.PhasePaused
		}
		api.WithObjects(op)
	}
	w.r.Live = api.Build()
	c := w.r.newHost(&v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Name: hourly.Name}}, &backupState{}).subject.(*etcdSubject)
	c.etcd = &v1alpha1.Etcd{}
	if pinned, err := c.Pinned(t.Context(), &backup.Catalog{}); err != nil ||
		!maps.Equal(pinned, map[string]bool{"named": true, "base": true}) {
		t.Errorf("pinned %v: %v", pinned, err)
	}
}
