package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	kubeyaml "sigs.k8s.io/yaml"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/yamlfile"
)

// ErrNoCRDs says that no file matches a folder's CRD globs.
var ErrNoCRDs = errors.New("no CRD matches")

// ReadCRDs reads every CRD that the globs match, sorted by name. Other kinds in
// the same files are passed over.
func ReadCRDs(fsys fs.FS, dir string, globs []string) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	var crds []*apiextensionsv1.CustomResourceDefinition
	for _, glob := range globs {
		files, err := globFiles(fsys, dir, glob)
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
	slices.SortFunc(crds, func(a, b *apiextensionsv1.CustomResourceDefinition) int { return compareText(a.Name, b.Name) })
	return crds, nil
}

func globFiles(fsys fs.FS, dir, glob string) ([]string, error) {
	if path.IsAbs(glob) {
		return fs.Glob(fsys, glob)
	}
	return fs.Glob(fsys, path.Join(dir, glob))
}

func readCRDFile(fsys fs.FS, file string) ([]*apiextensionsv1.CustomResourceDefinition, error) {
	data, err := fs.ReadFile(fsys, file)
	if err != nil {
		return nil, fmt.Errorf("read CRD: %w", err)
	}
	objects, problem := yamlfile.Documents(file, data)
	if problem != nil {
		return nil, (*cel.SourceError)(problem)
	}
	var crds []*apiextensionsv1.CustomResourceDefinition
	for i := 0; i < len(objects); i++ {
		switch o, kind := objects[i], yamlfile.Field(objects[i], "kind").Value; {
		case o.Kind == yaml.SequenceNode:
			objects = append(objects, o.Content...)
		case strings.HasSuffix(kind, "List"):
			objects = append(objects, yamlfile.Field(o, "items").Content...)
		case kind == "CustomResourceDefinition":
			crd, problem := decodeCRD(file, o)
			if problem != nil {
				return nil, (*cel.SourceError)(problem)
			}
			crds = append(crds, crd)
		}
	}
	return crds, nil
}

func decodeCRD(file string, n *yaml.Node) (*apiextensionsv1.CustomResourceDefinition, *yamlfile.Problem) {
	if key := yamlfile.Twice(n); key != nil {
		return nil, yamlfile.At(file, key, "duplicate field %q; remove one", key.Value)
	}
	if is, want := yamlfile.Field(n, "apiVersion"), apiextensionsv1.SchemeGroupVersion.String(); !is.IsZero() && is.Value != want {
		return nil, yamlfile.At(file, is, "the CRD uses %s, which no supported Kubernetes version serves; convert it to %s, with a schema in each of spec.versions", is.Value, want)
	}
	// By way of kubectl's own library, so that each value means what it does to kubectl.
	crd := &apiextensionsv1.CustomResourceDefinition{}
	quoteBlocks(n)
	text, err := yaml.Marshal(n)
	if err == nil {
		err = kubeyaml.Unmarshal(text, crd)
	}
	if err != nil {
		return nil, yamlfile.At(file, n, "the CRD cannot be read: %v", err)
	}
	if scope := crd.Spec.Scope; scope != apiextensionsv1.NamespaceScoped && scope != apiextensionsv1.ClusterScoped {
		return nil, yamlfile.At(file, n, "spec.scope of the CRD is %q; must be Namespaced or Cluster", scope)
	}
	return crd, nil
}

// quoteBlocks has blocks of text be written in quotes: the library does not write all of them
// as it has read them.
func quoteBlocks(n *yaml.Node) {
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteBlocks(child)
	}
}
