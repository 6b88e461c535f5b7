package webhooks

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr/funcr"
	"github.com/prometheus/client_golang/prometheus/testutil"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// records are what a gate has left behind. Read them after synctest.Wait.
type records struct {
	mu     sync.Mutex
	events []*corev1.Event
	log    []string
	// hangs makes each write of an Event last until its deadline.
	hangs bool
}

func (r *records) CreateEvent(ctx context.Context, event *corev1.Event) error {
	if r.hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, event)
	return nil
}

func (f *fixture) keepRecords() *records {
	r := &records{}
	f.options.Events = r
	f.options.Log = funcr.New(func(_, line string) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.log = append(r.log, line)
	}, funcr.Options{})
	return r
}

func sendReview(t *testing.T, g *Gate, path, body string, connection *tls.ConnectionState) *admissionv1.AdmissionResponse {
	t.Helper()
	request, answer := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body)), httptest.NewRecorder()
	request.Header.Set("Content-Type", "application/json")
	request.TLS = connection
	g.ServeHTTP(answer, request)
	var review admissionv1.AdmissionReview
	if err := json.Unmarshal(answer.Body.Bytes(), &review); err != nil || review.Response == nil {
		t.Fatalf("the answer %s: %v", answer.Body, err)
	}
	return review.Response
}

func withExceptionForAlice(t *testing.T) *fixture { return withExceptionBeside(t, "true") }

func withExceptionBeside(t *testing.T, builtIn string) *fixture {
	return withUserRule(t, builtIn, v1alpha1.AdmissionRuleSpec{Expression: "false", Exceptions: []v1alpha1.RuleException{
		{Name: "launch", Reason: "Ticket 7", Expires: metav1.NewTime(time.Now().Add(time.Hour)), Users: []string{"alice"}},
	}})
}

func withWarning(t *testing.T) *fixture {
	return withUserRule(t, "true", v1alpha1.AdmissionRuleSpec{Action: v1alpha1.RuleWarn, Expression: "false"})
}

func TestEveryWayPastTheGateLeavesARecord(t *testing.T) {
	const warned = `User "alice" (unverified) was only warned in a request to update this object: `
	for _, tt := range []struct {
		name, path                 string
		arrange                    func(*testing.T) *fixture
		bypass                     cel.BypassType
		rule, audit, event, logged string
	}{
		{"an exception", Path, withExceptionForAlice, cel.ByException, "own", "own/launch",
			`ExceptionUsed: User "alice" (unverified) used the exception launch of rule own in a request to update this object.`,
			`"exception"="launch" "reason"="Ticket 7" "expires"="2000-01-01T01:00:00Z" "message"="No. (own)"`},
		{"a Warn rule", Path, withWarning, cel.ByWarning, "own", "own", "RuleViolated: " + warned + "No. (own)", `"message"="No. (own)"`},
		{"the verb override", Path, func(t *testing.T) *fixture {
			const mayOverride = "authorizer.group('quorate.dev').resource('etcds').name('a').check('override').allowed()"
			return withUserRule(t, mayOverride, v1alpha1.AdmissionRuleSpec{Expression: "true"})
		}, cel.ByOverride, "built-in", "built-in",
			`OverrideUsed: User "alice" (unverified) used the verb override on etcds/a to pass rule built-in in a request to update this object.`,
			`"on"="etcds/a"`},
		{"a protection that only warns", WarnPath, func(t *testing.T) *fixture {
			f := newFixture(t)
			f.judge.verdict = denying(cel.Finding{Rule: "built-in", Outcome: cel.Deny, Message: "No. (built-in)"})
			return f
		}, cel.ByWarning, "built-in", "built-in", "RuleViolated: " + warned + "No. (built-in)", `"message"="No. (built-in)"`},
		{"a failed check that only warns", WarnPath, func(t *testing.T) *fixture {
			f := newFixture(t)
			f.judge.verdict = func(*cel.Request) cel.Verdict { return unreadable(cel.LiveTarget{Resource: "etcds", Namespace: "ns"}) }
			return f
		}, cel.ByWarning, liveRead, liveRead,
			"RuleViolated: " + warned + `could not read the etcds in namespace "ns": broken; nothing was changed, try again (live-read)`, "broken"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := tt.arrange(t)
				left, g := f.keepRecords(), f.gate(t)
				for _, dryRun := range []string{"true", "false"} {
					response := sendReview(t, g, tt.path, reviewOf(fields{"dryRun": dryRun}), nil)
					if got := response.AuditAnnotations[string(tt.bypass)+"s"]; !response.Allowed || got != tt.audit {
						t.Errorf("dry run %s: got %+v, want an admission with the audit annotation %q", dryRun, response, tt.audit)
					}
				}
				synctest.Wait()
				if len(left.events) != 1 || len(left.log) != 1 {
					t.Fatalf("got the events %v and the log %q, want one of each", left.events, left.log)
				}
				event := left.events[0]
				object := corev1.ObjectReference{APIVersion: "quorate.dev/v1alpha1", Kind: "Etcd", Namespace: "ns", Name: "a"}
				if got := event.Reason + ": " + event.Message; got != tt.event || event.InvolvedObject != object {
					t.Errorf("got the event %q about %v, want %q", got, event.InvolvedObject, tt.event)
				}
				for _, want := range []string{"request bypassed a rule", `"user"="alice" "verified"=false`, `"rule"="` + tt.rule, tt.logged} {
					if !strings.Contains(left.log[0], want) {
						t.Errorf("the log line %s lacks %s", left.log[0], want)
					}
				}
				if got := testutil.ToFloat64(g.metrics.bypasses.WithLabelValues(tt.rule, string(tt.bypass))); got != 1 {
					t.Errorf("counted %v bypasses, want 1", got)
				}
			})
		})
	}
}

