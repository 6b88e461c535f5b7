// Package expr parses, compiles and evaluates single CEL expressions as the API server does. It knows nothing of rules.
package expr

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/apiserver/pkg/cel/library"
)

// BaseEnvSet is the API server's, of this version.
func BaseEnvSet() *environment.EnvSet {
	return environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion())
}

// Catch reports a panic of the CEL compiler as an error, and must be deferred. cel-go panics on some expressions, such as a list
// with an optional element of a dynamic type. The manager compiles users' rules outside any request, so it would crash.
func Catch(report func(error)) {
	if cause := recover(); cause != nil {
		report(fmt.Errorf("the CEL compiler fails on an expression, so write that another way: %v", cause))
	}
}

// Check parses an expression and checks its types.
func Check(env *celgo.Env, expression string) (_ *celgo.Ast, issues *celgo.Issues) {
	defer Catch(func(err error) { issues = celgo.ErrorAsIssues(err) })
	return env.Compile(expression)
}

// Compile compiles with the API server's limits, for one of the types
// wanted.
func Compile(env *celgo.Env, expression string, want ...*celgo.Type) (celgo.Program, *celgo.Ast, error) {
	checked, issues := Check(env, expression)
	if issues.Err() != nil {
		return nil, nil, issues.Err()
	}
	if len(want) > 0 && !slices.ContainsFunc(want, checked.OutputType().IsExactType) {
		return nil, nil, fmt.Errorf("%w: want %s, got %s", ErrType, want[0], checked.OutputType())
	}
	program, err := env.Program(checked,
		celgo.CostLimit(celconfig.PerCallLimit),
		celgo.CostTracking(&library.CostEstimator{}),
		celgo.InterruptCheckFrequency(celconfig.CheckFrequency))
	return program, checked, err
}

// ErrType says that an expression gives another type than its place wants.
var ErrType = errors.New("expression has the wrong type")

// Evaluate runs a program. A cost that is not known is above any budget.
func Evaluate(ctx context.Context, program celgo.Program, vars any) (ref.Val, uint64, error) {
	result, details, err := program.ContextEval(ctx, vars)
	if cost := details.ActualCost(); cost != nil {
		return result, *cost, err
	}
	return nil, math.MaxUint64, err
}

// OutOfBudget is the API server's text for a cost budget that is spent.
const OutOfBudget = "validation failed due to running out of cost budget, no further validation rules will be run"

// ErrMessageBudget is the same for a messageExpression.
var ErrMessageBudget = errors.New("messageExpression evaluation failed due to running out of cost budget, no further validation rules will be run")

// MessageText accepts what the API server does: one line, not empty, of 5 KiB at
// most.
func MessageText(result ref.Val) (string, bool) {
	if result == nil {
		return "", false
	}
	text, ok := result.Value().(string)
	text = strings.TrimSpace(text)
	return text, ok && text != "" && len(text) <= celconfig.MaxEvaluatedMessageExpressionSizeBytes && !strings.Contains(text, "\n")
}

// Evaluation is one run of a rule.
type Evaluation struct {
	Vars interpreter.Activation
	// Field is the place of the node; empty at the root.
	Field string
}
