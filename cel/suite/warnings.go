package suite

import (
	"io/fs"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
)

// place returns where a problem of an AdmissionRule is in its file.
func (o *ownRule) place(fsys fs.FS, p cel.RuleProblem) Position {
	if p.Line == 0 {
		return o.source().at(splitPath(p.Field)...)
	}
	return newPlacerAt(fsys, o.file, o.field(splitPath(p.Field)...)).position(p.Line, p.Column)
}

// warnOfRule also takes a rule file. Nothing refuses an unknown zone there.
func (r *runner) warnOfRule(f *Folder, rule *cel.Rule, place placers) {
	prefix := ""
	if rule.Own != nil {
		prefix = "spec."
	}
	for _, p := range append(lint.Warnings(rule, f.Catalogue.Group, f.CRDs), rule.UnknownZones()...) {
		r.warn(place(splitPath(p.Field)...).position(p.Line, p.Column), prefix+p.Field+": "+p.Message)
	}
}
