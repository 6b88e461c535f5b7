package syntax

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
)

// Conditions lists the leaf conditions of a rule in reading order: what decides,
// and is not itself put together by &&, ||, ! or ?:. The predicates of macros
// such as exists have leaves of their own. A literal is none: it has one side.
func Conditions(t *Tree) []*Node {
	var found []*Node
	collect(t.Root, !t.IsValue, &found)
	return found
}

func collect(n *Node, decides bool, found *[]*Node) {
	switch function := n.call(); {
	case isLogical(function) || function == operators.LogicalNot:
		for _, c := range n.children {
			collect(c, true, found)
		}
		return
	case function == operators.Conditional:
		collect(n.children[0], true, found)
		collect(n.children[1], decides, found)
		collect(n.children[2], decides, found)
		return
	}
	if decides && n.expr.Kind() != ast.LiteralKind {
		*found = append(*found, n)
	}
	predicate := predicateOf(n)
	for i, c := range n.children {
		collect(c, i == predicate, found)
	}
}

// predicates gives, by macro and number of arguments, which argument decides
// about an element. Names follow the CEL language and its extensions.
var predicates = map[string]map[int]int{
	"exists":            {2: 1, 3: 2},
	"all":               {2: 1, 3: 2},
	"exists_one":        {2: 1, 3: 2},
	"existsOne":         {2: 1, 3: 2},
	"filter":            {2: 1},
	"map":               {3: 1},
	"transformList":     {4: 2},
	"transformMap":      {4: 2},
	"transformMapEntry": {4: 2},
}

// predicateOf gives the index of the child that is a macro's predicate, or -1.
func predicateOf(n *Node) int {
	if !n.isMember() {
		return -1
	}
	arg, ok := predicates[n.call()][len(n.children)-1]
	if !ok {
		return -1
	}
	return arg + 1 // the target comes first
}

// IsCondition reports whether the syntax shows that a part is a boolean.
func IsCondition(n *Node) bool {
	function := n.call()
	return isLogical(function) || isComparison(function) || isHas(n) || slices.Contains([]string{
		operators.LogicalNot, operators.In, "all", "exists", "exists_one", "existsOne",
		"contains", "startsWith", "endsWith", "matches", "hasValue", "allowed",
	}, function)
}

// Observer is the function that an instrumented expression passes each
// condition's value through.
const Observer = "observedCondition"

// Instrument writes the expression with every condition wrapped in a call of the
// observer, so that each evaluation is seen, those in a comprehension's every
// step included.
func Instrument(t *Tree, leaves []*Node) string {
	type insertion struct {
		at, order int
		text      string
	}
	var all []insertion
	for i, n := range leaves {
		all = append(all,
			insertion{n.Start, i, fmt.Sprintf("%s(%d, ", Observer, i)}, // outer ones come first in leaves
			insertion{n.end, -i - 1, ")"})
	}
	sort.SliceStable(all, func(a, b int) bool {
		if all[a].at != all[b].at {
			return all[a].at < all[b].at
		}
		return all[a].order < all[b].order
	})
	var out strings.Builder
	done := 0
	for _, in := range all {
		out.WriteString(string(t.source[done:in.at]) + in.text)
		done = in.at
	}
	out.WriteString(string(t.source[done:]))
	return out.String()
}

func isComparison(function string) bool {
	return slices.Contains([]string{
		operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals,
		operators.Greater, operators.GreaterEquals,
	}, function)
}
