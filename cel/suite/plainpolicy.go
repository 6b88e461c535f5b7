package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	celgo "github.com/google/cel-go/cel"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/apiserver"
	"github.com/quorate/quorate/cel/suite/casefile"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/standin"
)

// plainPolicy is a ValidatingAdmissionPolicy with the bindings and parameters of its folder.
type plainPolicy struct {
	manifestfile.Manifest
	fsys     fs.FS
	folder   *Folder
	policy   *admissionregistrationv1.ValidatingAdmissionPolicy
	bindings []*admissionregistrationv1.ValidatingAdmissionPolicyBinding
	objects  []map[string]any
	bound    *apiserver.BoundPolicy
}

func newPlainPolicy(fsys fs.FS, folder *Folder, m manifestfile.Manifest) (*plainPolicy, error) {
	p := &plainPolicy{Manifest: m, fsys: fsys, folder: folder, policy: &admissionregistrationv1.ValidatingAdmissionPolicy{}}
	if err := m.Decode(p.policy); err != nil {
		return nil, err
	}
	var err error
	if p.bindings, err = BindingsOf(m.Name(), folder.Library.Manifests); err != nil {
		return nil, err
	}
	if len(p.bindings) == 0 {
		p.bindings = append(p.bindings, DenyEverywhere())
	}
	if p.objects, err = folder.Library.ReadByPolicy(folder.Library.Manifests, p.policy.Spec.ParamKind); err != nil {
		return nil, err
	}
	if p.bound, err = apiserver.NewBoundPolicy(p.policy, p.bindings); err != nil {
		return nil, m.Errorf(nil, "policy %s: %v", m.Name(), err)
	}
	return p, nil
}

func BindingsOf(policy string, manifests []manifestfile.Manifest) (bindings []*admissionregistrationv1.ValidatingAdmissionPolicyBinding, _ error) {
	for _, m := range manifests {
		if m.Kind() != standin.BindingKind || m.Field("spec", "policyName").Value != policy {
			continue
		}
		binding := &admissionregistrationv1.ValidatingAdmissionPolicyBinding{}
		if err := m.Decode(binding); err != nil {
			return nil, err
		}
		bindings = append(bindings, binding)
	}
	return bindings, nil
}

// DenyEverywhere stands in for a missing binding. A library of policies leaves the bindings to its users.
func DenyEverywhere() *admissionregistrationv1.ValidatingAdmissionPolicyBinding {
	return &admissionregistrationv1.ValidatingAdmissionPolicyBinding{Spec: admissionregistrationv1.ValidatingAdmissionPolicyBindingSpec{
		ValidationActions: []admissionregistrationv1.ValidationAction{admissionregistrationv1.Deny},
		ParamRef:          &admissionregistrationv1.ParamRef{Selector: &metav1.LabelSelector{}, ParameterNotFoundAction: new(admissionregistrationv1.DenyAction)},
	}}
}

func (*plainPolicy) layer() cel.Layer { return cel.LayerVAP }

func (p *plainPolicy) prepare(written *casefile.Case) (*trial, error) {
	k, err := p.kindOf(written)
	if err != nil {
		return nil, err
	}
	c := *written
	c.Raw = c.Raw || k.Structural == nil // Only the API server knows how it completes such objects.
	if c.Operation == casefile.Connect {
		c.Old = nil
	}
	t, err := p.folder.newTrial(k, &c)
	if err != nil {
		return nil, err
	}
	r := t.request
	r.Object, r.OldObject = casefile.DecodedInCase(k, r.Object, written.Raw), casefile.DecodedInCase(k, r.OldObject, written.Raw)
	// The options of a connection and the object of another subresource, such as an Eviction, are never stored.
	if !written.Raw && c.Operation != casefile.Connect && slices.Contains([]string{cel.Main, cel.Status, cel.Scale}, c.Subresource) {
		k.SetServerMetadata(r)
	}
	if c.Subresource == cel.Scale && len(k.ReplicasPath) > 0 {
		r.Object, r.OldObject = scaleOf(r.Object, k.ReplicasPath), scaleOf(r.OldObject, k.ReplicasPath)
	}
	if k.Resource.GroupResource() == (schema.GroupResource{Resource: "namespaces"}) {
		r.Namespace = r.Name
	}
	t.input = apiserver.PolicyInput{Request: r, Resource: k.Resource}
	t.input.Objects, err = p.withParams(written)
	return t, err
}

// kindOf finds the kind of a case's objects. What the objects and the case's resource leave open
// is taken from the policy's first resource rule.
func (p *plainPolicy) kindOf(c *casefile.Case) (*standin.Kind, error) {
	rule := p.policy.Spec.MatchConstraints.ResourceRules[0]
	first := func(names []string) string { return append(slices.Clone(names), "*")[0] }
	version := schema.GroupVersion{Group: first(rule.APIGroups), Version: strings.TrimSuffix(first(rule.APIVersions), "*")}
	plural, _, _ := strings.Cut(first(rule.Resources), "/")
	name := cmp.Or(manifestfile.Text(c.New["kind"]), manifestfile.Text(c.Old["kind"]))
	objectVersion, _ := schema.ParseGroupVersion(cmp.Or(manifestfile.Text(c.New["apiVersion"]), manifestfile.Text(c.Old["apiVersion"])))
	switch {
	case strings.Contains(c.Resource, "/"):
		version, _ = schema.ParseGroupVersion(path.Dir(c.Resource))
	case !objectVersion.Empty():
		version = objectVersion
	}
	if c.Resource != "" {
		plural = path.Base(c.Resource)
	}
	// The object of another subresource, such as an Eviction, is not of the resource's kind.
	isOther := !slices.Contains([]string{cel.Main, cel.Status, cel.Scale}, c.Subresource) && name != ""
	lookup := plural
	if name != "" && c.Resource == "" && !isOther {
		lookup = name
	}
	k, err := p.folder.Library.KindOf(version, lookup)
	if k == nil && err == nil && version.Version == "" {
		k, err = p.folder.Library.KindOf(schema.GroupVersion{Group: version.Group, Version: "v1"}, lookup)
	}
	switch {
	case err != nil:
		return nil, err
	case k != nil && isOther && name != k.Name:
		return &standin.Kind{APIVersion: k.APIVersion, Name: name, Resource: k.Resource, Namespaced: k.Namespaced}, nil
	case k != nil:
		return k, nil
	case name == "" || objectVersion.Empty():
		return nil, c.Source.Errorf(c.At, "the kind of the object is not known; set its apiVersion and kind, or add its CRD")
	}
	k = standin.GuessKind(objectVersion.WithKind(name), p.folder.Library.NamedResources(objectVersion.Group))
	if c.Resource != "" {
		k.Resource.Resource = plural
	}
	return k, nil
}

