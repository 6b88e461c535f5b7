package cel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/lazy"

	"github.com/quorate/quorate/cel/internal/expr"
	"github.com/quorate/quorate/cel/resources"
)

// ClusterReader reads the live state for one request. It must remember its answers, because each rule asks again, and must be
// safe for concurrent use.
type ClusterReader interface {
	// Read returns an object, nil if it does not exist, or a list.
	Read(LiveTarget) (any, error)
	// NamespaceLabels returns the labels of a namespace.
	NamespaceLabels(namespace string) (map[string]string, error)
}

// ErrNoCluster is the result of a read for a request without a ClusterReader.
var ErrNoCluster = errors.New("no cluster is available")

func (r *Request) read(target LiveTarget) (any, error) {
	if r.Cluster == nil {
		return nil, ErrNoCluster
	}
	return r.Cluster.Read(target)
}

func (r *Request) namespaceLabels() (map[string]string, error) {
	switch {
	case r.NamespaceLabels != nil:
		return r.NamespaceLabels, nil
	case r.Cluster == nil:
		return nil, ErrNoCluster
	}
	return r.Cluster.NamespaceLabels(r.Namespace)
}

// LiveTarget is what a live read asks for.
type LiveTarget = resources.Target

// UnreadError says why each of some targets could not be read.
type UnreadError struct{ Causes map[LiveTarget]error }

// Error has the same words, whichever read failed first.
func (e *UnreadError) Error() string {
	var parts []string
	for target, cause := range e.Causes {
		parts = append(parts, fmt.Sprintf("could not read %s: %v", target, cause))
	}
	slices.Sort(parts)
	return strings.Join(parts, "; ")
}

// Unwrap returns the causes.
func (e *UnreadError) Unwrap() []error { return slices.Collect(maps.Values(e.Causes)) }

// ErrNoName says that a live read's name expression gives no name, which would
// read as a wish for the whole list.
var ErrNoName = errors.New("the expression does not return a name")

// LiveReads gives what the engine's own rules for a request read, by live variable.
func (e *Engine) LiveReads(r *Request) (map[string]LiveTarget, error) {
	rules := e.resources[r.Resource]
	if rules == nil {
		return nil, nil
	}
	vars, err := e.newVars(r)
	if err != nil {
		return nil, err
	}
	targets, unread := vars.targets(rules.gates)
	if unread != nil {
		return nil, unread
	}
	return targets, nil
}

func (v *gateVars) targets(gates []*gateRule) (targets map[string]LiveTarget, _ *UnreadError) {
	for _, g := range gates {
		for _, read := range g.reads {
			if _, known := targets[read.variable]; known || read.isExternal || !g.applies(v.request) {
				continue
			}
			if targets == nil {
				targets = map[string]LiveTarget{}
			}
			target, err := read.target(v.at(g))
			if err != nil {
				return nil, &UnreadError{map[LiveTarget]error{target: fmt.Errorf("rule %s: resolve live.%s: %w", g.rule.ID, read.variable, err)}}
			}
			targets[read.variable] = target
		}
	}
	return targets, nil
}

// readAhead reads all that the engine's own rules declare, at once, so that a request waits for one round trip. Those rules are
// not evaluated if anything is missing. An AdmissionRule reads only what its evaluation reaches.
func (v *gateVars) readAhead(gates []*gateRule) *UnreadError {
	if v.ahead = v.request.Live; v.ahead != nil || v.request.Cluster == nil {
		return nil
	}
	targets, unread := v.targets(gates)
	if len(targets) == 0 {
		return unread
	}
	var reads sync.WaitGroup
	for _, target := range targets {
		reads.Go(func() { _, _ = v.request.read(target) }) // The loop below gets the result.
	}
	reads.Wait()
	v.ahead = map[string]any{}
	for _, g := range gates {
		for _, read := range g.reads {
			v.ahead[read.variable] = nil
		}
	}
	causes := map[LiveTarget]error{}
	for name, target := range targets {
		var err error
		if v.ahead[name], err = v.request.read(target); err != nil {
			causes[target] = err
		}
	}
	if len(causes) > 0 {
		return &UnreadError{causes}
	}
	return nil
}

var liveType = apiservercel.NewObjectType("quorate.Live", nil)

// liveValue is the variable live. What was not read ahead is read on first use.
func (a *gateActivation) liveValue() ref.Val {
	if a.ahead != nil && a.rule.rule.UserSpec == nil {
		return types.DefaultTypeAdapter.NativeToValue(a.ahead)
	}
	if a.live == nil {
		values := lazy.NewMapValue(liveType)
		for _, read := range a.rule.reads {
			values.Append(read.variable, func(*lazy.MapValue) ref.Val { return a.read(read) })
		}
		a.live = values
	}
	return a.live
}

func (a *gateActivation) read(read gateRead) ref.Val {
	value, isGiven := a.request.Live[read.variable]
	if !isGiven {
		target, err := read.target(a)
		if err == nil {
			value, err = a.request.read(target)
		}
		if err != nil {
			return types.NewErr("read live.%s: %v", read.variable, err)
		}
	}
	return types.DefaultTypeAdapter.NativeToValue(value)
}

func (read gateRead) target(a *gateActivation) (LiveTarget, error) {
	target := LiveTarget{Resource: read.resource, Namespace: a.request.Namespace}
	if read.program == nil {
		return target, nil
	}
	result, cost, err := expr.Evaluate(context.Background(), read.program, a)
	if err != nil {
		return target, err
	}
	if cost == math.MaxUint64 {
		return target, errors.New(expr.OutOfBudget)
	}
	name, ok := result.(types.String)
	if !ok || name == "" {
		return target, fmt.Errorf("%w: %v", ErrNoName, result.Value())
	}
	if read.selects {
		target.Selector = string(name)
	} else {
		target.Name = string(name)
	}
	return target, nil
}
