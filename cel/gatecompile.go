package cel

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	celgo "github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/ast"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/version"
	admissioncel "k8s.io/apiserver/pkg/admission/plugin/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/apiserver/pkg/cel/library"

	"github.com/quorate/quorate/cel/internal/crdschema"
	"github.com/quorate/quorate/cel/internal/expr"
)

// gateRule is a compiled rule of the webhook that no CRD holds.
type gateRule struct {
	rule *Rule
	path []string
	// program gives the verdict; message is nil without messageExpression.
	program, message celgo.Program
	variables        []*gateVariable
	// env is the environment of the rule's expression, with its variables.
	env   *celgo.Env
	field string
	reads []gateRead
	// namespaces selects where an AdmissionRule applies. It is nil for all namespaces.
	namespaces labels.Selector
	action     Action
	// broken is why an AdmissionRule does not compile. Each request that the rule applies to ends in that error.
	broken error
}

// gateRead is a compiled live read; program is nil where a namespace is listed.
type gateRead struct {
	variable string
	resource string
	program  celgo.Program
	// selects is set if program gives a label selector, and not a name.
	selects bool
	// isExternal is LiveRead.External.
	isExternal bool
}

// The environments of gate rules are those of a ValidatingAdmissionPolicy, with the rule's own node in place of the objects.
// A policy's messages do not see the authorizer. Only a rule that no policy enforces can read the live state and the time.
var (
	policyEnv        = sync.OnceValues(func() (*celgo.Env, error) { return newGateEnv(authorizerVariable) })
	policyMessageEnv = sync.OnceValues(func() (*celgo.Env, error) { return newGateEnv() })
	liveNameEnv      = sync.OnceValues(func() (*celgo.Env, error) { return newGateEnv(celgo.Variable(etcdNameVar, celgo.StringType)) })
	userRuleEnv      = sync.OnceValues(func() (*celgo.Env, error) { return newWebhookEnv() })
	// Only a request for an Etcd's components has members and reservations, and no AdmissionRule applies to one.
	webhookEnv = sync.OnceValues(func() (*celgo.Env, error) {
		return newWebhookEnv(reservationsVariable, celgo.Variable(ClusterVar, celgo.DynType))
	})

	authorizerVariable = celgo.Variable(admissioncel.AuthorizerVarName, library.AuthorizerType)
)

const (
	FactsVar = "facts"
	NowVar   = "now"
)

func newWebhookEnv(more ...celgo.EnvOption) (*celgo.Env, error) {
	live := celgo.Variable(expr.Live, celgo.MapType(celgo.StringType, celgo.DynType))
	return newTypedGateEnv(celgo.DynType, []*apiservercel.DeclType{factsType}, webhookVariables(append(more, live)...)...)
}

func webhookVariables(more ...celgo.EnvOption) []celgo.EnvOption {
	return append(more, authorizerVariable, celgo.Variable(FactsVar, factsType.CelType()), celgo.Variable(NowVar, celgo.TimestampType))
}

func newGateEnv(variables ...celgo.EnvOption) (*celgo.Env, error) {
	return newTypedGateEnv(celgo.DynType, nil, variables...)
}

// newTypedGateEnv gives self and oldSelf a type. declared are the object types of all variables.
func newTypedGateEnv(self *celgo.Type, declared []*apiservercel.DeclType, variables ...celgo.EnvOption) (*celgo.Env, error) {
	request := admissioncel.BuildRequestType()
	options := append([]celgo.EnvOption{
		celgo.Variable(expr.Self, self),
		celgo.Variable(expr.OldSelf, self),
		celgo.Variable(admissioncel.RequestVarName, request.CelType()),
	}, variables...)
	set, err := expr.BaseEnvSet().Extend(environment.VersionedOptions{
		IntroducedVersion: version.MajorMinor(1, 0),
		EnvOptions:        options,
		DeclTypes:         append([]*apiservercel.DeclType{request}, declared...),
	}, environment.StrictCostOpt)
	if err != nil {
		return nil, fmt.Errorf("create CEL environment for webhook rules: %w", err)
	}
	return set.StoredExpressionsEnv(), nil
}

func (r *Rule) gateEnvs() (expression, message *celgo.Env, err error) {
	switch {
	case r.UserSpec != nil:
		expression, err = userRuleEnv()
	case !r.In(LayerVAP):
		expression, err = webhookEnv()
	default:
		expression, err = policyEnv()
		message, messageErr := policyMessageEnv()
		return expression, message, errors.Join(err, messageErr)
	}
	return expression, expression, err
}

