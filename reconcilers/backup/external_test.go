package backup

import (
	"context"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/fakeapi"
	"github.com/quorate/quorate/internal/testing/sample"
)

// externalShelf is a shelf for an ExternalEtcdBackup, whose cluster is at revision 50 of the history "current".
type externalShelf struct {
	*shelf
	cluster *etcd.Progress
}

func newExternalShelf(t *testing.T) externalShelf {
	s := externalShelf{newShelf(t), &etcd.Progress{Version: "3.6.16", Term: 2, MinOffset: 3, MaxOffset: 3}}
	s.cluster.ProbeResult = etcd.ProbeResult{ClusterID: 1, MemberID: 1, Leader: 1, Revision: 50}
	s.cluster.Members = []etcd.Listed{{ID: 1, ClientURLs: []string{"http://a:2379"}}}
	identity := &corev1.Secret{}
	must(t, s.api.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "identity"}, identity))
	b := &v1alpha1.ExternalEtcdBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly", UID: "b-1", CreationTimestamp: neverDue},
		Spec:       v1alpha1.ExternalEtcdBackupSpec{Endpoints: []v1alpha1.URL{"http://a:2379"}, IdentityRef: v1alpha1.LocalRef{Name: "identity"}, Schedule: "0 0 1 1 *", Retention: 1},
	}
	b.Spec.Keep = &v1alpha1.KeepPolicy{}
	s.api = fakeapi.NewBuilder(s.api.Scheme()).WithStatusSubresource(b).WithObjects(b, identity).Build()
	s.restart()
	s.r.ExternalStores = func(context.Context, *v1alpha1.ExternalEtcdBackup) (store.Store, error) { return s.disk, nil }
	s.r.readProgress = func(context.Context, etcd.Options) (etcd.Progress, error) { return *s.cluster, nil }
	return s
}

func (s externalShelf) keepOf(history string, age time.Duration, keys int64) string {
	at := start.Add(-age)
	m := snapshot.Meta{
		Name: snapshot.SnapshotName(at), Time: at, Namespace: "default", Cluster: "external:nightly", Keys: keys,
		EtcdUID: history, EtcdClusterID: "1", External: &snapshot.External{Since: at}, Compressed: true,
	}
	sample.Put(s.t, s.disk, s.key, m)
	return m.Name
}

func (s externalShelf) expectListed(want ...string) v1alpha1.ExternalEtcdBackupStatus {
	s.t.Helper()
	b := &v1alpha1.ExternalEtcdBackup{}
	_, err := s.r.reconcile(s.t.Context(), reconcile.Request{NamespacedName: nightly}, b)
	must(s.t, err)
	must(s.t, s.api.Get(s.t.Context(), nightly, b))
	if !slices.EqualFunc(b.Status.Snapshots, want, func(got v1alpha1.Snapshot, name string) bool { return got.Name == name }) {
		s.t.Fatalf("the status is %+v, want the snapshots %q", b.Status, want)
	}
	return b.Status
}

func TestEarlierHistoriesAreKeptAndReported(t *testing.T) {
	s := newExternalShelf(t)
	oldest, last := s.keepOf("earlier", 40*day, 9), s.keepOf("earlier", 30*day, 9)
	s.keepOf("current", 2*time.Hour, 1)
	status := s.expectListed(s.keepOf("current", time.Hour, 1), last, oldest)
	want := "quorate backup save externaletcdbackup/nightly -n default --snapshot " + last + " --revision 11 --output-file etcd.db"
	if len(status.EarlierEtcds) != 1 || status.EarlierEtcds[0].RestoreCommand != want || !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionClusterReplaced) {
		t.Errorf("the status is %+v", status)
	}
}

func TestNearlyEmptySnapshotsDisplaceNoOthers(t *testing.T) {
	s := newExternalShelf(t)
	withKeys := s.keepOf("current", 3*time.Hour, 900)
	firstEmpty := s.keepOf("current", 2*time.Hour, 5)
	s.keepOf("current", 90*time.Minute, 5)
	s.expectListed(s.keepOf("current", time.Hour, 5), firstEmpty, withKeys)
}

func TestNothingIsPrunedUnderTheCorruptAlarm(t *testing.T) {
	s := newExternalShelf(t)
	s.cluster.IsCorrupt = true
	status := s.expectListed(s.keepOf("current", time.Hour, 1), s.keepOf("current", 2*time.Hour, 1))
	if ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); ready.Reason != v1alpha1.ReasonClusterUnavailable {
		t.Errorf("Ready is %+v", ready)
	}
}
