package manifestcheck

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
)

// prepareRemoved returns a deletion for each old object that no manifest updates.
func (c *checker) prepareRemoved(applied objectSet) (subjects []*subject) {
	for _, key := range slices.SortedFunc(maps.Keys(c.existing), func(a, b objectKey) int {
		return strings.Compare(a.String()+" "+a.group, b.String()+" "+b.group)
	}) {
		if len(applied[key]) > 0 {
			continue
		}
		s, err := c.prepareDeletion(c.existing[key][len(c.existing[key])-1])
		if err != nil {
			c.Problems(s.File, err)
			continue
		}
		subjects = append(subjects, s)
	}
	return subjects
}

// prepareDeletion leaves the request without an object if it cannot be judged.
func (c *checker) prepareDeletion(m manifestfile.Manifest) (s *subject, err error) {
	k, err := c.library.Resolve(m)
	if err != nil { // A change may remove an object together with its kind or its version.
		gvk := schema.FromAPIVersionAndKind(m.APIVersion(), m.Kind())
		k = cmp.Or(c.library.AnyVersionOf(m), standin.GuessKind(gvk, c.library.NamedResources(m.Group())))
	}
	s = &subject{Manifest: m, of: k, request: c.newRequest(k, cel.Delete)}
	if !c.Prune { // Whether the object is deleted depends on the tool that applies the manifests.
		c.noteSkip(needsDeletion, c.keyOf(m, k).String())
		s.isSkipped = true
		return s, nil
	}
	c.skipRepeated(s, c.existing)
	r := s.request
	if r.OldObject, err = c.oldObject(s, m); r.OldObject != nil {
		r.Namespace, r.Name = standin.Identity(nil, r.OldObject)
		k.SetGeneration(nil, r.OldObject)
		s.deriveStatus()
	}
	return s, err
}

func (s *subject) isDeletion() bool { return s.request.Operation == cel.Delete }
