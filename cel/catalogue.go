package cel

import (
	"cmp"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/cel/internal/expr"
)

// Catalogue is a folder of rules, sorted by resource, then ID. It is read-only
// once it is loaded.
type Catalogue struct {
	// Group is the API group that the rules' resources belong to.
	Group string
	Rules []*Rule
	// Match limits the requests that the rules apply to. It is nil for all requests.
	Match *Match
	// Shared is nil unless the folder has variables for several rules.
	Shared *Shared
}

// Rule finds a rule by its ID.
func (c *Catalogue) Rule(id string) (*Rule, bool) {
	for _, r := range c.Rules {
		if r.ID == id {
			return r, true
		}
	}
	return nil, false
}

// ForObjectsOf returns a copy with only the rules for the objects of an ExternalEtcd, or else for all others.
func (c *Catalogue) ForObjectsOf(isExternal bool) *Catalogue {
	part := *c
	part.Rules = slices.DeleteFunc(slices.Clone(c.Rules), func(r *Rule) bool { return !r.AppliesToObjectsOf(isExternal) })
	return &part
}

// Sort puts the rules into the order that Load gives them.
func (c *Catalogue) Sort() {
	slices.SortFunc(c.Rules, func(a, b *Rule) int {
		return cmp.Or(cmp.Compare(a.AppliesTo()[0], b.AppliesTo()[0]), cmp.Compare(a.ID, b.ID))
	})
}

// Mentions reports whether the rule's expression uses an identifier such as oldSelf, also through its variables.
func (r *Rule) Mentions(variable string) bool { return expr.Mentions(r.UsesOf(r.Expression), variable) }

// RunsOn gives the operations that the rule is judged on, the default filled in.
func (r *Rule) RunsOn() []Operation {
	if len(r.Operations) == 0 {
		return []Operation{Create, Update}
	}
	return r.Operations
}

// RunsFor gives the subresources that the rule is judged for, the default filled
// in: the object itself, and for the CRD layer whatever updates it.
func (r *Rule) RunsFor() []string {
	switch {
	case len(r.Subresources) > 0:
		return r.Subresources
	case r.In(LayerCRD):
		return []string{Main, Status, Scale}
	}
	return []string{Main}
}

// Order is the place of each rule in a catalogue, by its ID.
type Order map[string]int

// Order returns the order in which the findings of the catalogue's rules are reported.
func (c *Catalogue) Order() Order {
	order := make(Order, len(c.Rules))
	for i, r := range c.Rules {
		order[r.ID] = i
	}
	return order
}

// Sort sorts findings by rule. Rules that the catalogue does not have come last.
func (o Order) Sort(findings []Finding) {
	place := func(f Finding) int {
		if i, ok := o[f.Rule]; ok {
			return i
		}
		return len(o)
	}
	slices.SortStableFunc(findings, func(a, b Finding) int { return place(a) - place(b) })
}

// Match limits the requests that the API server applies a catalogue's rules to. Rules on built-in
// resources need one, or they would apply to everybody's objects.
type Match struct {
	// Labels are the labels that an object must have. The value "*" stands for any value.
	Labels map[string]string `json:"labels,omitempty"`
	// Conditions must all be true. They see object, oldObject and request.
	Conditions []admissionregistrationv1.MatchCondition `json:"conditions,omitempty"`
	// Resources has the matches of resources whose objects cannot have Labels, such as v1/nodes. Their labels replace
	// Labels, and their conditions are added to Conditions.
	Resources map[string]Match `json:"resources,omitempty"`
}

// For returns the match of one resource.
func (m *Match) For(resource string) *Match {
	if !m.SetsApart(resource) {
		return m
	}
	own := m.Resources[resource]
	return &Match{Labels: own.Labels, Conditions: slices.Concat(m.Conditions, own.Conditions)}
}

// SetsApart reports whether a resource has a match of its own.
func (m *Match) SetsApart(resource string) bool {
	if m == nil {
		return false
	}
	_, ok := m.Resources[resource]
	return ok
}
