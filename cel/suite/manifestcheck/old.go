package manifestcheck

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema/pruning"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/suite/syntax"
	"github.com/quorate/quorate/cel/yamlfile"
)

// objectKey identifies an object in all versions of its kind.
type objectKey struct{ group, kind, namespace, name string }

func (key objectKey) String() string { return key.kind + " " + path.Join(key.namespace, key.name) }

// keyOf takes nil for a kind that is not known.
func (c *checker) keyOf(m manifestfile.Manifest, k *standin.Kind) objectKey {
	key := objectKey{group: m.Group(), kind: m.Kind(), name: m.Name()}
	if k == nil || k.Namespaced {
		key.namespace = cmp.Or(m.Text("metadata", "namespace"), c.Namespace, corev1.NamespaceDefault)
	}
	return key
}

// objectSet has the first manifest of each object, and the last if that is another.
type objectSet map[objectKey][]manifestfile.Manifest

func (set objectSet) add(key objectKey, m manifestfile.Manifest) {
	if key.name != "" && !slices.ContainsFunc(set[key], m.IsSame) {
		set[key] = append(set[key][:min(len(set[key]), 1)], m)
	}
}

// describe names an object, and where its manifests are.
func (key objectKey) describe(manifests ...manifestfile.Manifest) string {
	var places []string
	for _, m := range manifests {
		places = append(places, m.Source().At().String())
	}
	return fmt.Sprintf("%s (%s)", key, strings.Join(places, " and "))
}

// skipRepeated reports an object with several manifests. Whichever is applied later updates the other.
func (c *checker) skipRepeated(s *subject, set objectSet) {
	if key := c.keyOf(s.Manifest, s.of); len(set[key]) > 1 {
		c.skip(s, needsOneManifest, key.describe(set[key]...))
	}
}

// readOld returns the existing objects. They are not judged, so that a change can correct them. It
// refuses what a failed command prints, after which every update would pass for a creation.
func (c *checker) readOld() objectSet {
	existing := objectSet{}
	isEmpty := len(c.Old) > 0
	var all []manifestfile.Manifest
	for _, in := range c.Old {
		documents, problem := in.documents()
		if problem != nil {
			c.Problems(in.Name, problem)
		}
		isEmpty = isEmpty && problem == nil && !slices.ContainsFunc(documents, func(n *yaml.Node) bool { return !manifestfile.Manifest{File: in.Name, Node: n}.IsKustomization() })
		for _, m := range manifestfile.FlattenLists(in.Name, documents) {
			yamlfile.KeepLast(m.Node)
			all = append(all, m)
		}
	}
	read := newTree(all)
	for _, m := range all {
		switch {
		case m.IsKustomization(), read.isForKustomize(m):
		case m.APIVersion() == "" || m.Kind() == "":
			c.Problems(m.File, m.Errorf(nil, standin.NotAManifest))
		default:
			existing.add(c.keyOf(m, c.library.AnyVersionOf(m)), m)
		}
	}
	c.skipKustomizations(all, read, false)
	if isEmpty {
		c.Problems(c.Old[0].Name, &yamlfile.SourceError{File: c.Old[0].Name, Problem: "the file has no old manifest"})
	}
	return existing
}

// oldObject returns an existing object as the API server reads it, in the version of the new one. It
// returns nil if the request has to be judged as a creation.
func (c *checker) oldObject(s *subject, m manifestfile.Manifest) (map[string]any, error) {
	k := s.of
	old, err := m.Object()
	if err != nil {
		return nil, err
	}
	if m.APIVersion() != k.APIVersion {
		if k.CRD == nil || k.CRD.Spec.Conversion != nil && k.CRD.Spec.Conversion.Strategy == apiextensionsv1.WebhookConverter {
			c.skip(s, needsConversion, c.keyOf(m, k).String())
			return nil, nil
		}
		old["apiVersion"] = k.APIVersion
	}
	if k.Structural != nil {
		pruning.Prune(old, k.Structural, true)
	}
	// The API server ignores the status in a manifest, so only that of an object from a cluster is real.
	isStored := m.Text("metadata", "uid") != "" || m.Text("metadata", "resourceVersion") != ""
	if k.HasStatus && (!isStored || len(m.Field("status").Content) == 0) {
		delete(old, "status")
		s.derivedStatus = []string{}
	}
	old = k.CompleteIn(old, c.Namespace)
	if slices.ContainsFunc(k.ShapeFaults(old), manifestfile.OfClass(field.ErrorTypeTypeInvalid)) {
		c.skip(s, needsValidOld, c.keyOf(m, k).describe(m))
		s.derivedStatus = nil
		return nil, nil
	}
	return k.Decoded(old), nil
}

