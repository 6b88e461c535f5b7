package cel

import "fmt"

// RuleProblem is a reason to refuse an AdmissionRule.
type RuleProblem struct {
	// Field is the path of the field, such as spec.expression.
	Field string
	// Line and Column are a position within that field's expression. They count from 1, and are
	// 0 if the problem has no position.
	Line, Column int
	Message      string
}

// Detail returns the message with the position.
func (p RuleProblem) Detail() string {
	if p.Line == 0 {
		return p.Message
	}
	return fmt.Sprintf("line %d, column %d: %s", p.Line, p.Column, p.Message)
}

// InSpec changes the fields of a rule file to those of an AdmissionRule.
func InSpec(problems []RuleProblem) []RuleProblem {
	for i := range problems {
		problems[i].Field = "spec." + problems[i].Field
	}
	return problems
}

// VariableField returns the place of a variable's expression in its rule.
func VariableField(i int) string { return fmt.Sprintf("variables[%d].expression", i) }

// Field returns the place of the read's expression in its rule.
func (read LiveRead) Field(name string) string {
	if read.Name != "" {
		return "live." + name + ".name"
	}
	return "live." + name + ".selector"
}
