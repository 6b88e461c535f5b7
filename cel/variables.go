package cel

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"

	"github.com/quorate/quorate/cel/internal/expr"
)

// Variable is a named expression of a rule. The rule's expression, its message expression and
// its later variables read the value as variables.NAME. A variable is evaluated when it is first
// read, and the webhook keeps its value for the rest of the request.
type Variable struct {
	// Name is a CEL identifier.
	Name string `json:"name"`
	// Expression sees what the rule's expression sees.
	Expression string `json:"expression"`
}

// Reference returns the name by which expressions read the variable.
func (v Variable) Reference() string { return expr.Variables + "." + v.Name }

// VariablesOf returns the variables that the expressions read, also through other variables, in the rule's order.
func (r *Rule) VariablesOf(expressions ...string) (used []Variable) {
	if len(r.Variables) == 0 {
		return nil
	}
	isRead := map[string]bool{}
	mark := func(expression string) {
		for _, name := range expr.VariableNames(expression) {
			isRead[name] = true
		}
	}
	for _, expression := range expressions {
		mark(expression)
	}
	for _, v := range slices.Backward(r.Variables) {
		if isRead[v.Name] {
			mark(v.Expression)
			used = append(used, v)
		}
	}
	slices.Reverse(used)
	return used
}

// withVariables returns an expression, followed by those of the variables that it reads.
func (r *Rule) withVariables(expression string) []string {
	all := []string{expression}
	for _, v := range r.VariablesOf(expression) {
		all = append(all, v.Expression)
	}
	return all
}

// DecidingVariables returns the variables that the verdict can depend on. It leaves out those
// that only the message reads.
func (r *Rule) DecidingVariables() []Variable { return r.VariablesOf(r.Expression) }

// DecidingExpressions returns the rule's expression, followed by those of DecidingVariables.
func (r *Rule) DecidingExpressions() []string { return r.withVariables(r.Expression) }

// UsesOf lists the identifiers of an expression and of the variables that it reads.
func (r *Rule) UsesOf(expression string) (all []expr.Use) {
	for _, text := range r.withVariables(expression) {
		idents, _ := expr.Uses(text) // Compiling the rule reports a syntax error.
		all = append(all, idents...)
	}
	return all
}

// UndefinedVariable returns the first reference to a variable that is not one of those defined, with
// its position. CEL itself would report only that the word variables is undeclared.
func UndefinedVariable(expression string, defined []Variable) (_ RuleProblem, ok bool) {
	for _, found := range expr.References(expression) {
		if slices.ContainsFunc(defined, func(v Variable) bool { return v.Name == found.Name }) {
			continue
		}
		lines := strings.Split(string([]rune(expression)[:found.Start]), "\n")
		problem := RuleProblem{Line: len(lines), Column: len([]rune(lines[len(lines)-1])) + 1}
		problem.Message = fmt.Sprintf("variables.%s is not defined; a variable must be listed before those that read it", found.Name)
		if found.Name == "" {
			problem.Message = "a variable must be read as variables.NAME, without a leading dot; it is always set, so has() cannot test it"
		}
		return problem, true
	}
	return RuleProblem{}, false
}

// gateVariable is a compiled variable.
type gateVariable struct {
	reference string
	program   celgo.Program
	valueType *celgo.Type
	// env declares this variable and the earlier ones.
	env *celgo.Env
}

// compileVariables compiles each variable with the earlier ones. A variable has the type of its expression.
func (r *Rule) compileVariables() ([]*gateVariable, error) {
	env, _, err := r.gateEnvs()
	if err != nil {
		return nil, err
	}
	compiled, err := r.compiledShared(env)
	for err == nil && len(compiled) < len(r.Variables) {
		compiled, err = r.compileNextVariable(env, compiled)
	}
	return compiled, err
}

func (r *Rule) compileNextVariable(env *celgo.Env, compiled []*gateVariable) ([]*gateVariable, error) {
	i := len(compiled)
	if i > 0 {
		env = compiled[i-1].env
	}
	v := r.Variables[i]
	program, checked, err := r.compile(env, v.Expression, r.Variables[:i])
	if err == nil {
		env, err = env.Extend(celgo.Variable(v.Reference(), checked.OutputType()))
	}
	if err != nil {
		return nil, fmt.Errorf("variables[%d] (%s): %w", i-r.SharedCount(), v.Name, err)
	}
	return append(compiled, &gateVariable{v.Reference(), program, checked.OutputType(), env}), nil
}

// declareVariables returns the rule's two environments with all its variables.
func (g *gateRule) declareVariables(env, messageEnv *celgo.Env) (_, _ *celgo.Env, err error) {
	if g.variables, err = g.rule.compileVariables(); len(g.variables) == 0 {
		return env, messageEnv, err
	}
	var declarations []celgo.EnvOption
	for _, v := range g.variables {
		env, declarations = v.env, append(declarations, celgo.Variable(v.reference, v.valueType))
	}
	messageEnv, err = messageEnv.Extend(declarations...)
	return env, messageEnv, err
}

// variableActivation adds a rule's variables, and charges their cost to the request's budget.
type variableActivation struct {
	interpreter.Activation
	variables []*gateVariable
	values    map[*gateVariable]ref.Val
	ctx       context.Context
	budget    *uint64
}

// ResolveName implements interpreter.Activation.
func (a *variableActivation) ResolveName(name string) (any, bool) {
	i := slices.IndexFunc(a.variables, func(v *gateVariable) bool { return v.reference == name })
	if i < 0 {
		return a.Activation.ResolveName(name)
	}
	v := a.variables[i]
	if a.values[v] == nil {
		a.values[v] = a.evaluate(v)
	}
	return a.values[v], true
}

func (a *variableActivation) evaluate(v *gateVariable) ref.Val {
	if *a.budget == 0 {
		return types.WrapErr(errors.New(expr.OutOfBudget))
	}
	value, cost, err := expr.Evaluate(a.ctx, v.program, a)
	if !spend(a.budget, cost) {
		err = errors.New(expr.OutOfBudget)
	}
	if err != nil {
		return types.WrapErr(fmt.Errorf("%s: %w", v.reference, err))
	}
	return value
}

// VariableTypes compiles the rule for the webhook, and returns the type of each variable.
func (r *Rule) VariableTypes() (all []*celgo.Type, _ error) {
	g, err := compileGateRule(r)
	if err != nil {
		return nil, err
	}
	for _, v := range g.variables {
		all = append(all, v.valueType)
	}
	return all, nil
}