// newGateRule compiles a gate rule and its live reads.
func newGateRule(r *Rule) (*gateRule, error) {
	g, err := compileGateRule(r)
	if err != nil {
		return nil, fmt.Errorf("compile rule %s: %w", r.ID, err)
	}
	return g, nil
}

func compileGateRule(r *Rule) (*gateRule, error) {
	g := &gateRule{rule: r, action: r.Action, path: crdschema.Steps(r.Path), field: crdschema.Join(r.Path, strings.TrimPrefix(r.FieldPath, "."))}
	env, messageEnv, err := r.gateEnvs()
	if err != nil {
		return nil, err
	}
	verdict, text := []*celgo.Type{celgo.BoolType}, []*celgo.Type{celgo.StringType}
	if r.UserSpec != nil {
		// RuleChecker knows the types of the object's fields, which are dynamic here.
		verdict, text = append(verdict, celgo.DynType), append(text, celgo.DynType)
		if selector := r.UserSpec.NamespaceSelector.LabelSelector(); selector != nil {
			if g.namespaces, err = metav1.LabelSelectorAsSelector(selector); err != nil {
				return nil, fmt.Errorf("namespaceSelector: %w", err)
			}
		}
	}
	if g.env, messageEnv, err = g.declareVariables(env, messageEnv); err != nil {
		return nil, err
	}
	if g.program, _, err = r.compile(g.env, r.Expression, r.Variables, verdict...); err != nil {
		return nil, err
	}
	if strings.TrimSpace(r.MessageExpression) != "" {
		if g.message, _, err = r.compile(messageEnv, r.MessageExpression, r.Variables, text...); err != nil {
			return nil, fmt.Errorf("messageExpression: %w", err)
		}
	}
	g.reads, err = compileReads(r)
	return g, err
}

// compile compiles one of the rule's expressions, which may read the defined variables. Without a wanted type, any type will do.
func (r *Rule) compile(env *celgo.Env, expression string, defined []Variable, want ...*celgo.Type) (celgo.Program, *celgo.Ast, error) {
	if problem, ok := UndefinedVariable(expression, defined); ok {
		return nil, nil, errors.New(problem.Detail())
	}
	program, checked, err := expr.Compile(env, expression, want...)
	if err != nil {
		return nil, nil, err
	}
	return program, checked, r.undeclared(checked)
}

// compileReads: a name may be of any type until it is evaluated, since a gate
// rule's nodes have none.
func compileReads(r *Rule) ([]gateRead, error) {
	var reads []gateRead
	for _, variable := range slices.Sorted(maps.Keys(r.Live)) {
		read := gateRead{variable: variable, resource: r.Live[variable].Resource, isExternal: r.Live[variable].External}
		field, expression := "name", r.Live[variable].Name
		if selector := r.Live[variable].Selector; selector != "" {
			field, expression, read.selects = "selector", selector, true
		}
		if expression != "" {
			env, err := liveNameEnv()
			if err != nil {
				return nil, err
			}
			read.program, _, err = expr.Compile(env, expression, celgo.StringType, celgo.DynType)
			if err != nil {
				return nil, fmt.Errorf("live.%s.%s: %w", variable, field, err)
			}
		}
		reads = append(reads, read)
	}
	return reads, nil
}

// ErrUndeclaredLive says that an expression uses a live variable that its rule
// does not read.
var ErrUndeclaredLive = errors.New("not declared in the rule's live field")

func (r *Rule) undeclared(checked *celgo.Ast) error {
	var problems []error
	ast.PreOrderVisit(checked.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() != ast.SelectKind || e.AsSelect().Operand().Kind() != ast.IdentKind || e.AsSelect().Operand().AsIdent() != expr.Live {
			return
		}
		if name := e.AsSelect().FieldName(); r.Live[name].Resource == "" {
			problems = append(problems, fmt.Errorf("live.%s: %w", name, ErrUndeclaredLive))
		}
	}))
	return errors.Join(problems...)
}

// TypedEnv returns the environment of an AdmissionRule whose object and live reads have known types, and its variables' types.
func TypedEnv(self *apiservercel.DeclType, reads map[string]*apiservercel.DeclField) (*celgo.Env, map[string]*apiservercel.DeclType, error) {
	live := apiservercel.NewObjectType(liveType.TypeName(), reads)
	env, err := newTypedGateEnv(self.CelType(), []*apiservercel.DeclType{self, live, factsType},
		webhookVariables(celgo.Variable(expr.Live, live.CelType()))...)
	return env, map[string]*apiservercel.DeclType{expr.Self: self, expr.OldSelf: self, expr.Live: live, FactsVar: factsType}, err
}
