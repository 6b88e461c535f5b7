package manifestcheck

import (
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// tree describes the files that were read, by the clean paths with which a kustomization can name them.
type tree struct {
	isRead map[string]bool
	// isGuarded has the files with Quorate's objects or with policies, and the directories whose kustomization leads to such a file.
	isGuarded map[string]bool
	// isPart has the files that a kustomization names other than as resources, such as patches and the files of a generator.
	isPart map[string]bool
	// hasObjects is false if only kustomizations and their parts were read.
	hasObjects bool
}

func newTree(manifests []manifestfile.Manifest) tree {
	t := tree{isRead: map[string]bool{}, isGuarded: map[string]bool{}, isPart: map[string]bool{}}
	listedBy := map[string][]string{}
	var guarded []string
	for _, m := range manifests {
		t.isRead[path.Clean(m.File)], t.isRead[path.Dir(m.File)] = true, true
		if m.IsKustomization() {
			for _, resource := range slices.Concat(m.Values("resources"), m.Values("bases"), m.Values("components")) {
				resource = path.Join(path.Dir(m.File), resource)
				listedBy[resource] = append(listedBy[resource], path.Dir(m.File))
			}
			for pair := range slices.Chunk(m.Node.Content, 2) {
				if len(pair) == 2 && !slices.Contains(listingFields, pair[0].Value) && pair[0].Value != "bases" {
					t.addParts(path.Dir(m.File), pair[1])
				}
			}
			continue
		}
		t.hasObjects = t.hasObjects || m.Kind() != ""
		if group := m.Group(); group == v1alpha1.Group || group == admissionv1.GroupName {
			guarded = append(guarded, path.Clean(m.File))
		}
	}
	for i := 0; i < len(guarded); i++ {
		if !t.isGuarded[guarded[i]] {
			t.isGuarded[guarded[i]], guarded = true, append(guarded, listedBy[guarded[i]]...)
		}
	}
	return t
}

// listingFields are those of a kustomization that changes nothing.
var listingFields = []string{"apiVersion", "kind", "metadata", "resources"}

// addParts takes each text within a field for a path, because many fields can have one. A generator also accepts KEY=PATH.
func (t tree) addParts(dir string, n *yaml.Node) {
	if n.Kind == yaml.ScalarNode {
		t.isPart[path.Join(dir, n.Value[strings.IndexByte(n.Value, '=')+1:])] = true
	}
	for _, child := range n.Content {
		t.addParts(dir, child)
	}
}

// isForKustomize is true for a document such as a JSON patch. It is no mistake, and the skip of its kustomization stands for it.
func (t tree) isForKustomize(m manifestfile.Manifest) bool {
	return m.APIVersion() == "" && m.Kind() == "" && t.isPart[path.Clean(m.File)]
}

// skipKustomizations only notes a kustomization for which Kustomize would print the files that were read as they are. Another one fails
// a strict check, and any check if it could change rules or Quorate's objects, or if there is nothing else to check.
func (c *checker) skipKustomizations(manifests []manifestfile.Manifest, read tree, areRules bool) {
	for _, m := range manifests {
		if !m.IsKustomization() {
			continue
		}
		dir, onlyLists := path.Dir(m.File), true
		for pair := range slices.Chunk(m.Node.Content, 2) {
			onlyLists = onlyLists && slices.Contains(listingFields, pair[0].Value)
		}
		for _, resource := range m.Values("resources") {
			onlyLists = onlyLists && read.isRead[path.Join(dir, resource)]
		}
		switch {
		case onlyLists:
			c.noteSkip(need{what: needsKustomize.what}, m.File)
		case c.Strict || areRules || read.isGuarded[dir] || !read.hasObjects:
			c.skipAt(m.Source().At(), needsKustomize, m.File)
		default:
			c.noteSkip(needsKustomize, m.File)
		}
	}
}
