package suite

import (
	"io/fs"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/lint"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// Place returns where a problem of an AdmissionRule is in its file.
func (o *UserRule) Place(fsys fs.FS, p cel.RuleProblem) manifestfile.Position {
	if p.Line == 0 {
		return o.Source().At(manifestfile.SplitPath(p.Field)...)
	}
	return manifestfile.NewPlacerAt(fsys, o.File, o.Field(manifestfile.SplitPath(p.Field)...)).Position(p.Line, p.Column)
}

// warnOfRule also takes a rule file. Nothing refuses an unknown zone there.
func (r *runner) warnOfRule(f *Folder, rule *cel.Rule, place manifestfile.Placers) {
	prefix := ""
	if rule.UserSpec != nil {
		prefix = "spec."
	}
	for _, p := range append(lint.Warnings(rule, f.Catalogue.Group, f.CRDs), rule.UnknownZones()...) {
		r.Warn(place(manifestfile.SplitPath(p.Field)...).Position(p.Line, p.Column), prefix+p.Field+": "+p.Message)
	}
}
