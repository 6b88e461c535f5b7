package suite

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/suite/manifestfile"
	"github.com/quorate/quorate/cel/suite/results"
	"github.com/quorate/quorate/cel/suite/syntax"
)

// seen counts how often a condition was true and false.
type seen struct{ True, False int }

// expression is a CEL expression whose coverage and mutants are measured: a rule's, or one of those
// in a CRD or a policy.
type expression struct {
	id, text string
	place    *manifestfile.Placer
	// isVariable is set for a variable, which need not be a boolean.
	isVariable bool
	// watch compiles text in the expression's place, with the observer in its environment. The
	// result evaluates it for a trial, and reports whether the request led to that.
	watch func(text string, observer celgo.EnvOption) (func(context.Context, *trial) (bool, error), error)
	// replace compiles text in the expression's place. The result returns what a case can observe.
	replace func(text string) (func(context.Context, *trial) string, error)
}

// engineExpression is a rule's expression in an engine. observed reduces a verdict to what a case asserts.
func engineExpression(r *cel.Rule, engine *cel.Engine, place *manifestfile.Placer, observed func(*trial, cel.Verdict) string) *expression {
	return &expression{
		id: r.ID, text: r.Expression, place: place,
		watch: func(text string, observer celgo.EnvOption) (func(context.Context, *trial) (bool, error), error) {
			return watchRule(engine, r.ID, text, nil, observer)
		},
		replace: func(text string) (func(context.Context, *trial) string, error) {
			changed := *r
			changed.Expression = text
			mutated, err := engine.WithRule(&changed)
			return func(ctx context.Context, t *trial) string { return observed(t, mutated.Judge(ctx, t.request)) }, err
		},
	}
}

func ruleOutcome(t *trial, v cel.Verdict) string { return string(outcomeOf(v, t.rule.ID)) }

// variableExpressions are the rule's own variables in an engine. Like the message itself, those that only
// the message reads are not measured.
func variableExpressions(r *cel.Rule, engine *cel.Engine, place manifestfile.Placers) (all []*expression) {
	for _, v := range r.DecidingVariables() {
		if i := slices.Index(r.Variables, v); i >= r.SharedCount() {
			e := variableExpression(r, engine, i)
			e.id, e.place = r.ID+" "+v.Reference(), place("variables", strconv.Itoa(i-r.SharedCount()), "expression")
			all = append(all, e)
		}
	}
	return all
}

// variableExpression is the variable at an index of a rule. The trials of a shared variable may be those of other rules.
func variableExpression(first *cel.Rule, engine *cel.Engine, i int) *expression {
	variablesWith := func(r *cel.Rule, text string) []cel.Variable {
		variables := slices.Clone(r.Variables)
		variables[i].Expression = text
		return variables
	}
	return &expression{
		text: first.Variables[i].Expression, isVariable: true,
		watch: func(text string, observer celgo.EnvOption) (func(context.Context, *trial) (bool, error), error) {
			watchOf := onceForEach(func(r *cel.Rule) (func(context.Context, *trial) (bool, error), error) {
				return watchRule(engine, r.ID, r.Expression, variablesWith(r, text)[i:], observer)
			})
			_, err := watchOf(first)
			return func(ctx context.Context, t *trial) (bool, error) {
				watch, err := watchOf(t.rule)
				if err != nil {
					return false, err
				}
				return watch(ctx, t)
			}, err
		},
		replace: func(text string) (func(context.Context, *trial) string, error) {
			engineOf := onceForEach(func(r *cel.Rule) (*cel.Engine, error) {
				changed := *r
				changed.Variables = variablesWith(r, text)
				if r.Action != cel.ActionWarn { // Only a warning is told by its text, and a long message is slow to compile.
					changed.MessageExpression = ""
				}
				return engine.WithRule(&changed)
			})
			_, err := engineOf(first)
			return func(ctx context.Context, t *trial) string {
				mutated, err := engineOf(t.rule)
				if err != nil {
					return string(cel.RuleError)
				}
				return ruleOutcome(t, mutated.Judge(ctx, t.request))
			}, err
		},
	}
}

// onceForEach keeps what was compiled for a rule. The result serves one goroutine.
func onceForEach[T any](compile func(*cel.Rule) (T, error)) func(*cel.Rule) (T, error) {
	results := map[*cel.Rule]func() (T, error){}
	return func(r *cel.Rule) (T, error) {
		if results[r] == nil {
			results[r] = sync.OnceValues(func() (T, error) { return compile(r) })
		}
		return results[r]()
	}
}

