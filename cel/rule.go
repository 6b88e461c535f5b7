package cel

import (
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Layer names a place where a rule is enforced.
type Layer string

// The layers, in the order in which the API server asks them.
const (
	// LayerCRD is x-kubernetes-validations in the generated CRD. It binds every
	// requester, sees no DELETE and no requester.
	LayerCRD Layer = "crd"
	// LayerWebhook is the fail-closed validating webhook; it sees everything.
	LayerWebhook Layer = "webhook"
	// LayerVAP is the generated ValidatingAdmissionPolicy. It cannot see the
	// parent of a scale request, nor the live world.
	LayerVAP Layer = "vap"
)

// Binding says whom a rule binds.
type Binding string

const (
	// BindsEveryone is the only binding that a CRD rule can have.
	BindsEveryone Binding = "everyone"
	// BindsAllButController leaves out the controller's own identity.
	BindsAllButController Binding = "all-but-controller"
)

// Operation is an admission operation, as AdmissionReview spells it.
type Operation string

// The operations a rule can name.
const (
	Create Operation = "CREATE"
	Update Operation = "UPDATE"
	Delete Operation = "DELETE"
)

// Subresources that a rule can name; Main is the object itself.
const (
	Main   = ""
	Status = "status"
	Scale  = "scale"
	// Resize is a subresource of pods, whose requests have the whole pod.
	Resize = "resize"
)

// Subresources lists what a rule can name.
func Subresources() []string { return []string{Main, Status, Scale, Resize} }

// LiveRead is something of the live world that the webhook reads, uncached,
// before a rule is judged. The result is bound to live.NAME: the object, or null
// when it does not exist; a list when Name is empty.
type LiveRead struct {
	// Resource is the plural name within the catalogue's API group, or the name of
	// a built-in resource (see BuiltIns).
	Resource string `json:"resource"`
	// Name is a CEL expression over self, oldSelf, request and etcdName that gives the
	// object's name in the request's namespace. Empty lists the namespace.
	Name string `json:"name,omitempty"`
	// Selector is such an expression that gives a label selector, which limits
	// the list.
	Selector string `json:"selector,omitempty"`
	// External marks an object that only the request for an ExternalEtcd has. It is never read, and is null unless Request.Live has it.
	External bool `json:"external,omitempty"`
}

// Action says what happens to a request that a rule objects to.
type Action string

const (
	// ActionDeny refuses the request. It is the default.
	ActionDeny Action = "deny"
	// ActionWarn admits the request, with the rule's message as a warning.
	ActionWarn Action = "warn"
)

// Rule is one rule file.
type Rule struct {
	// ID is the file's name without extension, in lower-case words and dashes.
	ID string `json:"id"`
	// Doc is one line for people: what the rule refuses.
	Doc string `json:"doc"`
	// Resource is the plural name within the catalogue's API group, e.g. etcds, or
	// the name of a built-in resource, e.g. apps/v1/statefulsets.
	Resource string `json:"resource"`
	// Resources replaces Resource in a rule for several resources, which are all built in or all
	// custom. Load sets Resource to the first custom one.
	Resources []string `json:"resources,omitempty"`
	// Protects lists whose objects a rule for built-in resources applies to: etcds, which is the default, and externaletcds.
	Protects []string `json:"protects,omitempty"`
	// Path is the schema node the rule is anchored at, dots between properties;
	// empty is the root.
	Path string `json:"path,omitempty"`
	// Variables name parts of Expression and MessageExpression. The CRD layer has none.
	Variables []Variable `json:"variables,omitempty"`
	// Expression is true when the request is allowed. It sees self and oldSelf,
	// the node's new and old value; rules without the CRD layer also see
	// request and authorizer, and those of the webhook alone live, facts and now.
	Expression string `json:"expression"`
	// Message is the static text; it ends with the rule's ID in parentheses.
	Message string `json:"message"`
	// MessageExpression gives a better text from the same variables; where it
	// fails, Message is used.
	MessageExpression string `json:"messageExpression,omitempty"`
	// Reason is a CRD field-error reason: FieldValueInvalid, FieldValueForbidden,
	// FieldValueRequired or FieldValueDuplicate.
	Reason string `json:"reason"`
	// FieldPath is the field that a denial points at, relative to Path, with a
	// leading dot.
	FieldPath string `json:"fieldPath"`
	// Layers lists where the rule is enforced.
	Layers []Layer `json:"layers"`
	// Binds says whom the rule binds.
	Binds Binding `json:"binds"`
	// Action is deny or warn. Only the webhook gives warnings.
	Action Action `json:"action,omitempty"`
	// Operations default to CREATE and UPDATE; a rule over oldSelf is skipped on
	// CREATE, as the API server skips transition rules.
	Operations []Operation `json:"operations,omitempty"`
	// Subresources default to the object itself, and for a rule of the CRD layer
	// to status and scale besides.
	Subresources []string `json:"subresources,omitempty"`
	// Live lists what the webhook reads before it judges, by variable name.
	Live map[string]LiveRead `json:"live,omitempty"`

	// File is where the rule was read from.
	File string `json:"-"`
	// Shared is set if the rule reads its folder's shared variables. Variables and Live then include those.
	Shared *Shared `json:"-"`
	// UserSpec is set for a rule that was made from an AdmissionRule. See FromAdmissionRule.
	UserSpec *v1alpha1.AdmissionRuleSpec `json:"-"`
}

// In reports whether the rule is enforced in the layer.
func (r *Rule) In(l Layer) bool { return slices.Contains(r.Layers, l) }

// EffectiveBinding returns whom the rule binds in a cluster. The API server never asks the webhook about the controller's requests.
func (r *Rule) EffectiveBinding() Binding {
	if !r.In(LayerCRD) && !r.In(LayerVAP) {
		return BindsAllButController
	}
	return r.Binds
}

// AppliesToObjectsOf reports whether the rule applies to the objects of an ExternalEtcd, or else to all others.
func (r *Rule) AppliesToObjectsOf(isExternal bool) bool {
	if isExternal {
		return slices.Contains(r.Protects, v1alpha1.ResourceExternalEtcds)
	}
	return len(r.Protects) == 0 || slices.Contains(r.Protects, v1alpha1.ResourceEtcds)
}

func (r *Rule) isFor(resource string) bool { return slices.Contains(r.AppliesTo(), resource) }

// AppliesTo returns the rule's resources. There is at least one.
func (r *Rule) AppliesTo() []string {
	if len(r.Resources) > 0 {
		return r.Resources
	}
	return []string{r.Resource}
}

// Validation returns the rule as an entry of x-kubernetes-validations.
func (r *Rule) Validation() apiextensionsv1.ValidationRule {
	reason := apiextensionsv1.FieldValueErrorReason(r.Reason)
	return apiextensionsv1.ValidationRule{
		Rule:              strings.TrimSpace(r.Expression),
		Message:           strings.TrimSpace(r.Message),
		MessageExpression: strings.TrimSpace(r.MessageExpression),
		Reason:            &reason,
		FieldPath:         r.FieldPath,
	}
}
