package userrules

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// NamespaceLabels returns the labels of a namespace.
type NamespaceLabels func(ctx context.Context, name string) (map[string]string, error)

// LabelsFrom reads the labels from the API server.
func LabelsFrom(client kubernetes.Interface) NamespaceLabels {
	return func(ctx context.Context, name string) (map[string]string, error) {
		namespace, err := client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, fmt.Errorf("get namespace %s: %w", name, err)
		}
		return namespace.Labels, nil
	}
}

// NewReader returns a reader that reads each target once, however many rules need it. It serves one goroutine.
func NewReader(ctx context.Context, live kube.Reader, labels NamespaceLabels) cel.ClusterReader {
	return &reader{ctx: ctx, live: live, labels: labels}
}

type reader struct {
	ctx    context.Context
	live   kube.Reader
	labels NamespaceLabels
	known  map[cel.LiveTarget]result
	// labelsErr is why the labels of the namespace unlabeled could not be read.
	unlabeled string
	labelsErr error
}

type result struct {
	value any
	err   error
}

func (r *reader) Read(target cel.LiveTarget) (any, error) {
	found, ok := r.known[target]
	if !ok {
		if r.known == nil {
			r.known = map[cel.LiveTarget]result{}
		}
		found.value, found.err = kube.Read(r.ctx, r.live, target)
		r.known[target] = found
	}
	return found.value, found.err
}

func (r *reader) NamespaceLabels(name string) (map[string]string, error) {
	if r.labelsErr != nil && r.unlabeled == name {
		return nil, r.labelsErr
	}
	labels, err := r.labels(r.ctx, name)
	r.unlabeled, r.labelsErr = name, err
	return labels, err
}

// List reads and compiles the rules of a cluster once, for a command.
func List(ctx context.Context, live kube.Reader) (cel.OwnRules, error) {
	objects, err := live.List(ctx, Resource.Resource, "")
	if err != nil {
		return nil, err
	}
	var rules cel.OwnRules
	for _, object := range objects {
		fields, _ := object.(map[string]any)
		rule := &v1alpha1.AdmissionRule{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, rule); err != nil {
			return nil, fmt.Errorf("decode an AdmissionRule: %w", err)
		}
		if rule.DeletionTimestamp == nil {
			rules = append(rules, cel.CompileOwnRule(rule))
		}
	}
	return rules, nil
}
