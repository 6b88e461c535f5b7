package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/cel"
)

// layerNotes tells how a layer treats a rule.
type layerNotes struct {
	Layer    cel.Layer `json:"layer"`
	Enforced bool      `json:"enforced"`
	Notes    []string  `json:"notes"`
}

func notesOf(r *cel.Rule) []layerNotes {
	if r.UserSpec != nil {
		return []layerNotes{{cel.LayerWebhook, true, append(webhookNotes(r), "is the only layer that enforces AdmissionRules")}}
	}
	return []layerNotes{
		{cel.LayerCRD, r.In(cel.LayerCRD), crdNotes(r)},
		{cel.LayerWebhook, r.In(cel.LayerWebhook), webhookNotes(r)},
		{cel.LayerVAP, r.In(cel.LayerVAP), vapNotes(r)},
	}
}

func crdNotes(r *cel.Rule) []string {
	if !r.In(cel.LayerCRD) {
		return []string{"cannot see " + strings.Join(beyondCRD(r), " or ")}
	}
	notes := []string{
		"runs before the other layers",
		"also applies to the controller",
		"does not run on DELETE",
	}
	if strings.Contains(r.Expression, "oldSelf") {
		return append(notes, "skips rules that use oldSelf on CREATE")
	}
	return notes
}

// beyondCRD lists what keeps a rule out of the CRD.
func beyondCRD(r *cel.Rule) []string {
	var needs []string
	if slices.Contains(r.RunsOn(), cel.Delete) {
		needs = append(needs, "DELETE requests")
	}
	if r.Binds == cel.BindsAllButController || r.Mentions("request") || r.Mentions("authorizer") {
		needs = append(needs, "the requesting user")
	}
	if len(r.Live) > 0 {
		needs = append(needs, "other objects")
	}
	if len(needs) == 0 && len(r.Variables) > 0 {
		needs = append(needs, "variables")
	}
	if len(needs) == 0 {
		needs = append(needs, "what this rule checks")
	}
	return needs
}

func webhookNotes(r *cel.Rule) []string {
	if !r.In(cel.LayerWebhook) {
		return []string{"does not enforce this rule"}
	}
	notes := []string{"is not called for the controller"}
	for _, name := range slices.Sorted(maps.Keys(r.Live)) {
		read := r.Live[name]
		what := "all " + read.Resource + " in the namespace"
		if read.Name != "" {
			what = fmt.Sprintf("the %s named by %s", read.Resource, read.Name)
		} else if read.Selector != "" {
			what = fmt.Sprintf("the %s selected by %s", read.Resource, strings.TrimSpace(read.Selector))
		}
		notes = append(notes, fmt.Sprintf("reads live.%s first: %s", name, what))
	}
	return notes
}

func vapNotes(r *cel.Rule) []string {
	if !r.In(cel.LayerVAP) {
		if len(r.Live) > 0 {
			return []string{"cannot read other objects"}
		}
		return []string{"has no policy for this rule"}
	}
	var notes []string
	if slices.Contains(r.RunsFor(), cel.Scale) {
		notes = append(notes, "cannot see the parent object of a scale request")
	}
	if r.Binds == cel.BindsAllButController {
		return append(notes, "exempts the controller by its exact user name")
	}
	return append(notes, "also applies to the controller")
}