func TestRefusalsAndAuditedRequestsGetOneEvent(t *testing.T) {
	const refused = `RequestRefused: User "alice" (unverified) was refused a request to update this object: `
	for _, tt := range []struct {
		name    string
		arrange func(*testing.T) *fixture
		want    string
	}{
		{"two rules", func(t *testing.T) *fixture {
			f := newFixture(t)
			f.judge.verdict = denying(cel.Finding{Rule: "a", Outcome: cel.Deny, Message: "No. (a)"},
				cel.Finding{Rule: "b", Outcome: cel.RuleError, Message: "no such key"})
			return f
		}, refused + "No. (a) rule b could not be evaluated: no such key"},
		{"a failed read", func(t *testing.T) *fixture {
			f := newFixture(t)
			f.judge.verdict = func(*cel.Request) cel.Verdict { return unreadable(cel.LiveTarget{Resource: "etcds", Namespace: "ns"}) }
			return f
		}, refused + `could not read the etcds in namespace "ns": broken; nothing was changed, try again (live-read)`},
		{"an Audit rule", func(t *testing.T) *fixture {
			return withUserRule(t, "true", v1alpha1.AdmissionRuleSpec{Action: v1alpha1.RuleAudit, Expression: "false"})
		}, `AuditRuleViolated: User "alice" (unverified) violated an Audit rule in a request to update this object: No. (own)`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := tt.arrange(t)
				left, g := f.keepRecords(), f.gate(t)
				for events, dryRun := range []string{"true", "false"} {
					sendReview(t, g, Path, reviewOf(fields{"dryRun": dryRun}), nil)
					synctest.Wait()
					if last := left.log[len(left.log)-1]; len(left.events) != events || !strings.Contains(last, `"dryRun"=`+dryRun) {
						t.Fatalf("after dryRun=%s: got the events %v and the log line %s", dryRun, left.events, last)
					}
				}
				if got := left.events[0].Reason + ": " + left.events[0].Message; got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}

func TestEvictionOfAnUnreadablePodGetsAnEventUnlessItIsADryRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newChart(t, 3, v1alpha1.ExternalDeny).options
		left := &records{}
		f.Events, f.Pods = left, liveThrough{}
		f.Live = world{get: func(context.Context, string, string, string) (map[string]any, bool, error) {
			return nil, false, context.DeadlineExceeded
		}}
		g, err := New(f)
		if err != nil {
			t.Fatal(err)
		}
		for events, options := range []string{`{"dryRun":["All"]}`, "null"} {
			response := sendReview(t, g, ExternalPath, reviewOf(fields{
				"resource": `{"version":"v1","resource":"pods"}`, "subResource": `"eviction"`, "operation": `"CREATE"`,
				"object": `{"apiVersion":"policy/v1","kind":"Eviction","deleteOptions":` + options + `}`, "oldObject": "null",
			}), nil)
			if synctest.Wait(); response.Allowed || len(left.events) != events {
				t.Fatalf("with the options %s: got %v and the events %v", options, response, left.events)
			}
		}
		if got := left.events[0].Message; !strings.Contains(got, "a request to delete this object") {
			t.Errorf("got %q", got)
		}
	})
}

func TestEventOfAClusterScopedObjectIsInTheDefaultNamespace(t *testing.T) {
	review := &reviewRequest{
		Resource: metav1.GroupVersionResource(v1alpha1.GroupVersion.WithResource("admissionrules")), Operation: "UPDATE", Name: "a",
	}
	refusal := findingsNotice(review, reasonRefused, []cel.Finding{{Rule: "node-needed", Message: "Etcd shop/orders would lose its quorum."}})
	event, ok := newEvent(review, withRuleKind(t).options.Resources, refusal, time.Now())
	const want = `User "" (unverified) was refused a request to update this object. (node-needed)`
	if !ok || event.Namespace != "default" || event.InvolvedObject.Namespace != "" || event.Message != want {
		t.Errorf("got %v", event)
	}
}

func TestExceptionDoesNotLiftABuiltInRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withExceptionBeside(t, "false")
		left := f.keepRecords()
		response := f.ask(t, reviewOf(nil))
		synctest.Wait()
		if response.Allowed || response.AuditAnnotations["exceptions"] != "" || len(left.events) != 1 || left.events[0].Reason != reasonRefused {
			t.Errorf("got %+v and the events %v, want a refusal without a record of the exception", response, left.events)
		}
	})
}

func TestEventTrustsTheUserOnlyWithAClientCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withWarning(t)
		left, g := f.keepRecords(), f.gate(t)
		for i, connection := range []*tls.ConnectionState{
			{PeerCertificates: []*x509.Certificate{{}}}, {VerifiedChains: [][]*x509.Certificate{{{}}}},
		} {
			sendReview(t, g, Path, reviewOf(nil), connection)
			synctest.Wait()
			if message := left.events[i].Message; strings.Contains(message, "unverified") != (i == 0) {
				t.Errorf("with %d verified chains: %s", i, message)
			}
		}
	})
}

func TestEventNeverDelaysARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withWarning(t)
		left, began := f.keepRecords(), time.Now()
		left.hangs = true
		if response := f.ask(t, reviewOf(nil)); !response.Allowed || time.Since(began) > 0 {
			t.Errorf("got %+v after %s", response, time.Since(began))
		}
		<-time.After(eventTimeout)
		synctest.Wait()
		if last := left.log[len(left.log)-1]; !strings.Contains(last, "event not recorded") {
			t.Errorf("the write has not ended; the last log line is %s", last)
		}
	})
}

func TestEventsCannotBeFlooded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		left, clock := f.keepRecords(), clocktesting.NewFakePassiveClock(time.Now())
		sender := newEventSender(left, f.options.Resources, clock, f.options.Log)
		send := func(count int, bypass cel.BypassType, namespace func(int) string) (written int) {
			before := len(left.events)
			for i := range count {
				sender.send(&reviewRequest{
					Resource: metav1.GroupVersionResource(v1alpha1.GroupVersion.WithResource("etcds")), Operation: "UPDATE",
					Namespace: namespace(i), Name: fmt.Sprint("etcd-", i),
				}, notice{reason: bypassReasons[bypass]})
			}
			synctest.Wait()
			return len(left.events) - before
		}
		noisy, quiet := func(int) string { return "noisy" }, func(int) string { return "quiet" }
		got := []int{send(1000, cel.ByWarning, noisy), send(1, cel.ByOverride, noisy), send(1, cel.ByWarning, quiet)}
		clock.SetTime(clock.Now().Add(70 * time.Second))
		got = append(got, send(1000, cel.ByWarning, noisy), send(10000, cel.ByWarning, func(i int) string { return fmt.Sprint("forged-", i) }))
		if want := "[20 1 1 2 198]"; fmt.Sprint(got) != want {
			t.Errorf("wrote %v events, want %s", got, want)
		}
	})
}

func TestEventOfAForgedReviewIsBounded(t *testing.T) {
	long := strings.Repeat("\x00\n", 10000)
	valid := reviewRequest{
		Resource: metav1.GroupVersionResource(v1alpha1.GroupVersion.WithResource("etcds")), Operation: "CREATE", Namespace: "ns",
		Object: map[string]any{"metadata": map[string]any{"name": "generated-x7k2p", "uid": "7"}},
	}
	valid.UserInfo.Username = long
	bypass := cel.Bypass{Type: cel.ByWarning, Rule: "own", Message: strings.Repeat("ä", 1000)}
	event, ok := newEvent(&valid, knownResources(t), bypassNotice(&valid, bypass), time.Now())
	if !ok || len(event.Message) > maxEventMessage || strings.Contains(event.Message, "\n") || !strings.HasSuffix(event.Message, "(own)") ||
		!strings.Contains(event.Message, "(unverified)") || event.InvolvedObject.Name != "generated-x7k2p" || event.InvolvedObject.UID != "7" {
		t.Errorf("got %v", event)
	}
	for name, forge := range map[string]func(*reviewRequest){
		"namespace": func(r *reviewRequest) { r.Namespace = "../kube-system" },
		"name":      func(r *reviewRequest) { r.Name = long },
		"uid":       func(r *reviewRequest) { r.OldObject = map[string]any{"metadata": map[string]any{"uid": long}} },
		"resource":  func(r *reviewRequest) { r.Resource.Resource = "secrets" },
		"operation": func(r *reviewRequest) { r.Operation = long },
	} {
		forged := valid
		forge(&forged)
		if event, ok := newEvent(&forged, knownResources(t), bypassNotice(&forged, bypass), time.Now()); ok {
			t.Errorf("with a forged %s: got %v", name, event)
		}
	}
}
