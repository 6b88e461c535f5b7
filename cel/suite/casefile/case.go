// Package casefile reads the test cases of rules, turns a case into a request, and compares a verdict with what the case expects.
// docs/gate/test-rules.md describes the files.
package casefile

import (
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
)

// File is one case file: the cases of one rule.
type File struct {
	Path string
	// Rule is the name of what the cases test: a rule, a CRD or a policy.
	Rule string
	// Kind is empty for a rule, and otherwise CustomResourceDefinition or ValidatingAdmissionPolicy.
	Kind string
	// Version is the CRD's version. It is empty for the storage version.
	Version string
	At      manifestfile.Position // of the rule's name
	Cases   []*Case
}

// Case is one request and what is expected of it, defaults merged in.
type Case struct {
	Name string
	At   manifestfile.Position
	// Old, New and Patch are as written; Request completes them.
	Old, New, Patch map[string]any
	Operation       cel.Operation // empty: derived from Old, New and Patch
	Subresource     string
	// Resource chooses among a rule's resources. Empty means the first.
	Resource string
	// Options are the DeleteOptions of a deletion.
	Options    map[string]any
	User       authenticationv1.UserInfo
	Controller bool
	DryRun     bool
	Raw        bool
	Live       map[string]any
	// Reservations are the disruptions that were admitted before the request, and are still in progress.
	Reservations []cel.Reservation
	// Now, Facts and NamespaceLabels are what an AdmissionRule sees. A policy sees the labels too.
	Now             time.Time
	Facts           cel.Facts
	NamespaceLabels map[string]string
	// Params replace the folder's parameters of a policy, unless they are nil.
	Params []map[string]any
	Allow  []Grant
	Expect Expect
	// Warnings is nil where the case says nothing of them.
	Warnings []string
	// AuditAnnotations are all that a policy publishes. They are nil where the case says nothing of them.
	AuditAnnotations map[string]string
	// Fires is false where the rule is not meant to be evaluated.
	Fires bool

	Source manifestfile.Source
	// IsOnlyObjects is true for a case that was made of two objects, and so cannot describe a cluster.
	IsOnlyObjects bool
}

// Grant is one thing that the authorizer allows; an empty Name means any name.
type Grant struct {
	Verb        string `json:"verb"`
	Group       string `json:"group,omitempty"`
	Resource    string `json:"resource"`
	Subresource string `json:"subresource,omitempty"`
	Namespace   string `json:"namespace,omitempty"`
	Name        string `json:"name,omitempty"`
}

// Skip is the verdict of a layer that does not judge a request.
const Skip cel.Outcome = "skip"

// The verdicts that only a case expects.
const (
	// Warn is an allowance with a warning.
	Warn cel.Outcome = "warn"
	// SchemaRefusal is a refusal by the schema, before any rule decides.
	SchemaRefusal cel.Outcome = "invalid"
)

// Expect is what a case expects: one entry for each layer it names, and Common
// for the others.
type Expect struct {
	Common LayerExpect
	Layers map[cel.Layer]LayerExpect
}

// LayerExpect is what is expected of one layer. An empty Verdict means that the
// case says nothing of the layer.
type LayerExpect struct {
	Verdict cel.Outcome
	Rule    string
	// Message is the whole text, and MessageContains a part of it. Without either, any text will do.
	Message         string
	Also            []string
	MessageContains string
}

func (l LayerExpect) Accepts(message string) bool {
	return (l.Message == "" || l.Message == message) && strings.Contains(message, l.MessageContains)
}

// wanted describes the message.
func (l LayerExpect) wanted() string {
	if l.MessageContains != "" {
		return "…" + l.MessageContains + "…"
	}
	return l.Message
}

func (l LayerExpect) DescribeWithMessage() string {
	if l.Verdict == cel.Allow || l.wanted() == "" {
		return string(l.Verdict)
	}
	return string(l.Verdict) + ": " + l.wanted()
}

// Of gives what is expected of a layer, the common part filled in. What no layer
// of the kind can see is skipped: CRD rules see no DELETE, a policy no parent
// behind scale.
func (e Expect) Of(layer cel.Layer, operation cel.Operation, subresource string) LayerExpect {
	blind := layer == cel.LayerCRD && operation == cel.Delete ||
		layer == cel.LayerVAP && subresource == cel.Scale
	if own, ok := e.Layers[layer]; ok {
		return own.Over(e.Common)
	}
	if blind {
		return LayerExpect{Verdict: Skip}
	}
	return e.Common
}

func (l LayerExpect) Over(common LayerExpect) LayerExpect {
	if l.Verdict == "" {
		l.Verdict = common.Verdict
	}
	if l.Rule == "" {
		l.Rule = common.Rule
	}
	if l.wanted() == "" {
		l.Message, l.MessageContains = common.Message, common.MessageContains
	}
	if l.Also == nil {
		l.Also = common.Also
	}
	return l
}

func (c *Case) ExpectsInvalid() bool { return c.Expect.Common.Verdict == SchemaRefusal }
