// Package crdschema finds the nodes of a CRD's schema, and the IDs of the rules in them.
package crdschema

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
)

var (
	// ErrNoCRD says that a rule's resource has no CustomResourceDefinition.
	ErrNoCRD = errors.New("no such CustomResourceDefinition")
	// ErrNoSchemaNode says that a rule's path leads nowhere in a schema.
	ErrNoSchemaNode = errors.New("no such schema node")
)

// trailingID is the mark of an injected rule: its ID ends the message.
var trailingID = regexp.MustCompile(` \(([a-z][a-z0-9]*(?:-[a-z0-9]+)*)\)$`)

// Find returns the CRD of a resource.
func Find(group, resource string, crds []*apiextensionsv1.CustomResourceDefinition) (*apiextensionsv1.CustomResourceDefinition, bool) {
	for _, crd := range crds {
		if crd.Spec.Group == group && crd.Spec.Names.Plural == resource {
			return crd, true
		}
	}
	return nil, false
}

// Steps splits a rule's path; the root has none.
func Steps(path string) []string {
	if path == "" {
		return nil
	}
	return strings.Split(path, ".")
}

// OfVersions returns the schema of each version that has one.
func OfVersions(crd *apiextensionsv1.CustomResourceDefinition) []*apiextensionsv1.JSONSchemaProps {
	var out []*apiextensionsv1.JSONSchemaProps
	for _, version := range crd.Spec.Versions {
		if version.Schema != nil && version.Schema.OpenAPIV3Schema != nil {
			out = append(out, version.Schema.OpenAPIV3Schema)
		}
	}
	return out
}

// EachNode visits a schema node and all below it; visit may change the node. A
// path has dots between properties, and [*] for items and values.
func EachNode(node *apiextensionsv1.JSONSchemaProps, path string, visit func(path string, node *apiextensionsv1.JSONSchemaProps)) {
	visit(path, node)
	for name, property := range node.Properties {
		EachNode(&property, Join(path, name), visit)
		node.Properties[name] = property
	}
	if node.Items != nil && node.Items.Schema != nil {
		EachNode(node.Items.Schema, path+"[*]", visit)
	}
	if node.AdditionalProperties != nil && node.AdditionalProperties.Schema != nil {
		EachNode(node.AdditionalProperties.Schema, path+"[*]", visit)
	}
}

// Structural returns a version's schema in the form that validation uses.
func Structural(version apiextensionsv1.CustomResourceDefinitionVersion) (*structuralschema.Structural, error) {
	if version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
		return nil, ErrNoSchemaNode
	}
	internal := &apiextensions.JSONSchemaProps{}
	if err := apiextensionsv1.Convert_v1_JSONSchemaProps_To_apiextensions_JSONSchemaProps(version.Schema.OpenAPIV3Schema, internal, nil); err != nil {
		return nil, fmt.Errorf("convert schema: %w", err)
	}
	return structuralschema.NewStructural(internal)
}

// IDIn gives the rule's ID at the end of a message, or nothing for a rule that
// was not injected.
func IDIn(message string) string {
	if match := trailingID.FindStringSubmatch(message); match != nil {
		return match[1]
	}
	return ""
}

// ForeignID begins the ID of a CRD rule that has none; the path of its node
// follows.
const ForeignID = "crd"

// RuleID is what ends the message in parentheses, or else names the node.
func RuleID(source apiextensionsv1.ValidationRule, path string) string {
	if match := trailingID.FindStringSubmatch(strings.TrimSpace(source.Message)); match != nil {
		return match[1]
	}
	if path == "" {
		return ForeignID
	}
	return ForeignID + "." + path
}

// Join appends a property to a path, which is empty at the root.
func Join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
