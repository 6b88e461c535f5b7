//go:build linux

package realnodes

import (
	"context"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
)

func TestEtcdAndItsNamespaceAreProtectedByDefault(t *testing.T) {
	e := ownEtcd(t, "kept")
	for i := range 3 {
		pod, pvc := member(t, e, i), &corev1.PersistentVolumeClaim{}
		must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: e.Namespace, Name: "data-" + pod.Name}, pvc))
		must(t, shared.TieVolume(within(t, limit), pvc.Spec.VolumeName, pod.Spec.NodeName))
	}
	t.Cleanup(func() { // After the writer has checked its keys.
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		must(t, shared.DeleteAnyway(ctx, "namespace", e.Namespace))
	})
	w, before := written(t, e), starts(t, e.Namespace)

	const smaller = `{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: main}, spec: {replicas: 3, storage: {size: 256Mi}}}`
	for _, verb := range []string{"apply", "replace"} {
		result, err := shared.Kubectl(within(t, limit), smaller, "-n", e.Namespace, verb, "--force", "-f", "-")
		must(t, err)
		if !strings.Contains(result.Stderr, "(deletion-protection)") {
			t.Fatalf("kubectl %s --force must be refused by deletion-protection: %s%s", verb, result.Stdout, result.Stderr)
		}
	}
	// After an installation, the API server needs up to 30 seconds to find the kind that the policy reads.
	must(t, cluster.UntilStable(within(t, limit), "the namespace's protection", func(context.Context) error {
		if try(t, e, "delete namespace "+e.Namespace+" --dry-run=server").Code == 0 {
			return errNotYet
		}
		return nil
	}))
	refused(t, e, "delete namespace "+e.Namespace+" --wait=false", "deletion-protection")

	goesOn(t, w, 50)
	if now := starts(t, e.Namespace); !maps.Equal(now, before) {
		t.Errorf("members were restarted: %v became %v", before, now)
	}
}
