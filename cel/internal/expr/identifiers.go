package expr

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/google/cel-go/common/ast"
	"k8s.io/utils/lru"
)

// The variables of a rule that stand for the schema node it is anchored at.
const (
	Self    = "self"
	OldSelf = "oldSelf"
	Live    = "live"
)

// Use is one occurrence of an identifier in an expression.
type Use struct {
	name string
	// offset counts code points, as CEL's positions do.
	offset int
	// scope holds the names that comprehensions bind at this place.
	scope []string
}

func (u Use) free() bool { return !slices.Contains(u.scope, u.name) }

// recent has the latest results of Parse, because each analysis of a rule asks for them, and parsing takes most of its time.
// Long expressions are left out, so that it stays below about 20 MiB.
var recent = lru.New(128)

const maxRecentLength = 2048

// Parse parses an expression with the API server's macros. The caller must not modify the result.
func Parse(expression string) (*ast.AST, error) {
	if parsed, ok := recent.Get(expression); ok {
		return parsed.(*ast.AST), nil
	}
	env := BaseEnvSet().StoredExpressionsEnv()
	parsed, issues := env.Parse(expression)
	if issues.Err() != nil {
		return nil, fmt.Errorf("parse expression: %w", issues.Err())
	}
	if len(expression) <= maxRecentLength {
		recent.Add(expression, parsed.NativeRep())
	}
	return parsed.NativeRep(), nil
}

// Uses lists the identifiers of an expression, in reading order. Fields, strings
// and comments are none, nor are names that macros bring along.
func Uses(expression string) ([]Use, error) {
	parsed, err := Parse(expression)
	if err != nil {
		return nil, err
	}
	w := walker{info: parsed.SourceInfo(), found: map[int]Use{}}
	w.visit(parsed.Expr(), nil)
	return slices.SortedFunc(maps.Values(w.found), func(a, b Use) int { return a.offset - b.offset }), nil
}

// walker collects identifiers by offset: some macros, such as optMap, repeat
// what they are given.
type walker struct {
	info  *ast.SourceInfo
	found map[int]Use
}

func (w walker) visit(e ast.Expr, scope []string) {
	switch e.Kind() {
	case ast.IdentKind:
		w.ident(e, scope)
	case ast.SelectKind:
		w.visit(e.AsSelect().Operand(), scope)
	case ast.CallKind:
		if e.AsCall().IsMemberFunction() {
			w.visit(e.AsCall().Target(), scope)
		}
		w.visitAll(e.AsCall().Args(), scope)
	case ast.ListKind:
		w.visitAll(e.AsList().Elements(), scope)
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			w.visitAll([]ast.Expr{entry.AsMapEntry().Key(), entry.AsMapEntry().Value()}, scope)
		}
	case ast.StructKind:
		for _, field := range e.AsStruct().Fields() {
			w.visit(field.AsStructField().Value(), scope)
		}
	case ast.ComprehensionKind:
		w.comprehension(e.AsComprehension(), scope)
	}
}

func (w walker) visitAll(list []ast.Expr, scope []string) {
	for _, e := range list {
		w.visit(e, scope)
	}
}

// comprehension: the range and the start value stand outside the variables that
// it binds.
func (w walker) comprehension(c ast.ComprehensionExpr, scope []string) {
	w.visitAll([]ast.Expr{c.IterRange(), c.AccuInit()}, scope)
	result := append(slices.Clone(scope), c.AccuVar())
	step := append(slices.Clone(result), c.IterVar(), c.IterVar2())
	w.visitAll([]ast.Expr{c.LoopCondition(), c.LoopStep()}, step)
	w.visit(c.Result(), result)
}

func (w walker) ident(e ast.Expr, scope []string) {
	name := e.AsIdent()
	if at, ok := w.info.GetOffsetRange(e.ID()); ok && !strings.HasPrefix(name, "@") {
		w.found[int(at.Start)] = Use{name: name, offset: int(at.Start), scope: scope}
	}
}

// Mentions reports whether the identifier occurs, bound or not: the API server
// takes a rule that mentions oldSelf in any way for a transition rule.
func Mentions(all []Use, name string) bool {
	return slices.ContainsFunc(all, func(u Use) bool { return u.name == name })
}

// MentionsFree reports whether the identifier occurs where no macro binds it.
func MentionsFree(all []Use, name string) bool {
	return slices.ContainsFunc(all, func(u Use) bool { return u.name == name && u.free() })
}

// Rename replaces the free identifiers self and oldSelf, for instance by
// variables.spec and variables.oldSpec. All else, comments and layout included,
// stays as it is.
func Rename(expression, self, oldSelf string) (string, error) {
	all, err := Uses(expression)
	if err != nil {
		return "", err
	}
	source := []rune(expression)
	var out strings.Builder
	done := 0
	for _, u := range all {
		to := map[string]string{Self: self, OldSelf: oldSelf}[u.name]
		if err := u.renamable(to); err != nil {
			return "", err
		}
		if to == "" || !u.free() {
			continue
		}
		out.WriteString(string(source[done:u.offset]) + to)
		done = u.offset + len([]rune(u.name))
	}
	return out.String() + string(source[done:]), nil
}

// renamable refuses what a renaming would change the meaning of: a comprehension
// that binds the new name, and a name with a leading dot.
func (u Use) renamable(to string) error {
	root, _, _ := strings.Cut(to, ".")
	if to != "" && u.free() && slices.Contains(u.scope, root) {
		return fmt.Errorf("translate expression: %s at character %d is inside a macro that binds %s; rename the macro's variable",
			u.name, u.offset+1, root)
	}
	if name, dotted := strings.CutPrefix(u.name, "."); dotted && (name == Self || name == OldSelf) {
		return fmt.Errorf("translate expression: write %s at character %d without its leading dot", name, u.offset+1)
	}
	return nil
}

var identForm = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// IsIdentifier reports whether a name has the form of a CEL identifier.
func IsIdentifier(name string) bool { return identForm.MatchString(name) }
