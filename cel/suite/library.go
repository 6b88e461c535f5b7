package suite

import (
	"fmt"
	"io/fs"
	"slices"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel/yamlfile"
	"github.com/quorate/quorate/manifests"
)

// The kinds of manifests that have CEL.
const (
	crdKind     = "CustomResourceDefinition"
	policyKind  = "ValidatingAdmissionPolicy"
	bindingKind = "ValidatingAdmissionPolicyBinding"
	ownRuleKind = "AdmissionRule"
)

// quorateCRDs are shared, and must not be modified.
var quorateCRDs = sync.OnceValues(manifests.LoadCRDs)

// library holds the manifests of a folder, and finds the kinds that they, Quorate and Kubernetes define.
type library struct {
	manifests []manifest
	kinds     map[schema.GroupVersionKind]*kind
	served    []servedKind
}

// addCRDs adds the CRDs that the globs match. The other kinds in those files are ignored.
func (l *library) addCRDs(fsys fs.FS, dir string, globs []string) error {
	for _, glob := range globs {
		files, err := globFiles(fsys, dir, glob)
		if err != nil {
			return fmt.Errorf("find CRDs: %w", err)
		}
		for _, file := range files {
			found, err := readManifests(fsys, file)
			if err != nil {
				return err
			}
			l.manifests = append(l.manifests, slices.DeleteFunc(found, func(m manifest) bool { return m.kind() != crdKind })...)
		}
	}
	return nil
}

func (l *library) all(kind string) []manifest {
	return slices.DeleteFunc(slices.Clone(l.manifests), func(m manifest) bool { return m.kind() != kind })
}

func (l *library) find(kind, name string) (manifest, bool) {
	i := slices.IndexFunc(l.manifests, func(m manifest) bool { return m.kind() == kind && m.name() == name })
	if i < 0 {
		return manifest{}, false
	}
	return l.manifests[i], true
}

// crdOf returns the CRD of a group whose kind or plural is name, reduced to one version. It returns
// nil if there is none.
func (l *library) crdOf(version schema.GroupVersion, name string) (*apiextensionsv1.CustomResourceDefinition, error) {
	for _, m := range l.all(crdKind) {
		if m.field("spec", "group").Value == version.Group && (m.field("spec", "names", "kind").Value == name || m.field("spec", "names", "plural").Value == name) {
			crd, problem := decodeCRD(m.file, m.node)
			if problem != nil {
				return nil, (*yamlfile.SourceError)(problem)
			}
			return onlyVersion(crd, version.Version), nil
		}
	}
	crds, err := quorateCRDs()
	for _, crd := range crds {
		if crd.Spec.Group == version.Group && (crd.Spec.Names.Kind == name || crd.Spec.Names.Plural == name) {
			return onlyVersion(crd, version.Version), nil
		}
	}
	return nil, err
}

// onlyVersion returns a copy that has only one version and stores it, or nil if there is no such version.
// An empty name stands for the storage version.
func onlyVersion(crd *apiextensionsv1.CustomResourceDefinition, name string) *apiextensionsv1.CustomResourceDefinition {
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

// kindOf finds a kind by its name or its plural. It returns nil if the kind is not known.
func (l *library) kindOf(version schema.GroupVersion, name string) (*kind, error) {
	if k, ok := l.kinds[version.WithKind(name)]; ok {
		return k, nil
	}
	var found *kind
	for _, k := range knownBuiltIns() {
		if k.resource.GroupVersion() == version && (k.name == name || k.resource.Resource == name) {
			found = k
		}
	}
	if found == nil {
		crd, err := l.crdOf(version, name)
		if crd != nil {
			found, err = newKind(crd)
			if m, ok := l.find(crdKind, crd.Name); ok && err != nil {
				err = m.errorf([]string{"spec", "versions"}, "%v", err)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	if l.kinds == nil {
		l.kinds = map[schema.GroupVersionKind]*kind{}
	}
	l.kinds[version.WithKind(name)] = found
	return found, nil
}
