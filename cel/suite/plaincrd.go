package suite

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/yamlfile"
)

// plainCRD is one version of a CRD. Its verdicts come from the API server's validator, and its
// coverage and mutants from the engine.
type plainCRD struct {
	manifestfile.Manifest
	fsys   fs.FS
	folder *Folder
	of     *standin.Kind
	engine *cel.Engine
	rules  []*cel.Rule
}

func newPlainCRD(fsys fs.FS, folder *Folder, m manifestfile.Manifest, file *casefile.File) (*plainCRD, error) {
	whole, problem := standin.DecodeCRD(m.File, m.Node)
	if problem != nil {
		return nil, problem
	}
	crd := standin.OnlyVersion(whole, file.Version)
	if crd == nil {
		return nil, m.Source().Errorf(file.At, "CRD %s has no version %q", m.Name(), file.Version)
	}
	crd.Spec.Versions[0].Served = true // A version can be tested before it is served.
	p := &plainCRD{Manifest: m, fsys: fsys, folder: folder}
	none, crds := &cel.Catalogue{Group: crd.Spec.Group}, []*apiextensionsv1.CustomResourceDefinition{crd}
	var err error
	if p.of, err = standin.NewKind(crd); err == nil {
		p.engine, err = cel.New(none, crds)
	}
	if err != nil {
		return nil, m.Errorf(nil, "%v", err)
	}
	p.rules = p.engine.SchemaRules(crd.Spec.Names.Plural)
	return p, nil
}

func (*plainCRD) layer() cel.Layer { return cel.LayerCRD }

func (p *plainCRD) prepare(c *casefile.Case) (*trial, error) {
	for _, object := range []map[string]any{c.Old, c.New} {
		if version := manifestfile.Text(object["apiVersion"]); version != "" && version != p.of.APIVersion {
			return nil, c.Source.Errorf(c.Source.InObject([]string{"apiVersion"}, "new"),
				"apiVersion: this file tests %s; to test another version, set version at its top", p.of.APIVersion)
		}
	}
	t, err := p.folder.newTrial(p.of, c)
	if err == nil && !c.Raw && expectedOf(c, p.layer()).Verdict == cel.Allow {
		err = c.FaultsOf("new", p.of.RemovedFields(t.request.Object, t.request.OldObject))
	}
	return t, err
}

func (p *plainCRD) judge(ctx context.Context, t *trial) (cel.Verdict, bool) {
	return p.of.JudgeByCRD(ctx, t.request), slices.ContainsFunc(p.rules, func(r *cel.Rule) bool {
		evaluations, _ := p.engine.Evaluations(r.ID, t.request) // prepare has completed the request
		return len(evaluations) > 0
	})
}

func (p *plainCRD) expressions() (all []*expression) {
	written := map[string][]*yaml.Node{}
	for _, version := range p.Field("spec", "versions").Content {
		if v := (manifestfile.Manifest{File: p.File, Node: version}); v.Field("name").Value == p.of.Resource.Version {
			findRules(v.Field("schema", "openAPIV3Schema"), "", written)
		}
	}
	count := map[string]int{}
	for _, r := range p.rules {
		var node *yaml.Node
		if i := slices.IndexFunc(written[r.Path], func(n *yaml.Node) bool { return n.Value == r.Expression }); i >= 0 {
			node = written[r.Path][i]
		}
		e := engineExpression(r, p.engine, manifestfile.NewPlacerAt(p.fsys, p.File, node), observedIn(cel.LayerCRD))
		e.id = fmt.Sprintf("%s %s", p.Name(), strings.TrimPrefix(fmt.Sprintf("%s.x-kubernetes-validations[%d]", r.Path, count[r.Path]), "."))
		count[r.Path]++
		all = append(all, e)
	}
	return all
}

// findRules collects the expressions in a schema by the path of their node.
func findRules(schema *yaml.Node, path string, found map[string][]*yaml.Node) {
	if schema.Kind != yaml.MappingNode {
		return
	}
	for _, validation := range yamlfile.Field(schema, "x-kubernetes-validations").Content {
		found[path] = append(found[path], yamlfile.Field(validation, "rule"))
	}
	for property := range slices.Chunk(yamlfile.Field(schema, "properties").Content, 2) {
		findRules(property[len(property)-1], strings.TrimPrefix(path+"."+property[0].Value, "."), found)
	}
	findRules(yamlfile.Field(schema, "items"), path+"[*]", found)
	findRules(yamlfile.Field(schema, "additionalProperties"), path+"[*]", found)
	for _, part := range yamlfile.Field(schema, "allOf").Content {
		findRules(part, path, found)
	}
}