// watchRule returns a function that evaluates an expression wherever a request leads to the rule. The variables replace those of the
// engine. They are as lazy as those, so a condition that no verdict depends on counts as never evaluated.
func watchRule(engine *cel.Engine, id, expression string, variables []cel.Variable, observer celgo.EnvOption) (
	func(context.Context, *trial) (bool, error), error,
) {
	texts := []string{expression}
	for _, v := range variables {
		texts = append(texts, v.Expression)
	}
	programs, err := compileWatched(engine, id, texts, observer)
	return func(ctx context.Context, t *trial) (bool, error) {
		evaluations, err := engine.Evaluations(id, t.request)
		if err != nil {
			return false, fmt.Errorf("evaluate rule %s for its conditions: %w", id, err)
		}
		for _, given := range evaluations {
			lazy := map[string]any{}
			replaced, _ := interpreter.NewActivation(lazy) // It accepts every map.
			vars := interpreter.NewHierarchicalActivation(given.Vars, replaced)
			for i, v := range variables {
				lazy[v.Reference()] = func() ref.Val {
					value, _, err := programs[i+1].ContextEval(ctx, vars)
					if err != nil {
						return types.WrapErr(err)
					}
					return value
				}
			}
			_, _, _ = programs[0].ContextEval(ctx, vars) // the layers judge the value
		}
		return len(evaluations) > 0, ctx.Err()
	}, err
}

// watcher evaluates one expression for its conditions alone. Its program is not the one
// that verdicts come from: watching changes an expression's cost. It serves one
// goroutine.
type watcher struct {
	*expression
	tree   *syntax.Tree
	leaves []*syntax.Node
	seen   []seen
	// run evaluates the expression wherever a request leads to that, and reports whether
	// it did at all. An evaluation that ends in an error counts.
	run func(context.Context, *trial) (bool, error)
}

func newWatcher(e *expression) (*watcher, error) {
	t, err := syntax.Parse(e.text)
	if err != nil {
		return nil, err
	}
	t.IsValue = e.isVariable && !syntax.IsCondition(t.Root)
	w := &watcher{expression: e, tree: t, leaves: syntax.Conditions(t)}
	w.seen = make([]seen, len(w.leaves))
	value := celgo.TypeParamType("T")
	w.run, err = e.watch(syntax.Instrument(t, w.leaves), celgo.Function(syntax.Observer,
		celgo.Overload(syntax.Observer+"_int_any", []*celgo.Type{celgo.IntType, value}, value, celgo.BinaryBinding(w.observe))))
	return w, err
}

// compileWatched compiles in the environment that the engine compiles the rule in.
func compileWatched(engine *cel.Engine, id string, expressions []string, observer celgo.EnvOption) (programs []celgo.Program, _ error) {
	env, err := engine.RuleEnv(id)
	if err == nil {
		env, err = env.Extend(observer)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare the environment: %w", err)
	}
	for _, expression := range expressions {
		checked, issues := env.Compile(expression)
		if issues.Err() != nil {
			return nil, fmt.Errorf("compile with observers: %w", issues.Err())
		}
		program, err := env.Program(checked, celgo.InterruptCheckFrequency(checkFrequency))
		if err != nil {
			return nil, fmt.Errorf("plan with observers: %w", err)
		}
		programs = append(programs, program)
	}
	return programs, nil
}

// checkFrequency is how many steps of a comprehension pass between two looks at
// the context.
const checkFrequency = 1000

func (w *watcher) observe(id, value ref.Val) ref.Val {
	i, ok := id.(types.Int)
	if !ok {
		return types.MaybeNoSuchOverloadErr(id)
	}
	switch value {
	case types.True:
		w.seen[i].True++
	case types.False:
		w.seen[i].False++
	}
	return value
}

func (w *watcher) coverage() results.RuleCoverage {
	c := results.RuleCoverage{Rule: w.id, File: w.place.File, Conditions: []results.Condition{}}
	for i, leaf := range w.leaves {
		line, column := w.tree.Position(leaf.Start)
		c.Conditions = append(c.Conditions, results.Condition{
			Source: w.tree.Text(leaf), At: w.place.Position(line, column),
			True: w.seen[i].True, False: w.seen[i].False,
		})
	}
	c.Percent = results.Percent(c.Reached(), 2*len(c.Conditions))
	return c
}
