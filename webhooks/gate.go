package webhooks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-logr/logr"
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/admission/live"
	"github.com/quorate/quorate/internal/reservation"
)

// Judge is the rule engine as the gate needs it.
type Judge interface {
	// Judge gives the verdict of the built-in rules and the AdmissionRules.
	Judge(ctx context.Context, r *cel.Request) cel.Verdict
	// ReadMembers reads the objects on which the built-in rules judge a disruption.
	ReadMembers(r *cel.Request) (*members.State, error)
}

// Options are what a Gate is made of. All but UserRules, Pods, Namespaces, Reservations, Events, Budget and Log are required.
type Options struct {
	Judge Judge
	// UserRules is required if Judge has AdmissionRules. Without it, requests for that kind are refused.
	UserRules UserRules
	Resources Resources
	Live      Live
	Access    AccessReviewer
	// Pods is required if Resources has Nodes.
	Pods PodFinder
	// Namespaces are those in which the gate may look for the members on a Node or a volume. None stands for all.
	Namespaces []string
	// Reservations reads and writes Leases and PodDisruptionBudgets, without a cache. If it is nil, the deletion of
	// an Etcd's pod or PVC reserves nothing, and deletions that arrive together can all be admitted.
	Reservations client.Client
	// Events stores the Events about requests that were refused, or got past a rule. If it is nil, there are none.
	Events EventWriter
	// Controller is the exact user name of our controller's ServiceAccount.
	Controller string
	// Budget is what a verdict may spend on asking the API server; DefaultBudget
	// if zero.
	Budget  time.Duration
	Metrics *Metrics
	Log     logr.Logger
}

// ErrIncomplete marks options that a gate cannot work with.
var ErrIncomplete = errors.New("incomplete webhook options")

// Gate judges admission reviews. It is safe for concurrent use, keeps nothing
// between two requests, and bounds those that are under way.
type Gate struct {
	judge      Judge
	userRules  UserRules
	known      Resources
	live       Live
	labels     live.NamespaceLabels
	access     AccessReviewer
	controller identity
	limit      time.Duration
	metrics    *Metrics
	log        logr.Logger
	inflight   *inflight
	events     *eventSender

	pods PodFinder
	// namespaces has an empty name for all.
	namespaces   []string
	reservations *reservation.Book
	now          func() time.Time
}

// New makes a gate. It fails with ErrIncomplete rather than make one that could
// not refuse for want of a part.
func New(o Options) (*Gate, error) {
	for name, missing := range map[string]bool{
		"Judge": o.Judge == nil, "Resources": len(o.Resources) == 0, "Live": o.Live == nil,
		"Access": o.Access == nil, "Controller": o.Controller == "", "Metrics": o.Metrics == nil,
		"Pods": o.Pods == nil && o.Resources[schema.GroupResource{Resource: "nodes"}].builtIn != "",
	} {
		if missing {
			return nil, fmt.Errorf("%w: no %s", ErrIncomplete, name)
		}
	}
	if o.Budget == 0 {
		o.Budget = DefaultBudget
	}
	if len(o.Namespaces) == 0 {
		o.Namespaces = []string{metav1.NamespaceAll}
	}
	g := &Gate{
		pods: o.Pods, namespaces: o.Namespaces,
		judge: o.Judge, userRules: o.UserRules, known: o.Resources, live: o.Live, access: o.Access,
		controller: identity(o.Controller), limit: o.Budget, metrics: o.Metrics, log: o.Log,
		inflight: newInflight(), events: newEventSender(o.Events, o.Resources, clock.RealClock{}, o.Log), now: time.Now,
	}
	if o.UserRules != nil {
		g.labels = o.UserRules.NamespaceLabels
	}
	if o.Reservations != nil {
		g.reservations = &reservation.Book{Live: o.Reservations, Writer: o.Reservations}
	}
	return g, nil
}

// respond answers a review's request. A dry run gets the same verdict, and reserves nothing.
func (g *Gate) respond(ctx context.Context, r *reviewRequest) *admissionv1.AdmissionResponse {
	b := newBudget(g.limit)
	if r.isEviction() {
		return g.judgeEviction(ctx, b, r)
	}
	response, err := g.verdict(ctx, b, r)
	if err == nil {
		return response
	}
	return g.turnAway(r, err)
}

// turnAway answers with a refusal.
func (g *Gate) turnAway(r *reviewRequest, err error) *admissionv1.AdmissionResponse {
	no := asRefusal(err)
	g.count(no.id, no.outcome, r)
	if r.isOnlyWarned {
		r.bypasses = []cel.Bypass{{Type: cel.ByWarning, Rule: no.id, Message: no.message}}
		return respondWith(no)
	}
	g.log.Info("request refused", "uid", r.UID, "resource", r.Resource.Resource, "namespace", r.Namespace, "name", r.Name,
		"user", r.UserInfo.Username, "dryRun", r.DryRun, "message", no.message)
	g.sendFindings(r, reasonRefused, []cel.Finding{{Rule: no.id, Message: no.message}})
	return respondWith(no)
}

