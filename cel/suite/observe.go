package suite

import (
	"context"
	"fmt"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"

	"github.com/quorate/quorate/cel"
)

// seen counts how often a condition was true and false.
type seen struct{ True, False int }

// expression is a CEL expression whose coverage and mutants are measured: a rule's, or one of those
// in a CRD or a policy.
type expression struct {
	id, text string
	place    *placer
	// isVariable is set for a policy's variable, which need not be a boolean.
	isVariable bool
	// watch compiles text in the expression's place, with the observer in its environment. The
	// result evaluates it for a trial, and reports whether the request led to that.
	watch func(text string, observer celgo.EnvOption) (func(context.Context, *trial) (bool, error), error)
	// replace compiles text in the expression's place. The result returns what a case can observe.
	replace func(text string) (func(context.Context, *trial) string, error)
}

// engineExpression is a rule's expression in an engine. observed reduces a verdict to what a case asserts.
func engineExpression(r *cel.Rule, engine *cel.Engine, place *placer, observed func(*trial, cel.Verdict) string) *expression {
	return &expression{
		id: r.ID, text: r.Expression, place: place,
		watch: func(text string, observer celgo.EnvOption) (func(context.Context, *trial) (bool, error), error) {
			program, err := compileWatched(engine, r.ID, text, observer)
			return func(ctx context.Context, t *trial) (bool, error) {
				evaluations, err := engine.Activations(r.ID, t.request)
				if err != nil {
					return false, fmt.Errorf("evaluate rule %s for its conditions: %w", r.ID, err)
				}
				for _, vars := range evaluations {
					_, _, _ = program.ContextEval(ctx, vars) // the layers judge the value
				}
				return len(evaluations) > 0, ctx.Err()
			}, err
		},
		replace: func(text string) (func(context.Context, *trial) string, error) {
			changed := *r
			changed.Expression = text
			mutated, err := engine.WithRule(&changed)
			return func(ctx context.Context, t *trial) string { return observed(t, mutated.Judge(ctx, t.request)) }, err
		},
	}
}

// watcher evaluates one expression for its conditions alone. Its program is not the one
// that verdicts come from: watching changes an expression's cost. It serves one
// goroutine.
type watcher struct {
	*expression
	tree   *tree
	leaves []*node
	seen   []seen
	// run evaluates the expression wherever a request leads to that, and reports whether
	// it did at all. An evaluation that ends in an error counts.
	run func(context.Context, *trial) (bool, error)
}

func newWatcher(e *expression) (*watcher, error) {
	t, err := parseTree(e.text)
	if err != nil {
		return nil, err
	}
	t.isValue = e.isVariable && !isCondition(t.root)
	w := &watcher{expression: e, tree: t, leaves: conditions(t)}
	w.seen = make([]seen, len(w.leaves))
	value := celgo.TypeParamType("T")
	w.run, err = e.watch(instrument(t, w.leaves), celgo.Function(observer,
		celgo.Overload(observer+"_int_any", []*celgo.Type{celgo.IntType, value}, value, celgo.BinaryBinding(w.observe))))
	return w, err
}

// compileWatched compiles in the environment that the engine compiles the rule in.
func compileWatched(engine *cel.Engine, id, expression string, observer celgo.EnvOption) (celgo.Program, error) {
	env, err := engine.RuleEnv(id)
	if err == nil {
		env, err = env.Extend(observer)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare the environment: %w", err)
	}
	checked, issues := env.Compile(expression)
	if issues.Err() != nil {
		return nil, fmt.Errorf("compile with observers: %w", issues.Err())
	}
	program, err := env.Program(checked, celgo.InterruptCheckFrequency(checkFrequency))
	if err != nil {
		return nil, fmt.Errorf("plan with observers: %w", err)
	}
	return program, nil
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