// makeUpdate turns the creation into an update of the old object.
func (s *subject) makeUpdate() {
	r := s.request
	r.Operation = cel.Update
	// Applying a manifest keeps what the API server and controllers have added.
	for _, name := range []string{"uid", "creationTimestamp", "finalizers"} {
		own, _, _ := unstructured.NestedFieldNoCopy(r.Object, "metadata", name)
		if value, found, _ := unstructured.NestedFieldNoCopy(r.OldObject, "metadata", name); found && own == nil {
			_ = unstructured.SetNestedField(r.Object, value, "metadata", name) // admit reports metadata that is no mapping.
		}
	}
	s.deriveStatus()
	s.isUnchanged = s.changesNothing()
}

// changesNothing reports whether applying the manifest changes nothing, so that kubectl sends no request.
func (s *subject) changesNothing() bool {
	applied := func(object map[string]any) []any {
		u, rest := unstructured.Unstructured{Object: object}, maps.Clone(object)
		annotations := u.GetAnnotations()
		delete(annotations, corev1.LastAppliedConfigAnnotation)
		delete(rest, "metadata")
		delete(rest, "status")
		return []any{rest, u.GetLabels(), annotations, u.GetFinalizers(), u.GetOwnerReferences()}
	}
	return equality.Semantic.DeepEqual(applied(s.request.Object), applied(s.request.OldObject))
}

// deriveStatus gives an Etcd whose status is not known the part of it that follows from the old spec.
func (s *subject) deriveStatus() {
	r := s.request
	if s.derivedStatus == nil || !s.Is(v1alpha1.GroupVersion.String(), "Etcd") {
		return
	}
	status := runningStatus(r.OldObject)
	if s.isDeletion() { // An Etcd that was deployed has formed a cluster. Its ID does not matter to the protection.
		status["clusterID"] = "1"
	}
	s.judged()["status"], r.OldObject["status"] = status, status
	for name := range status {
		s.derivedStatus = append(s.derivedStatus, name)
	}
}

// lacksStatus reports whether an update's verdict could depend on a status that only the cluster has.
func (s *subject) lacksStatus(r syntax.Reads) bool {
	return s.derivedStatus != nil && (r.StatusBeyond(s.derivedStatus) || r.Variable("facts"))
}

// release finds the etcd version in spec.etcd.version and in the tag of spec.etcd.image.
var release = regexp.MustCompile(`(?:^|:)v?((3\.[0-9]+)(?:\.[0-9]+)?)[^/]*$`)

// runningStatus returns the volume size and the versions of an Etcd that has reached its spec.
func runningStatus(etcd map[string]any) map[string]any {
	status := map[string]any{}
	if size, found, _ := unstructured.NestedFieldNoCopy(etcd, "spec", "storage", "size"); found {
		status["space"] = map[string]any{"volume": size}
	}
	for _, name := range []string{"version", "image"} { // The image takes precedence.
		value, _, _ := unstructured.NestedString(etcd, "spec", "etcd", name)
		if match := release.FindStringSubmatch(value); match != nil {
			_, etcdName := standin.Identity(etcd, nil)
			status["clusterVersion"] = match[2] + ".0"
			status["members"] = []any{map[string]any{"name": etcdName + "-0", "version": match[1]}}
		}
	}
	return status
}
