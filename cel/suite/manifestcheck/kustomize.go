package manifestcheck

import (
	"path"
	"slices"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// tree describes the files that were read, by the clean paths with which a kustomization can name them.
type tree struct {
	isRead map[string]bool
	// isGuarded has the files with Quorate's objects or with policies, and the directories whose kustomization leads to such a file.
	isGuarded map[string]bool
}

func newTree(manifests []manifestfile.Manifest) tree {
	t := tree{isRead: map[string]bool{}, isGuarded: map[string]bool{}}
	listedBy := map[string][]string{}
	var guarded []string
	for _, m := range manifests {
		t.isRead[path.Clean(m.File)], t.isRead[path.Dir(m.File)] = true, true
		if m.IsKustomization() {
			for _, resource := range slices.Concat(m.Values("resources"), m.Values("bases"), m.Values("components")) {
				resource = path.Join(path.Dir(m.File), resource)
				listedBy[resource] = append(listedBy[resource], path.Dir(m.File))
			}
		} else if group := m.Group(); group == v1alpha1.Group || group == admissionv1.GroupName {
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

// skipKustomizations only notes a kustomization for which Kustomize would print the files that were read as they are. Another one fails
// a strict check, and any check if it could change rules or Quorate's objects.
func (c *checker) skipKustomizations(manifests []manifestfile.Manifest, read tree, areRules bool) {
	for _, m := range manifests {
		if !m.IsKustomization() {
			continue
		}
		dir, onlyLists := path.Dir(m.File), true
		for pair := range slices.Chunk(m.Node.Content, 2) {
			onlyLists = onlyLists && slices.Contains([]string{"apiVersion", "kind", "metadata", "resources"}, pair[0].Value)
		}
		for _, resource := range m.Values("resources") {
			onlyLists = onlyLists && read.isRead[path.Join(dir, resource)]
		}
		switch {
		case onlyLists:
			c.noteSkip(need{what: needsKustomize.what}, m.File)
		case c.Strict || areRules || read.isGuarded[dir]:
			c.skipAt(m.Source().At(), needsKustomize, m.File)
		default:
			c.noteSkip(needsKustomize, m.File)
		}
	}
}
