package lint

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/resources"
	"github.com/quorate/quorate/cel/yamlfile"
)

// maxMessage is what the CRD API accepts as a rule's message, in bytes.
const maxMessage = 2048

var (
	idForm   = regexp.MustCompile(`^[a-z][a-z0-9]*(-[a-z0-9]+)*$`)
	pathForm = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]*(\.[A-Za-z_][A-Za-z0-9_-]*)*$`)
)

// Validate checks what can be told from the rule files alone: names, texts, and
// that each layer can do what the rule asks of it. Expressions are compiled by
// cel.New. All problems are joined, each with its file.
func Validate(c *cel.Catalogue) error {
	var problems []error
	seen := map[string]*cel.Rule{}
	for _, r := range c.Rules {
		for _, problem := range ruleProblems(r) {
			problems = append(problems, &yamlfile.SourceError{File: r.File, Problem: problem})
		}
		if first, ok := seen[r.ID]; ok {
			problems = append(problems, &yamlfile.SourceError{File: r.File,
				Problem: fmt.Sprintf("id %q is already used by %s", r.ID, first.File)})
			continue
		}
		seen[r.ID] = r
	}
	return errors.Join(append(problems, liveProblems(c)...)...)
}

// liveProblems: a live variable means the same thing in all rules of a resource,
// since it is read once a request.
func liveProblems(c *cel.Catalogue) []error {
	type variable struct{ resource, name string }
	var problems []error
	first := map[variable]*cel.Rule{}
	for _, r := range c.Rules {
		for _, resource := range r.AppliesTo() {
			for _, name := range slices.Sorted(maps.Keys(r.Live)) {
				key := variable{resource, name}
				other, ok := first[key]
				if !ok {
					first[key] = r
				} else if other.Live[name] != r.Live[name] {
					problems = append(problems, &yamlfile.SourceError{File: r.File,
						Problem: fmt.Sprintf("live.%s is defined differently in %s", name, other.File)})
				}
			}
		}
	}
	return problems
}

func ruleProblems(r *cel.Rule) []string {
	if problem, ok := r.Oversized(); ok {
		return []string{problem.Field + ": " + problem.Message}
	}
	return slices.Concat(nameProblems(r), variableProblems(r), textProblems(r), layerProblems(r), scopeProblems(r))
}

// checks collects the problems whose condition does not hold.
type checks []string

func (c *checks) want(ok bool, format string, args ...any) {
	if !ok {
		*c = append(*c, fmt.Sprintf(format, args...))
	}
}

func (c *checks) wantResource(field, name string) {
	if strings.Contains(name, "/") {
		c.want(resources.IsBuiltIn(name), "%s %q: must be a built-in resource, such as v1/pods or apps/v1/statefulsets", field, name)
		return
	}
	c.want(idForm.MatchString(name), "%s %q: must be a lowercase plural resource name", field, name)
}

func nameProblems(r *cel.Rule) []string {
	var c checks
	name := yamlfile.Stem(path.Base(r.File))
	c.want(idForm.MatchString(r.ID), "id %q: must be lowercase words separated by dashes", r.ID)
	c.want(r.File == "" || r.ID == name, "id %q: must match the file name %q", r.ID, name)
	c.want(strings.TrimSpace(r.Doc) != "" && oneLine(r.Doc), "doc: must be one line that describes the rule")
	if len(r.Resources) == 0 {
		c.wantResource("resource", r.Resource)
	} else {
		areCustom := !slices.ContainsFunc(r.Resources, func(name string) bool { return !idForm.MatchString(name) })
		areBuiltIn := !slices.ContainsFunc(r.Resources, func(name string) bool { return !resources.IsBuiltIn(name) })
		c.want(r.Resource == "" || r.Resource == r.Resources[0] && !areBuiltIn, "resources: cannot be set together with resource")
		c.want(known(r.Resources, r.Resources...) && (areBuiltIn || areCustom),
			"resources %q: must be built-in resources, such as v1/pods, or only custom resources, without duplicates", r.Resources)
	}
	c.want(r.Path == "" || pathForm.MatchString(r.Path), "path %q: must be property names separated by dots", r.Path)
	c.want(strings.TrimSpace(r.Expression) != "", "expression: a CEL expression is required")
	return c
}

func variableProblems(r *cel.Rule) []string {
	var c checks
	c.want(len(r.Variables) == 0 || !r.In(cel.LayerCRD),
		"variables: a CRD's validation rules cannot have variables; remove the layer crd, or write each value out in the expression")
	for i, v := range r.Variables {
		problem := variableProblem(r, i)
		c.want(problem == "", "variables[%d].name: %s", i-r.SharedCount(), problem)
		c.want(strings.TrimSpace(v.Expression) != "", "variables[%d].expression: a CEL expression is required", i-r.SharedCount())
	}
	return c
}

func textProblems(r *cel.Rule) []string {
	var c checks
	suffix := "(" + r.ID + ")"
	said := strings.TrimSuffix(r.Message, " "+suffix)
	c.want(said != r.Message, "message: must end with %q", " "+suffix)
	c.want(strings.TrimSpace(said) == said && said != "" && !strings.HasPrefix(said, "("),
		"message: must start with text that says what was refused")
	c.want(oneLine(r.Message), "message: must be a single line")
	c.want(len(r.Message) <= maxMessage, "message: is %d bytes long, limit is %d", len(r.Message), maxMessage)
	c.want(r.MessageExpression == "" || strings.Contains(r.MessageExpression, suffix),
		"messageExpression: the message must end with %q", suffix)
	c.want(slices.Contains(reasons, r.Reason), "reason %q: must be one of %s", r.Reason, strings.Join(reasons, ", "))
	c.want(strings.HasPrefix(r.FieldPath, ".") && pathForm.MatchString(strings.TrimPrefix(r.FieldPath, ".")),
		"fieldPath %q: must be a path such as .spec.replicas", r.FieldPath)
	return c
}

// FieldValueDuplicate is a reason too, but the API server prints no message with
// it, so the user would not be told.
var reasons = []string{"FieldValueInvalid", "FieldValueForbidden", "FieldValueRequired"}

func layerProblems(r *cel.Rule) []string {
	var c checks
	c.want(len(r.Layers) > 0, "layers: must include at least one of crd, webhook, vap")
	c.want(known(r.Layers, cel.LayerCRD, cel.LayerWebhook, cel.LayerVAP), "layers %v: must be crd, webhook or vap, without duplicates", r.Layers)
	c.want(r.Binds == cel.BindsEveryone || r.Binds == cel.BindsAllButController,
		"binds %q: must be %s or %s", r.Binds, cel.BindsEveryone, cel.BindsAllButController)
	c.want(slices.Contains([]cel.Action{"", cel.ActionDeny, cel.ActionWarn}, r.Action), "action %q: must be %s or %s", r.Action, cel.ActionDeny, cel.ActionWarn)
	c.want(r.Action != cel.ActionWarn || slices.Equal(r.Layers, []cel.Layer{cel.LayerWebhook}),
		"action: only the webhook can return warnings, so it must be the only layer")
	if r.In(cel.LayerCRD) {
		c.want(!resources.IsBuiltIn(r.AppliesTo()[0]), "layers: a built-in resource has no CRD")
		c.want(r.Binds != cel.BindsAllButController, "binds: must be everyone, because the crd layer cannot exempt the controller")
		c.want(len(r.Subresources) == 0, "subresources: cannot be set for a rule in the crd layer")
		c.want(slices.Contains(r.RunsOn(), cel.Update) && !slices.Contains(r.RunsOn(), cel.Delete),
			"operations %v: the crd layer runs on UPDATE, and on CREATE unless the rule mentions oldSelf", r.Operations)
	}
	c.want(len(r.Live) == 0 || slices.Equal(r.Layers, []cel.Layer{cel.LayerWebhook}),
		"live: only the webhook can read live objects, so it must be the only layer")
	return c
}

func scopeProblems(r *cel.Rule) []string {
	var c checks
	c.want(known(r.Operations, cel.Create, cel.Update, cel.Delete),
		"operations %v: must be CREATE, UPDATE or DELETE, without duplicates", r.Operations)
	c.want(known(r.Subresources, cel.Subresources()...),
		"subresources %q: must be \"\", status, scale or resize, without duplicates", r.Subresources)
	c.want(known(r.Protects, v1alpha1.ResourceEtcds, v1alpha1.ResourceExternalEtcds),
		"protects %q: must be etcds or externaletcds, without duplicates", r.Protects)
	for _, name := range slices.Sorted(maps.Keys(r.Live)) {
		c.want(expr.IsIdentifier(name), "live.%s: must be a CEL identifier", name)
		c.wantResource("live."+name+".resource", r.Live[name].Resource)
		c.want(!resources.BuiltIns()[r.Live[name].Resource].ClusterScoped, "live.%s.resource: must be a namespaced resource", name)
		c.want(r.Live[name].Name == "" || r.Live[name].Selector == "", "live.%s: name and selector cannot both be set", name)
	}
	return c
}

func oneLine(s string) bool { return !strings.ContainsAny(s, "\r\n") }

// known reports whether each of the values is allowed and there once.
func known[T comparable](values []T, allowed ...T) bool {
	for i, v := range values {
		if !slices.Contains(allowed, v) || slices.Contains(values[:i], v) {
			return false
		}
	}
	return true
}

// maxOwnID keeps the name usable as a label value.
const maxOwnID = 63

// validateUserRule is Validate for an AdmissionRule, which must not have the name of one of the catalogue's rules.
func validateUserRule(c *cel.Catalogue, r *cel.Rule) (problems []cel.RuleProblem) {
	want := func(ok bool, field, message string) {
		if !ok {
			problems = append(problems, cel.RuleProblem{Field: field, Message: message})
		}
	}
	_, taken := c.Rule(r.ID)
	want(idForm.MatchString(r.ID) && len(r.ID) <= maxOwnID, "metadata.name", "must be lowercase words separated by dashes, and at most 63 characters long")
	want(!taken && r.ID != cel.EngineRule, "metadata.name", "a built-in rule has this name; choose another")
	want(oneLine(r.Message) && strings.TrimSpace(r.UserSpec.Message) != "", "spec.message", "must be one line of text")
	want(strings.HasPrefix(r.FieldPath, ".") && pathForm.MatchString(r.FieldPath[1:]), "spec.fieldPath", "must be a path such as .spec.replicas")
	if _, err := metav1.LabelSelectorAsSelector(r.UserSpec.NamespaceSelector.LabelSelector()); err != nil {
		want(false, "spec.namespaceSelector", err.Error())
	}
	for _, name := range slices.Sorted(maps.Keys(r.Live)) {
		want(expr.IsIdentifier(name), "spec.live."+name, "the name must be a CEL identifier")
		want(r.Live[name].Name == "" || r.Live[name].Selector == "", "spec.live."+name, "name and selector cannot both be set")
	}
	for i := range r.Variables {
		problem := variableProblem(r, i)
		want(problem == "", fmt.Sprintf("spec.variables[%d].name", i), problem)
	}
	// Such a rule would fail on every request, because the object is null.
	idents := r.UsesOf(r.Expression)
	want(!slices.Equal(r.RunsOn(), []cel.Operation{cel.Delete}) || !expr.MentionsFree(idents, expr.Self), "spec.expression", "a DELETE request has no self; use oldSelf")
	want(!slices.Equal(r.RunsOn(), []cel.Operation{cel.Create}) || !expr.MentionsFree(idents, expr.OldSelf), "spec.expression", "a CREATE request has no oldSelf; use self")
	return append(problems, checkExceptions(r)...)
}

// variableProblem says what is wrong with the name of the variable at an index, or is empty.
func variableProblem(r *cel.Rule, i int) string {
	switch name := r.Variables[i].Name; {
	case !expr.IsIdentifier(name) || len(expr.References(expr.Variables+"."+name)) == 0: // A keyword such as "in" does not parse.
		return fmt.Sprintf("%q must be a CEL identifier, such as healthyVoters", name)
	case slices.ContainsFunc(r.Variables[:i], func(v cel.Variable) bool { return v.Name == name }):
		return fmt.Sprintf("an earlier variable is also called %s", name)
	}
	return ""
}

// checkExceptions refuses entries that can match nothing, because their author would find that out only when the exception is needed.
func checkExceptions(r *cel.Rule) (problems []cel.RuleProblem) {
	isSubject := func(name string) bool { return name == strings.TrimSpace(name) && !strings.Contains(name, "*") }
	isNamespace := func(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }
	isName := func(name string) bool { return len(validation.IsDNS1123Subdomain(name)) == 0 }
	for i, e := range r.UserSpec.Exceptions {
		want := func(ok bool, field, message string) {
			if !ok {
				problems = append(problems, cel.RuleProblem{Field: fmt.Sprintf("spec.exceptions[%d]%s", i, field), Message: message})
			}
		}
		wantEach := func(field string, names []string, isValid func(string) bool, what string) {
			for j, name := range names {
				want(isValid(name), fmt.Sprintf(".%s[%d]", field, j), fmt.Sprintf("%q is not the exact name of %s", name, what))
			}
		}
		want(cel.HasLimits(&e), "", "needs at least one of users, groups, namespaces and names")
		reason := strings.TrimSpace(e.Reason)
		want(reason != "" && oneLine(reason), ".reason", "must be one line of text")
		want(e.Expires.UTC().Year() <= 9999, ".expires", "must be before the year 10000 in UTC") // The status could not store it.
		wantEach("users", e.Users, isSubject, "a user")
		wantEach("groups", e.Groups, isSubject, "a group")
		wantEach("namespaces", e.Namespaces, isNamespace, "a namespace")
		wantEach("names", e.Names, isName, "an object")
	}
	return problems
}
