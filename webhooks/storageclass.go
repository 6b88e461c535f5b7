package webhooks

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// classTimeout leaves most of a request's budget to the AdmissionRules.
const classTimeout = time.Second

var etcdKind = schema.GroupKind{Group: "quorate.dev", Kind: "Etcd"}

// storageClassAdvice warns if an Etcd gets a StorageClass that does not exist. The class may be created later.
// This is not a rule, because a rule's live read refuses the request if it fails.
func (g *Gate) storageClassAdvice(ctx context.Context, b budget, kind schema.GroupKind, r *cel.Request) []string {
	class, _, _ := unstructured.NestedString(r.Object, "spec", "storage", "class")
	old, _, _ := unstructured.NestedString(r.OldObject, "spec", "storage", "class")
	if kind != etcdKind || class == "" || class == old {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(classTimeout, time.Until(b.until)))
	defer cancel()
	switch found, err := kube.Read(ctx, g.live, cel.LiveTarget{Resource: "storage.k8s.io/v1/storageclasses", Name: class}); {
	case err != nil:
		g.log.Info("cannot read a StorageClass", "name", class, "why", err.Error())
	case found == nil:
		return []string{fmt.Sprintf("spec.storage.class: StorageClass %s does not exist, so new members may get no volume", class)}
	}
	return nil
}
