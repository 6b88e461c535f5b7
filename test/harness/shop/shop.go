// Package shop is a namespace with an application, for tests that delete it and get it back.
package shop

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/quorate/quorate/test/harness/cluster"
)

// Password is in the Secret.
const Password = "correct horse battery staple"

var (
	//go:embed crd.yaml
	crd string
	//go:embed shop.yaml
	manifests string
)

// Kubectl runs kubectl as an administrator, and returns its standard output.
type Kubectl func(ctx context.Context, stdin string, args ...string) (string, error)

// Shop is the namespace shop, in a cluster that has a controller manager.
type Shop struct {
	kubectl Kubectl
	objects map[string]map[string]any
}

// Create creates the namespace, its objects and the CRD widgets.example.com.
func Create(ctx context.Context, t *testing.T, kubectl Kubectl) *Shop {
	t.Helper()
	s := &Shop{kubectl: kubectl}
	s.retry(ctx, t, crd, "apply -f -")
	s.retry(ctx, t, manifests, "apply -f -")
	// The backup should also have what the controllers add.
	s.retry(ctx, t, "", "-n shop get serviceaccount/default endpoints/web")
	s.retry(ctx, t, "", "-n shop wait --timeout=5s --for=jsonpath={.status.replicas}=1 deployment/web")
	s.objects = s.read(ctx, t)
	return s
}

// Delete deletes the namespace, and waits until it is gone.
func (s *Shop) Delete(ctx context.Context, t *testing.T) {
	t.Helper()
	s.retry(ctx, t, "", "delete namespace shop --ignore-not-found --timeout=25s")
}

// Compare fails the test unless the objects are as they were after Create.
func (s *Shop) Compare(ctx context.Context, t *testing.T) {
	t.Helper()
	if diff := cmp.Diff(s.objects, s.read(ctx, t)); diff != "" {
		t.Errorf("the objects differ (-deleted +applied):\n%s", diff)
	}
}

func (s *Shop) retry(ctx context.Context, t *testing.T, stdin, args string) (out string) {
	t.Helper()
	err := cluster.UntilStable(ctx, "kubectl "+args, func(ctx context.Context) (err error) {
		out, err = s.kubectl(ctx, stdin, strings.Fields(args)...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// read returns the objects without what differs between any two creations.
func (s *Shop) read(ctx context.Context, t *testing.T) map[string]map[string]any {
	t.Helper()
	var list unstructured.UnstructuredList
	if err := json.Unmarshal([]byte(s.retry(ctx, t, manifests, "get -o json -f -")), &list); err != nil {
		t.Fatal(err)
	}
	objects := map[string]map[string]any{}
	for _, o := range list.Items {
		id := fmt.Sprint(o.GetKind(), "/", o.GetName())
		o.Object["metadata"] = map[string]any{"labels": o.GetLabels(), "note": o.GetAnnotations()["example.com/note"]}
		delete(o.Object, "status")
		switch id {
		case "Service/web":
			unstructured.RemoveNestedField(o.Object, "spec", "clusterIP")
			unstructured.RemoveNestedField(o.Object, "spec", "clusterIPs")
		case "Job/report":
			unstructured.RemoveNestedField(o.Object, "spec", "selector")
			unstructured.RemoveNestedField(o.Object, "spec", "template", "metadata", "labels")
		}
		objects[id] = o.Object
	}
	if want := strings.Count(manifests, "---\n"); len(objects) != want {
		t.Fatalf("got %d objects, want %d", len(objects), want)
	}
	return objects
}
