package standin

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/manifests"
)

// The kinds of manifests that have CEL.
const (
	CRDKind      = "CustomResourceDefinition"
	PolicyKind   = "ValidatingAdmissionPolicy"
	BindingKind  = "ValidatingAdmissionPolicyBinding"
	UserRuleKind = "AdmissionRule"
)

// embeddedCRDs decode Quorate's CRDs, each when it is first needed. The keys are their plurals.
var embeddedCRDs = sync.OnceValue(func() map[string]func() (*apiextensionsv1.CustomResourceDefinition, error) {
	all := map[string]func() (*apiextensionsv1.CustomResourceDefinition, error){}
	files, _ := fs.Glob(manifests.CRDs, "crd/*.yaml") // The pattern is valid.
	for _, file := range files {
		_, plural, _ := strings.Cut(yamlfile.Stem(file), "_")
		all[plural] = sync.OnceValues(func() (*apiextensionsv1.CustomResourceDefinition, error) {
			crds, err := readCRDFile(manifests.CRDs, file)
			return append(crds, nil)[0], err
		})
	}
	return all
})

// QuorateCRD returns the CRD with a plural, or nil. It is shared, and must not be modified.
func QuorateCRD(plural string) (*apiextensionsv1.CustomResourceDefinition, error) {
	if decode, ok := embeddedCRDs()[plural]; ok {
		return decode()
	}
	return nil, nil
}

// QuorateCRDs returns each QuorateCRD, sorted by name.
func QuorateCRDs() (all []*apiextensionsv1.CustomResourceDefinition, _ error) {
	for _, plural := range slices.Sorted(maps.Keys(embeddedCRDs())) {
		crd, err := QuorateCRD(plural)
		if err != nil {
			return nil, err
		}
		all = append(all, crd)
	}
	return all, nil
}

// Library holds the manifests of a folder, and finds the kinds that they, Quorate and Kubernetes define.
type Library struct {
	Manifests []manifestfile.Manifest
	kinds     map[schema.GroupVersionKind]*Kind
	// guessed has the kinds without a CRD.
	guessed map[schema.GroupVersionKind]*Kind
	served  []servedKind
	// byKind and byName have the first indexed of the manifests.
	byKind  map[string][]manifestfile.Manifest
	byName  map[[2]string]manifestfile.Manifest
	indexed int
}

// index adds the manifests that are new since the last call.
func (l *Library) index() {
	if l.byKind == nil {
		l.guessed = map[schema.GroupVersionKind]*Kind{}
		l.byKind, l.byName = map[string][]manifestfile.Manifest{}, map[[2]string]manifestfile.Manifest{}
	}
	for _, m := range l.Manifests[l.indexed:] {
		l.byKind[m.Kind()] = append(l.byKind[m.Kind()], m)
		if key := [2]string{m.Kind(), m.Name()}; l.byName[key].Node == nil {
			l.byName[key] = m
		}
	}
	l.indexed = len(l.Manifests)
}

// AddCRDs adds the CRDs that the globs match. The other kinds in those files are ignored.
func (l *Library) AddCRDs(fsys fs.FS, dir string, globs []string) error {
	for _, glob := range globs {
		files, err := GlobFiles(fsys, dir, glob)
		if err != nil {
			return fmt.Errorf("find CRDs: %w", err)
		}
		for _, file := range files {
			found, err := manifestfile.ReadManifests(fsys, file)
			if err != nil {
				return err
			}
			l.Manifests = append(l.Manifests, slices.DeleteFunc(found, func(m manifestfile.Manifest) bool { return m.Kind() != CRDKind })...)
		}
	}
	return nil
}

// All returns the manifests of a kind. The caller must not modify the list.
func (l *Library) All(kind string) []manifestfile.Manifest {
	l.index()
	return l.byKind[kind]
}

func (l *Library) Find(kind, name string) (manifestfile.Manifest, bool) {
	l.index()
	m, ok := l.byName[[2]string{kind, name}]
	return m, ok
}

// crdOf returns the CRD of a group whose kind or plural is name, reduced to one version. It returns
// nil if there is none.
func (l *Library) crdOf(version schema.GroupVersion, name string) (_ *apiextensionsv1.CustomResourceDefinition, isEmbedded bool, _ error) {
	for _, m := range l.All(CRDKind) {
		if m.Field("spec", "group").Value == version.Group && (m.Field("spec", "names", "kind").Value == name || m.Field("spec", "names", "plural").Value == name) {
			crd, problem := DecodeCRD(m.File, m.Node)
			if problem != nil {
				return nil, false, problem
			}
			return OnlyVersion(crd, version.Version), false, nil
		}
	}
	if version.Group != v1alpha1.Group {
		return nil, false, nil
	}
	crd, err := QuorateCRD(strings.TrimSuffix(strings.ToLower(name), "s") + "s") // Each of Quorate's plurals is formed so.
	if crd == nil || crd.Spec.Names.Kind != name && crd.Spec.Names.Plural != name {
		return nil, false, err
	}
	return OnlyVersion(crd, version.Version), true, nil
}

// OnlyVersion returns a copy that has only one version and stores it, or nil if there is no such version.
// An empty name stands for the storage version.
func OnlyVersion(crd *apiextensionsv1.CustomResourceDefinition, name string) *apiextensionsv1.CustomResourceDefinition {
	for _, v := range crd.Spec.Versions {
		if v.Name == name || name == "" && v.Storage {
			single := *crd
			v.Storage = true
			single.Spec.Versions = []apiextensionsv1.CustomResourceDefinitionVersion{v}
			return &single
		}
	}
	return nil
}

// KindOf finds a kind by its name or its plural. It returns nil if the kind is not known.
func (l *Library) KindOf(version schema.GroupVersion, name string) (*Kind, error) {
	if k, ok := l.kinds[version.WithKind(name)]; ok {
		return k, nil
	}
	var found *Kind
	if version.Group != v1alpha1.Group { // Listing the built-in kinds takes milliseconds.
		for _, k := range KnownBuiltIns() {
			if k.Resource.GroupVersion() == version && (k.Name == name || k.Resource.Resource == name) {
				found = k
			}
		}
	}
	if found == nil {
		crd, isEmbedded, err := l.crdOf(version, name)
		if crd != nil {
			if found, err = NewKind(crd); err == nil {
				found.IsEmbedded = isEmbedded
			} else if m, ok := l.Find(CRDKind, crd.Name); ok {
				err = m.Errorf([]string{"spec", "versions"}, "%v", err)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if l.kinds == nil {
		l.kinds = map[schema.GroupVersionKind]*Kind{}
	}
	l.kinds[version.WithKind(name)] = found
	return found, nil
}
