package casefile

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

var verdicts = []cel.Outcome{cel.Allow, cel.Deny, cel.RuleError, Skip, Warn, SchemaRefusal}

var Layers = []cel.Layer{cel.LayerCRD, cel.LayerWebhook, cel.LayerVAP}

func readExpect(merged map[string]any, rule string, src manifestfile.Source) (Expect, error) {
	value := merged["expect"]
	if value == nil {
		return Expect{}, src.Errorf(src.Position(src.Own), "expect: a case needs an expected verdict")
	}
	r := expectReader{src: src}
	expect := Expect{Layers: map[cel.Layer]LayerExpect{}}
	expect.Common = r.layer(value, true, "expect").Over(LayerExpect{Rule: rule, Message: manifestfile.Text(merged["message"]), MessageContains: manifestfile.Text(merged["messageContains"])})
	fields, _ := value.(map[string]any)
	for _, layer := range Layers {
		if own, ok := fields[string(layer)]; ok {
			expect.Layers[layer] = r.layer(own, false, "expect", string(layer))
		}
	}
	if expect.Common.Verdict == SchemaRefusal && len(expect.Layers) > 0 || slices.ContainsFunc(Layers, func(l cel.Layer) bool { return expect.Layers[l].Verdict == SchemaRefusal }) {
		r.problem([]string{"expect"}, "expect: invalid is the verdict of the whole request, and cannot differ between layers")
	}
	return expect, errors.Join(r.problems...)
}

type expectReader struct {
	src      manifestfile.Source
	problems []error
}

func (r *expectReader) problem(path []string, format string, args ...any) {
	r.problems = append(r.problems, r.src.Errorf(r.src.At(path...), format, args...))
}

func (r *expectReader) layer(value any, common bool, path ...string) LayerExpect {
	if fields, ok := value.(map[string]any); ok {
		return r.fields(fields, common, path)
	}
	return LayerExpect{Verdict: r.verdict(value, path)}
}

func (r *expectReader) fields(fields map[string]any, common bool, path []string) LayerExpect {
	var l LayerExpect
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := fields[name]
		at := append(slices.Clone(path), name)
		switch {
		case name == "verdict":
			l.Verdict = r.verdict(value, at)
		case name == "rule":
			l.Rule = r.text(value, at)
		case name == "message":
			l.Message = r.text(value, at)
		case name == "messageContains":
			l.MessageContains = r.text(value, at)
		case name == "also":
			l.Also = r.texts(value, at)
		case common && slices.Contains(Layers, cel.Layer(name)):
		default:
			r.problem(at, "unknown field %q", Joined(at))
		}
	}
	return l
}

func (r *expectReader) verdict(value any, path []string) cel.Outcome {
	verdict := cel.Outcome(manifestfile.Text(value))
	if !slices.Contains(verdicts, verdict) {
		r.problem(path, "%s: %v is not a verdict; must be allow, deny, warn, invalid, error or skip", Joined(path), value)
	}
	return verdict
}

func (r *expectReader) text(value any, path []string) string {
	s, ok := value.(string)
	if !ok {
		r.problem(path, "%s: must be a string", Joined(path))
	}
	return s
}

func (r *expectReader) texts(value any, path []string) []string {
	list, ok := value.([]any)
	if !ok {
		r.problem(path, "%s: must be a list", Joined(path))
	}
	out := []string{}
	for _, item := range list {
		out = append(out, r.text(item, path))
	}
	return out
}

func Joined(path []string) string {
	out := path[0]
	for _, step := range path[1:] {
		out += "." + step
	}
	return out
}

// texts gives nil for what is no list, and an empty list for an empty one.
func texts(value any) []string {
	list, ok := value.([]any)
	if !ok {
		return nil
	}
	out := make([]string, len(list))
	for i, item := range list {
		out[i] = fmt.Sprint(item)
	}
	return out
}

func grants(value any) []Grant {
	list, _ := value.([]any)
	var out []Grant
	for _, item := range list {
		g, _ := item.(map[string]any)
		out = append(out, Grant{
			Verb: manifestfile.Text(g["verb"]), Group: manifestfile.Text(g["group"]), Resource: manifestfile.Text(g["resource"]),
			Subresource: manifestfile.Text(g["subresource"]), Namespace: manifestfile.Text(g["namespace"]), Name: manifestfile.Text(g["name"]),
		})
	}
	return out
}
