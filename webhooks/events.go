package webhooks

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/tools/record"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/base/conditions"
)

// EventWriter stores Events.
type EventWriter interface {
	CreateEvent(ctx context.Context, event *corev1.Event) error
}

// The limits on the Events of one replica. Each namespace has an allowance for each reason, so that neither a tenant nor a noisy Warn rule
// crowds out the others. The total bounds a sender of forged reviews, who can name any number of namespaces.
const (
	namespaceEventBurst = 20
	namespaceEventQPS   = 1.0 / 30
	totalEventBurst     = 200
	totalEventQPS       = 5
	rememberedSources   = 4096
	eventTimeout        = 10 * time.Second

	// The other texts of an Event are checked names. These come from the review or from a rule.
	maxEventUser    = 384
	maxEventMessage = 1024
	maxUID          = 64

	eventSource = "quorate-webhook"
)

const (
	reasonRefused = "RequestRefused"
	reasonAudited = "AuditRuleViolated"
)

var bypassReasons = map[cel.BypassType]string{
	cel.ByException: "ExceptionUsed", cel.ByWarning: "RuleViolated", cel.ByOverride: "OverrideUsed",
}

// notice is what an Event says about a request.
type notice struct {
	reason string
	// rule is named at the end of a message that has to be cut.
	rule    string
	message string
}

// eventSender writes Events in the background, and drops those above the limits. It only creates, and does not retry, so the webhook needs
// no permission to change other Events, and the limits also bound the writes in progress. A nil eventSender sends nothing.
type eventSender struct {
	writer EventWriter
	known  Resources
	clock  clock.PassiveClock
	log    logr.Logger

	mu           sync.Mutex
	perNamespace *record.EventSourceObjectSpamFilter
	total        flowcontrol.PassiveRateLimiter
}

func newEventSender(writer EventWriter, known Resources, c clock.PassiveClock, log logr.Logger) *eventSender {
	if writer == nil {
		return nil
	}
	source := func(e *corev1.Event) string { return e.Namespace + "/" + e.Reason }
	return &eventSender{
		writer: writer, known: known, clock: c, log: log,
		perNamespace: record.NewEventSourceObjectSpamFilter(rememberedSources, namespaceEventBurst, namespaceEventQPS, c, source),
		total:        flowcontrol.NewTokenBucketPassiveRateLimiterWithClock(totalEventQPS, totalEventBurst, c),
	}
}

func (s *eventSender) send(review *reviewRequest, n notice) {
	if s == nil {
		return
	}
	event, ok := newEvent(review, s.known, n, s.clock.Now())
	if !ok || !s.allows(event) {
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), eventTimeout)
		defer cancel()
		if err := s.writer.CreateEvent(ctx, event); err != nil {
			s.log.Info("event not recorded", "namespace", event.Namespace, "reason", event.Reason, "error", err.Error())
		}
	}()
}

func (s *eventSender) allows(event *corev1.Event) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.perNamespace.Filter(event) && s.total.TryAccept()
}

// newEvent returns the Event about the object of a review. There is none if the review names no object that could exist.
func newEvent(review *reviewRequest, known Resources, n notice, now time.Time) (_ *corev1.Event, ok bool) {
	res, err := recognise(review, known)
	name := review.objectName()
	// A Scale has the UID of its parent.
	uid := cmp.Or(metadataString(review.OldObject, "uid"), metadataString(review.Object, "uid"))
	namespace, eventNamespace := review.Namespace, review.Namespace
	if res.isClusterScoped {
		namespace, eventNamespace = "", metav1.NamespaceDefault // The API server accepts such an Event nowhere else.
		// The readers of that namespace must not learn of the Etcds in others, which a rule's message may name.
		if before, _, found := strings.Cut(n.message, thisObject+":"); found {
			n.message = before + thisObject + ". (" + n.rule + ")"
		}
	}
	if err != nil || len(validation.IsDNS1123Label(eventNamespace)) > 0 || len(validation.IsDNS1123Subdomain(name)) > 0 ||
		len(uid) > maxUID {
		return nil, false
	}
	if len(n.message) > maxEventMessage {
		// The rule's name usually ends the message.
		rule := "… (" + n.rule + ")"
		n.message = conditions.Cut(n.message, maxEventMessage-len(rule)) + rule
	}
	return &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: eventNamespace, GenerateName: name + "-"},
		InvolvedObject: corev1.ObjectReference{
			APIVersion: res.kind.GroupVersion().String(), Kind: res.kind.Kind, Namespace: namespace, Name: name, UID: types.UID(uid),
		},
		Type: corev1.EventTypeWarning, Reason: n.reason, Message: n.message,
		Source: corev1.EventSource{Component: eventSource}, ReportingController: eventSource,
		FirstTimestamp: metav1.NewTime(now), LastTimestamp: metav1.NewTime(now), Count: 1,
	}, true
}

// bypassNotice leaves out an exception's reason, because the namespace's users may not be allowed to read AdmissionRules.
func bypassNotice(review *reviewRequest, b cel.Bypass) notice {
	n := notice{reason: bypassReasons[b.Type], rule: b.Rule}
	switch user, request := describe(review); b.Type {
	case cel.ByException:
		n.message = fmt.Sprintf("User %s used the exception %s of rule %s in %s.", user, b.Exception.Name, b.Rule, request)
	case cel.ByOverride:
		n.message = fmt.Sprintf("User %s used the verb override on %s to pass rule %s in %s.", user, b.Object, b.Rule, request)
	default:
		n.message = fmt.Sprintf("User %s was only warned in %s: %s", user, request, b.Message)
	}
	return n
}

// findingsNotice has all findings of a request, so that one request does not use up its namespace's Events. The reason is
// reasonRefused or reasonAudited.
func findingsNotice(review *reviewRequest, reason string, findings []cel.Finding) notice {
	user, request := describe(review)
	n := notice{reason, findings[0].Rule, fmt.Sprintf("User %s was refused %s:", user, request)}
	if reason == reasonAudited {
		n.message = fmt.Sprintf("User %s violated an Audit rule in %s:", user, request)
	}
	for _, f := range findings {
		if len(n.message) <= maxEventMessage {
			n.message += " " + fieldError(f).Detail
		}
	}
	return n
}

const thisObject = " this object"

// describe speaks of a request and not of a change, because another webhook can still refuse that.
func describe(review *reviewRequest) (user, request string) {
	// Escaping comes first, because it could otherwise push the word "unverified" out of the message.
	user = strconv.Quote(review.UserInfo.Username)
	if len(user) > maxEventUser {
		user = conditions.Cut(user, maxEventUser) + `…"`
	}
	if !review.isVerified {
		user += " (unverified)"
	}
	return user, "a request to " + strings.ToLower(review.Operation) + thisObject
}
