package results

import "github.com/quorate/quorate/cel/suite/manifestfile"

// RuleCoverage tells which sides of a rule's conditions its cases reached.
type RuleCoverage struct {
	Rule       string      `json:"rule"`
	File       string      `json:"file"`
	Percent    float64     `json:"percent"`
	Conditions []Condition `json:"conditions"`
}

// Condition is a leaf condition of a rule. Line and Column of At are those in the
// rule's file; where the file folds the expression, those of the expression.
type Condition struct {
	Source string                `json:"source"`
	At     manifestfile.Position `json:"at"`
	// True and False count evaluations over all cases.
	True  int `json:"true"`
	False int `json:"false"`
}

// Missing says what was never seen: "never true", "never false", "never
// evaluated", or nothing.
func (c Condition) Missing() string {
	switch {
	case c.True == 0 && c.False == 0:
		return "never evaluated"
	case c.True == 0:
		return "never true"
	case c.False == 0:
		return "never false"
	}
	return ""
}

func (c RuleCoverage) Reached() int {
	n := 0
	for _, condition := range c.Conditions {
		n += min(condition.True, 1) + min(condition.False, 1)
	}
	return n
}

// MutantState is what became of a mutant.
type MutantState string

// The states of a mutant.
const (
	// Killed: at least one case noticed.
	Killed MutantState = "killed"
	// Survived: every case got the verdict that the rule itself gives.
	Survived MutantState = "survived"
	// Proved: it survived, and policy.yaml proves that it changes nothing.
	Proved MutantState = "equivalent"
	// Invalid: it does not compile.
	Invalid MutantState = "invalid"
)

// RuleMutation lists what became of a rule's mutants.
type RuleMutation struct {
	Rule    string   `json:"rule"`
	File    string   `json:"file"`
	Mutants []Mutant `json:"mutants"`
}

// Mutant is a rule with one change.
type Mutant struct {
	// ID is stable as long as the part that it names stays as it is.
	ID         string                `json:"id"`
	State      MutantState           `json:"state"`
	At         manifestfile.Position `json:"at"`
	Expression string                `json:"expression"`
	// Change shows what became of what, with some of the text around it.
	Change string `json:"change"`
	// KilledBy is the first case that noticed.
	KilledBy string `json:"killedBy,omitempty"`
	Proof    string `json:"proof,omitempty"`
}