// scaleOf returns the Scale of an object, which is what a policy sees of a scale request.
func scaleOf(parent map[string]any, replicasPath []string) map[string]any {
	if parent == nil {
		return nil
	}
	namespace, name := standin.Identity(parent, nil)
	spec := map[string]any{}
	if replicas, _, _ := unstructured.NestedInt64(parent, replicasPath...); replicas != 0 { // A Scale omits 0.
		spec["replicas"] = replicas
	}
	return map[string]any{"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": map[string]any{"namespace": namespace, "name": name}, "spec": spec}
}

// withParams replaces the folder's parameters. A parameter gets the kind that the policy reads, and
// the name and labels that the first binding looks for, unless it has its own.
func (p *plainPolicy) withParams(c *casefile.Case) (objects []map[string]any, err error) {
	named := p.policy.Spec.ParamKind
	if c.Params == nil || named == nil {
		return p.objects, nil
	}
	gvk := schema.FromAPIVersionAndKind(named.APIVersion, named.Kind)
	k, err := p.folder.Library.KindOf(gvk.GroupVersion(), gvk.Kind)
	k = cmp.Or(k, standin.GuessKind(gvk, nil))
	objects = slices.DeleteFunc(slices.Clone(p.objects), func(o map[string]any) bool { return o["kind"] == named.Kind })
	for i, param := range c.Params {
		u := unstructured.Unstructured{Object: k.Complete(param, "", c.Raw)}
		if u.GetKind() == named.Kind {
			for _, f := range k.Check(u.Object, nil, c.Raw) {
				err = errors.Join(err, c.Source.Errorf(c.Source.At(append([]string{"params", strconv.Itoa(i)}, f.Path...)...), "params[%d]: %s", i, f.Problem))
			}
		}
		if ref := p.bindings[0].Spec.ParamRef; ref != nil {
			u.SetName(cmp.Or(u.GetName(), ref.Name, casefile.SampleName))
			if ref.Selector != nil && u.GetLabels() == nil {
				u.SetLabels(ref.Selector.MatchLabels)
			}
		}
		objects = append(objects, standin.WithNamespaceOf(param, casefile.DecodedInCase(k, u.Object, c.Raw)))
	}
	return objects, err
}

func (p *plainPolicy) judge(ctx context.Context, t *trial) (cel.Verdict, bool) {
	return p.bound.Judge(ctx, t.input)
}

type policySpec = admissionregistrationv1.ValidatingAdmissionPolicySpec

func (p *plainPolicy) expressions() (all []*expression) {
	for i, c := range p.policy.Spec.MatchConditions {
		all = append(all, p.expression("matchConditions", i, c.Expression, func(s *policySpec, text string) { s.MatchConditions[i].Expression = text }))
	}
	for i, v := range p.policy.Spec.Variables {
		e := p.expression("variables", i, v.Expression, func(s *policySpec, text string) { s.Variables[i].Expression = text })
		e.isVariable = true
		all = append(all, e)
	}
	for i, v := range p.policy.Spec.Validations {
		// The validations are independent, so a mutant need not compile the others.
		all = append(all, p.expression("validations", i, v.Expression, func(s *policySpec, text string) {
			s.Validations = s.Validations[i : i+1]
			s.Validations[0].Expression = text
			s.Validations[0].Message = cmp.Or(v.Message, "failed expression: "+strings.TrimSpace(v.Expression))
		}))
	}
	return all
}

func (p *plainPolicy) expression(list string, i int, text string, set func(*policySpec, string)) *expression {
	compile := func(text string, options ...celgo.EnvOption) (*apiserver.BoundPolicy, error) {
		changed := p.policy.DeepCopy()
		set(&changed.Spec, text)
		return apiserver.NewBoundPolicy(changed, p.bindings, options...)
	}
	return &expression{
		id: fmt.Sprintf("%s %s[%d]", p.Name(), list, i), text: text,
		place: manifestfile.NewPlacerAt(p.fsys, p.File, p.Field("spec", list, strconv.Itoa(i), "expression")),
		watch: func(text string, observer celgo.EnvOption) (func(context.Context, *trial) (bool, error), error) {
			bound, err := compile(text, observer)
			return func(ctx context.Context, t *trial) (bool, error) {
				_, applied := bound.Judge(ctx, t.input)
				return applied, ctx.Err()
			}, err
		},
		replace: func(text string) (func(context.Context, *trial) string, error) {
			bound, err := compile(text)
			return func(ctx context.Context, t *trial) string {
				// Every case asserts whether the policy applies, through fires.
				verdict, applied := bound.Judge(ctx, t.input)
				return fmt.Sprint(observedIn(cel.LayerVAP)(t, verdict), applied)
			}, err
		},
	}
}
