package standin

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/yamlfile"
)

// ErrNoCRDs says that no file matches a folder's CRD globs.
var ErrNoCRDs = errors.New("no CRD matches")

// ReadCRDs reads every CRD that the globs match, sorted by name. Other kinds in
// the same files are passed over.
func ReadCRDs(fsys fs.FS, dir string, globs []string) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	var crds []*apiextensionsv1.CustomResourceDefinition
	for _, glob := range globs {
		files, err := GlobFiles(fsys, dir, glob)
		if err != nil {
			return nil, fmt.Errorf("find CRDs: %w", err)
		}
		for _, file := range files {
			found, err := readCRDFile(fsys, file)
			if err != nil {
				return nil, err
			}
			crds = append(crds, found...)
		}
	}
	if len(crds) == 0 {
		return nil, fmt.Errorf("%w %v from %s", ErrNoCRDs, globs, dir)
	}
	slices.SortFunc(crds, func(a, b *apiextensionsv1.CustomResourceDefinition) int { return strings.Compare(a.Name, b.Name) })
	return crds, nil
}

func GlobFiles(fsys fs.FS, dir, glob string) ([]string, error) {
	if path.IsAbs(glob) {
		return fs.Glob(fsys, glob)
	}
	return fs.Glob(fsys, path.Join(dir, glob))
}

func readCRDFile(fsys fs.FS, file string) (crds []*apiextensionsv1.CustomResourceDefinition, _ error) {
	all, err := manifestfile.ReadManifests(fsys, file)
	if err != nil {
		return nil, err
	}
	for _, m := range all {
		if m.Kind() != CRDKind {
			continue
		}
		crd, problem := DecodeCRD(file, m.Node)
		if problem != nil {
			return nil, problem
		}
		crds = append(crds, crd)
	}
	return crds, nil
}

func DecodeCRD(file string, n *yaml.Node) (*apiextensionsv1.CustomResourceDefinition, *yamlfile.SourceError) {
	if key := yamlfile.Twice(n); key != nil {
		return nil, yamlfile.At(file, key, "duplicate field %q; remove one", key.Value)
	}
	if is, want := yamlfile.Field(n, "apiVersion"), apiextensionsv1.SchemeGroupVersion.String(); !is.IsZero() && is.Value != want {
		return nil, yamlfile.At(file, is, "the CRD uses %s, which no supported Kubernetes version serves; convert it to %s, with a schema in each of spec.versions", is.Value, want)
	}
	m, crd := manifestfile.Manifest{File: file, Node: n}, &apiextensionsv1.CustomResourceDefinition{}
	object, err := m.Object()
	if err == nil {
		err = manifestfile.ViaJSON(object, crd)
	}
	if err != nil {
		if wrong := manifestfile.Only(manifestfile.DecodeTyped(object, crd, manifestfile.FieldPath{}), field.ErrorTypeTypeInvalid); len(wrong) > 0 {
			node, _ := manifestfile.Descend(n, wrong[0].Path)
			return nil, yamlfile.At(file, node, "%s", wrong[0].Problem)
		}
		return nil, yamlfile.At(file, n, "the CRD cannot be read: %v", err)
	}
	if scope := crd.Spec.Scope; scope != apiextensionsv1.NamespaceScoped && scope != apiextensionsv1.ClusterScoped {
		node, _ := manifestfile.Descend(n, []string{"spec", "scope"})
		return nil, yamlfile.At(file, node, "spec.scope of the CRD is %q; must be Namespaced or Cluster", scope)
	}
	return crd, nil
}
