package admission

import (
	"context"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/manifests"
	"github.com/quorate/quorate/test/harness/world"
)

// strict is the definition of TalosEtcdBackups in a group of its own, beside the one of
// the world.
func strict(t *testing.T) *apiextensionsv1.CustomResourceDefinition {
	t.Helper()
	crds, err := manifests.LoadCRDs()
	must(t, err)
	for _, crd := range crds {
		if crd.Spec.Names.Plural == "talosetcdbackups" {
			crd = crd.DeepCopy()
			crd.Spec.Group, crd.Name = "stored.example.com", "talosetcdbackups.stored.example.com"
			crd.Annotations = map[string]string{"api-approved.kubernetes.io": "unapproved, a test"}
			crd.Spec.Names.ShortNames, crd.Spec.Names.Categories = nil, nil
			return crd
		}
	}
	t.Fatal("there is no definition of TalosEtcdBackups")
	return nil
}

// loosen takes every pattern out, as an older version had fewer of them.
func loosen(s *apiextensionsv1.JSONSchemaProps) {
	s.Pattern = ""
	for name, field := range s.Properties {
		loosen(&field)
		s.Properties[name] = field
	}
	if s.Items != nil && s.Items.Schema != nil {
		loosen(s.Items.Schema)
	}
}

// TestStoredObjectsOutliveNewPatterns: what was stored before a field got a pattern can be
// changed elsewhere, by people and by controllers, on the oldest supported Kubernetes too.
func TestStoredObjectsOutliveNewPatterns(t *testing.T) {
	ns, now := namespace(t), strict(t)
	before := now.DeepCopy()
	loosen(before.Spec.Versions[0].Schema.OpenAPIV3Schema)
	scheme := runtime.NewScheme()
	must(t, apiextensionsv1.AddToScheme(scheme))
	access, err := shared.Access(world.Admin)
	must(t, err)
	admin, err := client.New(access.Config, client.Options{Scheme: scheme})
	must(t, err)
	must(t, admin.Create(t.Context(), before))

	stored := func(name string) *unstructured.Unstructured {
		backup := newBackup(ns)
		backup.Name, backup.Spec.ObjectStore.Bucket, backup.Spec.ObjectStore.Endpoint = name, "a bucket; reboot", "https://$(reboot)"
		backup.Spec.ObjectStore.CredentialsRef.Name = "No Name"
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(backup)
		must(t, err)
		out := &unstructured.Unstructured{Object: content}
		out.SetAPIVersion("stored.example.com/v1alpha1")
		out.SetKind("TalosEtcdBackup")
		delete(content, "status")
		return out
	}
	old := stored("old")
	until(t, "the definition without patterns", func(ctx context.Context) error {
		return client.IgnoreAlreadyExists(admin.Create(ctx, old))
	})
	must(t, admin.Get(t.Context(), client.ObjectKeyFromObject(before), before))
	before.Spec = now.Spec
	must(t, admin.Update(t.Context(), before))
	until(t, "a refusal by the patterns", func(ctx context.Context) error {
		err := admin.Create(ctx, stored("new"), client.DryRunAll)
		if apierrors.IsInvalid(err) {
			return nil
		}
		if err == nil {
			return errOtherwise
		}
		return err
	})

	must(t, admin.Patch(t.Context(), old, merge(`{"spec":{"retention":7},"metadata":{"annotations":{"example.com/seen":"yes"}}}`)))
	must(t, admin.Status().Patch(t.Context(), old, merge(`{"status":{"observedGeneration":2}}`)))
	if err := admin.Patch(t.Context(), old, merge(`{"spec":{"objectStore":{"bucket":"another one; reboot"}}}`)); !apierrors.IsInvalid(err) {
		t.Errorf("a bucket that can be none is taken: %v", err)
	}
	must(t, admin.Delete(t.Context(), &apiextensionsv1.CustomResourceDefinition{ObjectMeta: metav1.ObjectMeta{Name: now.Name}}))
}
