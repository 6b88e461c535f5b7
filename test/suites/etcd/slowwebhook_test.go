package etcd

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// delayStatefulSetUpdates registers a mutating webhook for each timeout. They fail open and never
// respond, and the API server calls them one after the other.
func (p *plant) delayStatefulSetUpdates(timeouts ...int) (remove func()) {
	p.t.Helper()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	must(p.t, err)
	p.t.Cleanup(func() { _ = silent.Close() })
	shared.Cluster.SetBackends(p.ns, "silent", silent.Addr().String())
	manifest := fmt.Sprintf(`apiVersion: v1
kind: Service
metadata: {name: silent, namespace: %[1]s}
spec: {ports: [{port: 443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks:`, p.ns)
	for i, seconds := range timeouts {
		manifest += fmt.Sprintf(`
- name: silent-%[2]d.example.com
  clientConfig: {service: {namespace: %[1]s, name: silent}}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
  rules: [{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets]}]
  failurePolicy: Ignore
  timeoutSeconds: %[3]d
  sideEffects: None
  admissionReviewVersions: [v1]`, p.ns, i, seconds)
	}
	must(p.t, shared.Apply(p.t.Context(), manifest))
	remove = func() {
		must(p.t, client.IgnoreNotFound(admin.Delete(context.Background(), &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: p.ns}})))
	}
	p.t.Cleanup(remove)
	ctx, cancel := context.WithTimeout(p.t.Context(), limit)
	defer cancel()
	must(p.t, cluster.Until(ctx, "the API server to call the webhook", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		set := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: p.name}}
		if err := admin.Patch(ctx, set, client.RawPatch(types.MergePatchType, []byte("{}")), client.DryRunAll); ctx.Err() == nil {
			return fmt.Errorf("a dry run ended at once: %v", err) //nolint:errorlint // It is usually nil.
		}
		return nil
	}))
	return remove
}

func TestScaleOutBehindASlowWebhook(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	p.delayStatefulSetUpdates(10)
	p.scale(3)
	p.wait(cluster.UntilStable, "three members", func(e *v1alpha1.Etcd) error {
		if readySays(e, v1alpha1.ReasonBlocked) == nil {
			t.Fatalf("a write failed: %s", describe(e))
		}
		return settledAt(e, 3)
	})
}

// Together, these webhooks take longer than the API server allows for a write.
func TestAWriteThatTimesOutIsExplained(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	remove := p.delayStatefulSetUpdates(10, 10, 10, 10)
	p.scale(3)
	p.until("the timeout to be reported", func(e *v1alpha1.Etcd) error { return readySays(e, v1alpha1.ReasonBlocked) })
	if e := p.get(); readySays(e, v1alpha1.ReasonBlocked, "StatefulSet main", "admission webhook") != nil {
		t.Fatalf("the status does not name the likely cause: %s", describe(e))
	}
	remove()
	p.settled(3)
}
