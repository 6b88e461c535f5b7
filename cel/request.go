package cel

import (
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apiserver/pkg/authorization/authorizer"

	"github.com/quorate/quorate/guard/members"
)

// Request is what is judged: an admission request whose objects are decoded.
// For a scale request the objects are the parents, before and after.
type Request struct {
	Operation   Operation
	Resource    string // as rules name it, e.g. etcds or v1/pods
	Subresource string // Main, Status, Scale or Resize
	Namespace   string
	Name        string // empty with generateName
	User        authenticationv1.UserInfo
	DryRun      bool
	// IsController leaves out the rules that do not bind the controller.
	IsController bool
	// Options are the DeleteOptions of a deletion. They may be nil.
	Options map[string]any
	// Object is nil on DELETE, OldObject is nil on CREATE.
	Object, OldObject map[string]any
	// Authorizer answers the authorizer variable; nil leaves it unbound, and a
	// rule that uses it ends in an error.
	Authorizer authorizer.UnconditionalAuthorizer
	// Reservations are the variable reservations.
	Reservations []Reservation
	// EtcdName is the variable etcdName in the name or the selector of a live read. It is the Etcd in Namespace whose members
	// the request could disrupt. A request for a Node is judged once for each such Etcd.
	EtcdName string
	// IsExternal means that EtcdName is that of an ExternalEtcd. Live must then be set, because its status says what to read.
	IsExternal bool
	// Now is the variable now. If it is zero, a rule that uses it ends in an error, and no exception is in force.
	Now time.Time
	// UserRulesDeadline ends the evaluation of the AdmissionRules that deny; the others can take half a second longer. If it is
	// zero, only the context does, and the rules are evaluated one at a time.
	UserRulesDeadline time.Time

	// Cluster provides live, facts and the namespace's labels. If it is nil, each read fails with ErrNoCluster.
	Cluster ClusterReader
	// Live, Facts and NamespaceLabels replace what would be read from Cluster. Live has the values by variable.
	Live            map[string]any
	Facts           *Facts
	NamespaceLabels map[string]string
	// Members is the result of Engine.ReadMembers, or nil.
	Members *members.State
}

// Outcome is a verdict's value. There are three: a rule that fails to evaluate
// is neither an allowance nor a denial, it denies and is shown as what it is.
type Outcome string

const (
	// Allow lets the request pass.
	Allow Outcome = "allow"
	// Deny refuses it: at least one rule said no, none failed.
	Deny Outcome = "deny"
	// RuleError refuses it because at least one rule could not be evaluated.
	RuleError Outcome = "error"
)

// Finding is one rule's objection.
type Finding struct {
	// Rule is the rule's ID.
	Rule string `json:"rule"`
	// Outcome is Deny or RuleError.
	Outcome Outcome `json:"outcome"`
	// Message is what the user is told, without any layer's prefix.
	Message string `json:"message"`
	// Field is the absolute path of the field in question, e.g. spec.replicas.
	Field string `json:"field,omitempty"`
	// Reason is the rule's field-error reason.
	Reason string `json:"reason,omitempty"`
}

// Verdict is what a layer says of a request.
type Verdict struct {
	Outcome Outcome `json:"outcome"`
	// Findings lists every objection, in catalogue order.
	Findings []Finding `json:"findings,omitempty"`
	// Warnings are hints of an allowed request, e.g. an even cluster size.
	Warnings []string `json:"warnings,omitempty"`
	// Audited are the findings of AdmissionRules with the action Audit. They do not affect Outcome.
	Audited []Finding `json:"audited,omitempty"`
	// Bypasses say how the request got past rules that would otherwise refuse it. Other rules may refuse it all the same.
	Bypasses []Bypass `json:"bypasses,omitempty"`
	// Unread is set if the live state could not be read. The only finding then says so, and no rule was evaluated.
	Unread *UnreadError `json:"-"`
	// AuditAnnotations are those that a ValidatingAdmissionPolicy publishes, by their keys in the policy.
	AuditAnnotations map[string]string `json:"auditAnnotations,omitempty"`
}

// VerdictOf sums findings up: an error outweighs a denial.
func VerdictOf(findings []Finding) Verdict {
	v := Verdict{Outcome: Allow, Findings: findings}
	for _, f := range findings {
		if f.Outcome == RuleError {
			v.Outcome = RuleError
			return v
		}
		v.Outcome = Deny
	}
	return v
}
