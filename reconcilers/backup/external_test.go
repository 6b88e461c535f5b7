package backup

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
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

// referTo makes the backup refer to the ExternalEtcd milvus, which is created unless e is nil.
func (s externalShelf) referTo(e *v1alpha1.ExternalEtcd) {
	b := &v1alpha1.ExternalEtcdBackup{}
	must(s.t, s.api.Get(s.t.Context(), nightly, b))
	b.Spec.Endpoints, b.Spec.ExternalEtcdRef.Name = nil, "milvus"
	must(s.t, s.api.Update(s.t.Context(), b))
	if s.r.ServesExternalEtcds = true; e != nil {
		e.Namespace, e.Name = "default", "milvus"
		must(s.t, s.api.Create(s.t.Context(), e))
	}
}

func TestMembersOfAnExternalEtcdComeAndGo(t *testing.T) {
	s, e := newExternalShelf(t), &v1alpha1.ExternalEtcd{}
	s.referTo(e)
	s.r.readProgress = func(_ context.Context, o etcd.Options) (etcd.Progress, error) {
		if o.Endpoints[0] == "http://down:2379" {
			return etcd.Progress{}, etcd.ErrUnreached
		}
		return *s.cluster, nil
	}
	newest := s.keepOf("current", time.Hour, 1)
	for _, hosts := range []string{"a", "a b down", "c", "a b c d e f g h i j k"} {
		was := e.DeepCopy()
		e.Status.Endpoints = nil
		for host := range strings.FieldsSeq(hosts) {
			e.Status.Endpoints = append(e.Status.Endpoints, v1alpha1.URL("http://"+host+":2379"))
		}
		must(t, s.api.Update(t.Context(), e))
		if !hasChangedAccess(event.UpdateEvent{ObjectOld: was, ObjectNew: e}) || len(s.r.backupsOfExternalEtcd(t.Context(), e)) != 1 {
			t.Errorf("%s: the backup is not woken", hosts)
		}
		status := s.expectListed(newest)
		want := e.Status.Endpoints[:min(10, len(e.Status.Endpoints))]
		if len(status.EarlierEtcds)+len(status.Problems) > 0 || !slices.Equal(status.ObservedEndpoints, want) {
			t.Errorf("%s: the status is %+v", hosts, status)
		}
	}
}

func TestBackupFollowsAnExternalEtcdToTLS(t *testing.T) {
	s, e := newExternalShelf(t), &v1alpha1.ExternalEtcd{}
	ca, _, err := cert.GenerateSelfSignedCertKeyWithOptions(cert.SelfSignedCertKeyOptions{Host: "example.com", MaxAge: 36500 * day})
	must(t, err)
	for name, data := range map[string]map[string][]byte{"certs": {"ca.crt": ca}, "root": {"etcd-root-password": []byte("chart")}} {
		must(t, s.api.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}, Data: data}))
	}
	e.Spec.CredentialsRef.Name, e.Spec.CARef.Name = "root", "certs"
	if !hasChangedAccess(event.UpdateEvent{ObjectOld: &v1alpha1.ExternalEtcd{Spec: v1alpha1.ExternalEtcdSpec{CARef: e.Spec.CARef}},
		ObjectNew: &v1alpha1.ExternalEtcd{}}) {
		t.Error("another caRef does not wake the backup")
	}
	s.referTo(e)
	s.r.readProgress = func(_ context.Context, o etcd.Options) (etcd.Progress, error) {
		if hasCA := o.TLS != nil && o.TLS.RootCAs != nil; hasCA != strings.HasPrefix(o.Endpoints[0], "https:") || o.Login == nil {
			t.Errorf("the options are %+v", o)
		}
		return *s.cluster, nil
	}
	newest := s.keepOf("current", time.Hour, 1)
	const plainA, plainB, secureA, secureB = "http://a.etcd:2379", "http://b.etcd:2379", "https://a.etcd:2379", "https://b.etcd:2379"
	for _, c := range []struct {
		healthy         string
		endpoints, want []v1alpha1.URL
	}{
		{"a b", []v1alpha1.URL{plainA, plainB}, []v1alpha1.URL{plainA, plainB}},
		{"a", []v1alpha1.URL{plainA, secureB}, []v1alpha1.URL{plainA}},
		{"a b", []v1alpha1.URL{plainA, secureB}, []v1alpha1.URL{secureB}},
		{"", []v1alpha1.URL{plainA, secureB}, []v1alpha1.URL{secureB}},
		{"a b", []v1alpha1.URL{secureA, secureB}, []v1alpha1.URL{secureA, secureB}},
	} {
		e.Status.Endpoints, e.Status.Members = c.endpoints, nil
		for _, pod := range []string{"a", "b"} {
			member := v1alpha1.EtcdMember{Healthy: strings.Contains(c.healthy, pod)}
			e.Status.Members = append(e.Status.Members, v1alpha1.ExternalEtcdMember{EtcdMember: member, Pod: pod})
		}
		must(t, s.api.Update(t.Context(), e))
		status := s.expectListed(newest)
		if len(status.EarlierEtcds)+len(status.Problems) > 0 || !slices.Equal(status.ObservedEndpoints, c.want) {
			t.Errorf("%v: the backup uses %s, and has the problems %+v", c, status.ObservedEndpoints, status.Problems)
		}
	}
}

func TestUnusableExternalEtcd(t *testing.T) {
	withEndpoint := func(secret string) *v1alpha1.ExternalEtcd {
		e := &v1alpha1.ExternalEtcd{Status: v1alpha1.ExternalEtcdStatus{Endpoints: []v1alpha1.URL{"http://a:2379"}}}
		e.Spec.CredentialsRef.Name = secret
		return e
	}
	withCA := func(secret string) *v1alpha1.ExternalEtcd {
		e := withEndpoint("")
		e.Spec.CARef.Name = secret
		return e
	}
	for want, c := range map[string]struct {
		etcd   *v1alpha1.ExternalEtcd
		change func(externalShelf)
	}{
		"ExternalEtcd milvus does not exist":            {},
		"ExternalEtcd milvus has not found any members": {etcd: &v1alpha1.ExternalEtcd{}},
		"does not serve ExternalEtcds":                  {change: func(s externalShelf) { s.r.ServesExternalEtcds = false }},

		"spec.caRef of ExternalEtcd milvus: there is no Secret certs":          {etcd: withCA("certs")},
		"spec.caRef of ExternalEtcd milvus: the key ca.crt of Secret identity": {etcd: withCA("identity")},
		"spec.credentialsRef of ExternalEtcd milvus: there is no Secret root":  {etcd: withEndpoint("root")},
		"spec.credentialsRef: there is no Secret own": {withEndpoint("root"), func(s externalShelf) {
			patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"credentialsRef":{"name":"own"}}}`))
			b := &v1alpha1.ExternalEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly"}}
			must(t, s.api.Patch(t.Context(), b, patch))
		}},
		"Check the conditions of the ExternalEtcd": {withEndpoint(""), func(s externalShelf) {
			s.r.readProgress = func(context.Context, etcd.Options) (etcd.Progress, error) { return etcd.Progress{}, etcd.ErrUnreached }
		}},
	} {
		s := newExternalShelf(t)
		if s.referTo(c.etcd); c.change != nil {
			c.change(s)
		}
		ready := meta.FindStatusCondition(s.expectListed(s.keepOf("current", time.Hour, 1)).Conditions, v1alpha1.ConditionReady)
		if ready.Status != metav1.ConditionFalse || !strings.Contains(ready.Message, want) {
			t.Errorf("Ready is %+v, want %q", ready, want)
		}
	}
}
