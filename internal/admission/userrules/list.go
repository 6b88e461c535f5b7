package userrules

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// List reads and compiles the rules of a cluster once, for a command.
func List(ctx context.Context, live kube.Reader) ([]*cel.UserRule, error) {
	objects, err := live.List(ctx, Resource.Resource, "")
	if err != nil {
		return nil, err
	}
	var rules []*cel.UserRule
	for _, object := range objects {
		fields, _ := object.(map[string]any)
		rule := &v1alpha1.AdmissionRule{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, rule); err != nil {
			return nil, fmt.Errorf("decode an AdmissionRule: %w", err)
		}
		if rule.DeletionTimestamp == nil {
			rules = append(rules, cel.CompileUserRule(rule))
		}
	}
	return rules, nil
}
