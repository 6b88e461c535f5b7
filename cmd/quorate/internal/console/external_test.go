package console

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate/report"
)

func externalBackup(name string, ready metav1.ConditionStatus) v1alpha1.ExternalEtcdBackup {
	b, at := v1alpha1.ExternalEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}}, metav1.NewTime(now())
	b.Spec.Endpoints, b.Spec.Schedule = []v1alpha1.URL{"https://192.0.2.10:2379"}, "@hourly"
	b.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: ready, Message: "The backup's own message."}}
	b.Status.Snapshots = []v1alpha1.Snapshot{{Name: "first", Time: at, Verified: &at}}
	b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: at, To: at, FromRevision: 100, ToRevision: 200}}}
	return b
}

func TestExternalCluster(t *testing.T) {
	const path = "/externaletcdbackups/shop/plane"
	s, b := newShop(t), externalBackup("plane", metav1.ConditionTrue)
	b.Status.Conditions = append(b.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionClusterReplaced, Status: metav1.ConditionTrue})
	b.Status.EarlierEtcds = []v1alpha1.EarlierEtcd{{Revision: 77}}
	must(t, s.kube.Create(t.Context(), &b))
	s.send(asHTML, "/", nil, http.StatusOK, path, "Backed up", "plane was restored or replaced")
	body, _ := s.send(asHTML, path, nil, http.StatusOK, "192.0.2.10", "Taken", "100 to 200", path+"/now", "plane was restored or replaced", "revision 77", "backup save externaletcdbackup/plane")
	for _, untrue := range []string{"/restore", "etcd members", "earlier Etcd"} {
		if strings.Contains(body, untrue) {
			t.Errorf("the page has %q:\n%s", untrue, body)
		}
	}
	var dialog struct{ Seen string }
	body, _ = s.send(asJSON, path+"/now", nil, http.StatusOK, "of cluster plane ")
	must(t, json.Unmarshal([]byte(body), &dialog))
	s.send(asJSON, path+"/now", url.Values{"seen": {dialog.Seen}, "choice": {"yes"}}, http.StatusOK)
	s.send(asHTML, path, nil, http.StatusOK, "A snapshot has been requested.")
}

func TestExternalClustersHaveNoQuorumToCount(t *testing.T) {
	var in report.Inventory
	in.External.Items = []v1alpha1.ExternalEtcdBackup{externalBackup("a", metav1.ConditionTrue), externalBackup("b", metav1.ConditionFalse)}
	if o := overviewOf(&in, ""); o.Headline != "1 of 2 clusters are backed up; 1 cluster needs attention" || o.Clusters[0].Name != "b" {
		t.Errorf("got %q, with %s first", o.Headline, o.Clusters[0].Name)
	}
	in.Etcds.Items = []v1alpha1.Etcd{{ObjectMeta: metav1.ObjectMeta{Name: "orders"}}}
	in.Etcds.Items[0].Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}}
	if o := overviewOf(&in, ""); o.Headline != "orders is quorate; 1 cluster needs attention" {
		t.Errorf("got %q", o.Headline)
	}
}

func TestOverviewOfAnInstallationWithoutExternalBackups(t *testing.T) {
	resource := v1alpha1.GroupVersion.WithResource(v1alpha1.ResourceExternalEtcdBackups).GroupResource()
	for _, refusal := range []error{apierrors.NewNotFound(resource, ""), apierrors.NewForbidden(resource, "", errors.New("not allowed"))} {
		s := newShop(t)
		s.kube = interceptor.NewClient(s.kube.(client.WithWatch), interceptor.Funcs{
			List: func(ctx context.Context, kube client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
				if _, ok := list.(*v1alpha1.ExternalEtcdBackupList); ok {
					return refusal
				}
				return kube.List(ctx, list, options...)
			},
		})
		s.send(asHTML, "/", nil, http.StatusOK, "/etcds/shop/orders")
	}
}

func TestOverviewOfAnInstallationWithOnlyExternalBackups(t *testing.T) {
	s, b := newShop(t), externalBackup("plane", metav1.ConditionTrue)
	must(t, s.kube.Create(t.Context(), &b))
	s.kube = interceptor.NewClient(s.kube.(client.WithWatch), interceptor.Funcs{
		List: func(ctx context.Context, kube client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			if _, ok := list.(*v1alpha1.ExternalEtcdBackupList); ok {
				return kube.List(ctx, list, options...)
			}
			return apierrors.NewNotFound(v1alpha1.GroupVersion.WithResource("others").GroupResource(), "")
		},
	})
	s.send(asHTML, "/", nil, http.StatusOK, "/externaletcdbackups/shop/plane")
}

func TestExternalEtcd(t *testing.T) {
	const path = "/externaletcds/shop/milvus"
	s, b := newShop(t), externalBackup("hourly", metav1.ConditionTrue)
	b.Spec.Endpoints, b.Spec.ExternalEtcdRef.Name = nil, "milvus"
	e := &v1alpha1.ExternalEtcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "milvus"}}
	e.Status.Members = []v1alpha1.ExternalEtcdMember{
		{EtcdMember: v1alpha1.EtcdMember{Name: "default", Role: v1alpha1.RoleVoter, Started: true, Healthy: true}, Pod: "milvus-etcd-0"},
	}
	e.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue},
		{Type: v1alpha1.ConditionProtected, Status: metav1.ConditionFalse, Message: "The webhook is not asked."},
	}
	must(t, errors.Join(s.kube.Create(t.Context(), e), s.kube.Create(t.Context(), &b)))
	s.send(asHTML, "/", nil, http.StatusOK, path, "Not protected")
	body, _ := s.send(asHTML, path, nil, http.StatusOK, "milvus-etcd-0", "The webhook is not asked.", "Backup hourly", "Save to a file")
	if strings.Contains(body, path+"/") {
		t.Errorf("the page offers a change of the cluster:\n%s", body)
	}
	s.send(asJSON, path, nil, http.StatusOK, `"ExternalEtcd"`)
	s.send(asHTML, "/externaletcdbackups/shop/hourly", nil, http.StatusOK, "<dd>milvus</dd>", "backup save externaletcdbackup/hourly")
}