func (g *Gate) verdict(ctx context.Context, b budget, review *reviewRequest) (*admissionv1.AdmissionResponse, error) {
	r, res, err := newRequest(review, g.known)
	if err != nil {
		return nil, err
	}
	if res.isRule {
		return g.checkRule(ctx, review, r, res)
	}
	r.IsController, r.IsExternal = g.controller.is(r.User), review.isExternal && res.builtIn != ""
	if r.IsExternal && r.Operation == cel.Create { // A new StatefulSet stops the orphaned pods that it does not want, as a scale-down does.
		r.Operation, r.OldObject = cel.Update, r.Object
	}
	if err := g.readParents(ctx, b, r, res); err != nil {
		return nil, err
	}
	var verdict cel.Verdict
	switch {
	case r.IsExternal && r.Resource == statefulSetResource:
		verdict, err = g.newDisruptionReview(b, review, r, res).judgeWithNotices(ctx)
	case r.IsExternal || disruptionOf(r) != "":
		verdict, err = g.newDisruptionReview(b, review, r, res).judgeAndReserve(ctx)
	default:
		verdict, err = g.judged(ctx, b, r, g.connect(ctx, b, r))
	}
	if err != nil {
		return nil, err
	}
	if verdict.Outcome == cel.Allow {
		verdict.Warnings = append(slices.Clip(verdict.Warnings), g.storageClassAdvice(ctx, b, res.kind.GroupKind(), r)...)
	}
	g.record(review, r, verdict)
	response := respondTo(r, res, verdict)
	auditOrder(response, r)
	if r.IsController {
		response.AuditAnnotations[auditExempt] = r.User.Username
	}
	return response, nil
}

// connect lets a request's rules ask the API server, for as long as the budget lasts.
func (g *Gate) connect(ctx context.Context, b budget, r *cel.Request) *live.Reader {
	reader := &live.Reader{Context: ctx, Deadline: b.until, Objects: g.live, Labels: g.labels}
	r.Cluster, r.Authorizer = reader, &access{ctx: ctx, budget: b, reviewer: g.access}
	r.Now, r.UserRulesDeadline = g.now(), b.until
	return reader
}

// judged asks the rules, and times them. It refuses a request for which the live state could not be read.
func (g *Gate) judged(ctx context.Context, b budget, r *cel.Request, reader *live.Reader) (cel.Verdict, error) {
	start, waited := time.Now(), reader.Waited()
	verdict := g.judge.Judge(ctx, r)
	if verdict.Unread != nil {
		return verdict, unread(b, verdict.Unread.Causes)
	}
	g.metrics.evaluated(time.Since(start) - (reader.Waited() - waited))
	return verdict, nil
}

// record counts a verdict, reports a refusal, and notes the rules that the request got past.
func (g *Gate) record(review *reviewRequest, r *cel.Request, v cel.Verdict) {
	review.bypasses = slices.Clip(v.Bypasses)
	if r.IsController {
		g.metrics.exempted()
	}
	for _, f := range v.Audited {
		g.count(f.Rule, audited, review)
		g.log.Info("request violates an audited rule", "uid", review.UID, "rule", f.Rule, "resource", r.Resource,
			"namespace", r.Namespace, "name", shownName(r), "user", r.User.Username, "dryRun", review.DryRun, "message", f.Message)
	}
	g.sendFindings(review, reasonAudited, v.Audited)
	if v.Outcome == cel.Allow {
		g.count(noRule, cel.Allow, review)
		return
	}
	g.sendFindings(review, reasonRefused, v.Findings)
	for _, f := range v.Findings {
		g.count(f.Rule, f.Outcome, review)
		if review.isOnlyWarned {
			review.bypasses = append(review.bypasses, cel.Bypass{Type: cel.ByWarning, Rule: f.Rule, Message: fieldError(f).Detail})
			continue
		}
		g.log.Info("request refused", "uid", review.UID, "rule", f.Rule, "verdict", f.Outcome, "resource", r.Resource, "subresource", r.Subresource,
			"namespace", r.Namespace, "name", shownName(r), "user", r.User.Username, "dryRun", review.DryRun, "message", f.Message)
	}
}

// sendFindings sends one Event. A dry run must have no side effect, and a request that is only warned gets the Events of its bypasses.
func (g *Gate) sendFindings(review *reviewRequest, reason string, findings []cel.Finding) {
	if len(findings) > 0 && !review.DryRun && !review.isOnlyWarned {
		g.events.send(review, findingsNotice(review, reason, findings))
	}
}

func (g *Gate) count(rule string, outcome cel.Outcome, r *reviewRequest) {
	g.metrics.decided(rule, outcome, operationLabel(r.Operation), g.known.label(r.Resource))
}

// identity is the controller's exact user name. No prefix and no group counts:
// system:serviceaccount:quorate-system:quorate-controller-2 is somebody else,
// and so is another account of the namespace.
type identity string

// is reports whether the user is the controller. Under impersonation admission
// sees the impersonated user alone, so whoever may impersonate the controller
// counts as it.
func (i identity) is(user authenticationv1.UserInfo) bool {
	return i != "" && user.Username == string(i)
}
