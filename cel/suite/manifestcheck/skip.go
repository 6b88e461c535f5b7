package manifestcheck

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/standin"
	"github.com/quorate/quorate/cel/suite/syntax"
)

// need is what a check lacks.
type need struct {
	what string
	// remedy says how to supply it. It is empty for what only a cluster has, which fails no check.
	remedy string
	// ofRule is true if rules and policies are skipped, and false for objects and files.
	ofRule bool
}

var (
	needsUser           = need{"the requesting user", "set --as", true}
	needsNamespace      = need{"the manifest of the Namespace", "add it, or set --namespace-labels", true}
	needsParams         = need{"their parameters", "add them with --rules", true}
	needsParamNamespace = need{"the namespace of their parameters", "set metadata.namespace in the parameters", true}
	needsPolicy         = need{"the policy that a binding names", "add it with --rules", true}
	needsVersion        = need{"the object in an API version that they name", "change the manifest's apiVersion", true}
	needsOwnEngine      = need{"the engine that they are written for", "check with that engine, and leave them out of --rules", true}
	needsPermissions    = need{"the user's permissions", "", true}
	needsLive           = need{"the live state", "", true}
	needsMetadata       = need{"the metadata that the API server sets", "", true}
	needsServer         = need{"an API server for their match conditions", "", true}
	needsAdmission      = need{"an API server that applies them", "", true}

	needsCRD          = need{what: "their CRD", remedy: "add it with --rules"}
	needsLink         = need{what: "following links to directories", remedy: "name them too"}
	needsKustomize    = need{what: "running Kustomize", remedy: "check the output of kubectl kustomize"}
	needsValidFile    = need{what: "a file that can be read as manifests", remedy: "correct its name or its syntax"}
	needsOneManifest  = need{what: "a single manifest of each object", remedy: "remove the others, or check them separately"}
	needsValidOld     = need{what: "an old object that a cluster can have", remedy: "correct its types, or leave it out of --old"}
	needsServerSchema = need{what: "an API server for their schema"}
	needsConversion   = need{what: "an API server that converts the old object"}

	// A strict check accepts this one, because not every pipeline deletes.
	needsDeletion = need{what: "a request to delete them", remedy: "set --prune"}
)

func (n need) describe(names ...string) string {
	return strings.TrimSuffix(fmt.Sprintf("not checked without %s: %s; %s", n.what, strings.Join(names, ", "), n.remedy), "; ")
}

func (c *checker) noteSkip(n need, name string) {
	if c.skipped[n] == nil {
		c.skipped[n] = map[string]bool{}
	}
	c.skipped[n][name] = true
}

// skip records that something was not checked for one object.
func (c *checker) skip(s *subject, n need, name string) {
	if n == needsLive && s.isUnchanged {
		return
	}
	c.noteSkip(n, name)
	s.isSkipped = s.isSkipped || n.remedy != "" || !n.ofRule
	if n.remedy == "" || !c.Strict && !n.ofRule && s.Group() != v1alpha1.Group {
		return
	}
	if gap := n.describe(name); !slices.Contains(s.gaps, gap) {
		s.gaps = append(s.gaps, gap)
	}
}

// skipAt fails the check for a skip that concerns no single object.
func (c *checker) skipAt(at manifestfile.Position, n need, name string) {
	c.noteSkip(n, name)
	c.Problems(at.File, manifestfile.Source{}.Errorf(at, "%s", n.describe(name)))
}

func (c *checker) skipFile(n need, path string) { c.skipAt(manifestfile.Position{File: path}, n, path) }

// fewRules is how many built-in rules a line names.
const fewRules = 3

// briefly names the user's rules, and counts the built-in ones. It is empty if those are few.
func briefly(n need, names []string) string {
	catalogue, err := builtInCatalogue()
	if err != nil {
		return ""
	}
	own := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, isBuiltIn := catalogue.Rule(name)
		return isBuiltIn
	})
	if builtIn := len(names) - len(own); builtIn > fewRules {
		return n.describe(append(own, fmt.Sprintf("%d built-in rules", builtIn))...) + "; -v lists them"
	}
	return ""
}

func (c *checker) reportSkips() {
	rules := map[string]bool{}
	for _, n := range slices.SortedFunc(maps.Keys(c.skipped), func(a, b need) int { return strings.Compare(a.describe(), b.describe()) }) {
		names := slices.Sorted(maps.Keys(c.skipped[n]))
		note := results.Problem{Kind: results.KindNotJudged, Message: n.describe(names...)}
		if n == needsLive {
			note.Brief = briefly(n, names)
		}
		c.Report.Notes = append(c.Report.Notes, note)
		if n.ofRule {
			maps.Copy(rules, c.skipped[n])
		}
	}
	c.Report.Summary.SkippedRules = len(rules)
}

// lacksMetadata reports whether a field of metadata is read that only a cluster would give the object.
func (s *subject) lacksMetadata(r syntax.Reads) bool {
	return slices.ContainsFunc(r.Fields["metadata"], func(name string) bool {
		isSet := name == "uid" || name == "creationTimestamp" || name == "resourceVersion" && s.request.OldObject != nil
		return isSet && standin.MetadataOf(s.judged())[name] == nil
	})
}

// withAnyMetadata returns the objections that stand both without the metadata that the API server sets, and with made-up values.
func (c *checker) withAnyMetadata(ctx context.Context, s *subject, judge manifestJudge) cel.Verdict {
	v := judge(ctx, s)
	if len(v.Findings)+len(v.Audited)+len(v.Warnings) == 0 {
		return v
	}
	filled, r := *s, *s.request
	filled.request, r.Object, r.OldObject = &r, runtime.DeepCopyJSON(r.Object), runtime.DeepCopyJSON(r.OldObject)
	s.of.SetServerMetadata(&r)
	other := judge(ctx, &filled)
	v.Findings = slices.DeleteFunc(v.Findings, func(f cel.Finding) bool {
		stands := slices.ContainsFunc(other.Findings, func(o cel.Finding) bool { return o.Rule == f.Rule && o.Outcome == f.Outcome })
		if !stands {
			c.skip(s, needsMetadata, f.Rule)
		}
		return !stands
	})
	v.Audited, v.Warnings = inBoth(v.Audited, other.Audited), inBoth(v.Warnings, other.Warnings)
	return v
}

// fixedAuthorizer gives one answer to every question, and remembers that it was asked.
type fixedAuthorizer struct {
	decision authorizer.Decision
	wasAsked bool
}

func (a *fixedAuthorizer) Authorize(context.Context, authorizer.Attributes) (authorizer.Decision, string, error) {
	a.wasAsked = true
	return a.decision, "", nil
}

// withAnyPermissions returns the objections that stand both for a user with no permission and for
// one with all, and whether the permissions were read.
func withAnyPermissions(ctx context.Context, r cel.Request, judge func(context.Context, *cel.Request) cel.Verdict) (_ cel.Verdict, wereRead bool) {
	none := &fixedAuthorizer{decision: authorizer.DecisionDeny}
	r.Authorizer = none
	v := judge(ctx, &r)
	if !none.wasAsked {
		return v, false
	}
	r.Authorizer = &fixedAuthorizer{decision: authorizer.DecisionAllow}
	other := judge(ctx, &r)
	other.Findings, other.Audited, other.Warnings = inBoth(other.Findings, v.Findings), inBoth(other.Audited, v.Audited), inBoth(other.Warnings, v.Warnings)
	return other, true
}

func inBoth[T comparable](a, b []T) []T {
	return slices.DeleteFunc(a, func(item T) bool { return !slices.Contains(b, item) })
}
