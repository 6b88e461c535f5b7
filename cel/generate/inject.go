package generate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/crdschema"
)

// Inject writes the rules of the CRD layer into copies of the CRDs, in catalogue
// order, at their node in each version. Rules that were injected before, known
// by the ID that ends their message, are taken out first; others stay. A rule
// without its CRD or node is an error (ErrNoCRD, ErrNoSchemaNode); all errors are
// joined.
func Inject(c *cel.Catalogue, crds []*apiextensionsv1.CustomResourceDefinition) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	out := make([]*apiextensionsv1.CustomResourceDefinition, len(crds))
	for i, crd := range crds {
		out[i] = crd.DeepCopy()
		for _, schema := range crdschema.OfVersions(out[i]) {
			dropInjected(schema)
		}
	}
	var problems []error
	for _, r := range c.Rules {
		if r.In(cel.LayerCRD) {
			for _, resource := range r.AppliesTo() {
				problems = append(problems, injectRule(c.Group, resource, r, out))
			}
		}
	}
	if err := errors.Join(problems...); err != nil {
		return nil, err
	}
	return out, nil
}

func injectRule(group, resource string, r *cel.Rule, crds []*apiextensionsv1.CustomResourceDefinition) error {
	crd, ok := crdschema.Find(group, resource, crds)
	if !ok {
		return fmt.Errorf("inject rule %s: %w: %s.%s", r.ID, crdschema.ErrNoCRD, resource, group)
	}
	var problems []error
	for i := range crd.Spec.Versions {
		version := &crd.Spec.Versions[i]
		if version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
			problems = append(problems, noNode(r, resource, version.Name))
			continue
		}
		if !injectAt(version.Schema.OpenAPIV3Schema, crdschema.Steps(r.Path), r.Validation()) {
			problems = append(problems, noNode(r, resource, version.Name))
		}
	}
	return errors.Join(problems...)
}

func noNode(r *cel.Rule, resource, version string) error {
	return fmt.Errorf("inject rule %s: %w: path %q in version %s of %s", r.ID, crdschema.ErrNoSchemaNode, r.Path, version, resource)
}

// injectAt appends the rule to the node at the end of path. Properties are
// values in their map, so each is written back.
func injectAt(node *apiextensionsv1.JSONSchemaProps, path []string, rule apiextensionsv1.ValidationRule) bool {
	if len(path) == 0 {
		node.XValidations = append(node.XValidations, rule)
		return true
	}
	property, ok := node.Properties[path[0]]
	if !ok || !injectAt(&property, path[1:], rule) {
		return false
	}
	node.Properties[path[0]] = property
	return true
}

// dropInjected takes injected rules out of a schema and all below it: a rule's
// path may have changed since.
func dropInjected(schema *apiextensionsv1.JSONSchemaProps) {
	crdschema.EachNode(schema, "", func(_ string, node *apiextensionsv1.JSONSchemaProps) {
		node.XValidations = slices.DeleteFunc(node.XValidations, func(v apiextensionsv1.ValidationRule) bool {
			return crdschema.IDIn(strings.TrimSpace(v.Message)) != ""
		})
		if len(node.XValidations) == 0 {
			node.XValidations = nil
		}
	})
}
