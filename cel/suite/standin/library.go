package standin

import (
	"fmt"
	"io/fs"
	"slices"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/manifests"
)

// The kinds of manifests that have CEL.
const (
	CRDKind      = "CustomResourceDefinition"
	PolicyKind   = "ValidatingAdmissionPolicy"
	BindingKind  = "ValidatingAdmissionPolicyBinding"
	UserRuleKind = "AdmissionRule"
)

// QuorateCRDs are shared, and must not be modified.
var QuorateCRDs = sync.OnceValues(manifests.LoadCRDs)

// Library holds the manifests of a folder, and finds the kinds that they, Quorate and Kubernetes define.
type Library struct {
	Manifests []manifestfile.Manifest
	kinds     map[schema.GroupVersionKind]*Kind
	served    []servedKind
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

func (l *Library) All(kind string) []manifestfile.Manifest {
	return slices.DeleteFunc(slices.Clone(l.Manifests), func(m manifestfile.Manifest) bool { return m.Kind() != kind })
}

func (l *Library) Find(kind, name string) (manifestfile.Manifest, bool) {
	i := slices.IndexFunc(l.Manifests, func(m manifestfile.Manifest) bool { return m.Kind() == kind && m.Name() == name })
	if i < 0 {
		return manifestfile.Manifest{}, false
	}
	return l.Manifests[i], true
}

// crdOf returns the CRD of a group whose kind or plural is name, reduced to one version. It returns
// nil if there is none.
func (l *Library) crdOf(version schema.GroupVersion, name string) (*apiextensionsv1.CustomResourceDefinition, error) {
	for _, m := range l.All(CRDKind) {
		if m.Field("spec", "group").Value == version.Group && (m.Field("spec", "names", "kind").Value == name || m.Field("spec", "names", "plural").Value == name) {
			crd, problem := DecodeCRD(m.File, m.Node)
			if problem != nil {
				return nil, problem
			}
			return OnlyVersion(crd, version.Version), nil
		}
	}
	crds, err := QuorateCRDs()
	for _, crd := range crds {
		if crd.Spec.Group == version.Group && (crd.Spec.Names.Kind == name || crd.Spec.Names.Plural == name) {
			return OnlyVersion(crd, version.Version), nil
		}
	}
	return nil, err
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
	for _, k := range KnownBuiltIns() {
		if k.Resource.GroupVersion() == version && (k.Name == name || k.Resource.Resource == name) {
			found = k
		}
	}
	if found == nil {
		crd, err := l.crdOf(version, name)
		if crd != nil {
			found, err = NewKind(crd)
			if m, ok := l.Find(CRDKind, crd.Name); ok && err != nil {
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
