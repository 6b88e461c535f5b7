package etcd

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// withEvents answers every list of events with the same ones.
type withEvents struct {
	client.Reader
	events []eventsv1.Event
}

func (w withEvents) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if events, ok := list.(*eventsv1.EventList); ok {
		events.Items = w.events
		return nil
	}
	return w.Reader.List(ctx, list, options...)
}

// withReport gives all agents the same status report.
type withReport struct {
	http.RoundTripper
	fields map[string]any
}

func (w withReport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Path != "/status" {
		return w.RoundTripper.RoundTrip(request)
	}
	answer := map[string]any{"name": strings.Split(request.URL.Host, ".")[0]}
	maps.Copy(answer, w.fields)
	recorder := httptest.NewRecorder()
	err := json.NewEncoder(recorder).Encode(answer)
	return recorder.Result(), err
}

func (l *life) reportFromAgents(fields map[string]any) {
	l.r.agents = withReport{l, fields}
	for _, pod := range l.memberPods() {
		pod.Status.PodIP = "192.0.2.1"
	}
}

// crashLoop lets etcd in all pods exit again and again, before it has served.
func (l *life) crashLoop(exit corev1.ContainerStateTerminated) {
	exit.FinishedAt = metav1.NewTime(l.clock.Now())
	for _, pod := range l.memberPods() {
		pod.Status.Conditions = nil
		pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")}
		pod.Status.ContainerStatuses[0] = corev1.ContainerStatus{
			Name: "etcd", RestartCount: 4, LastTerminationState: corev1.ContainerState{Terminated: &exit},
			State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
		}
	}
	l.failCalls(errSilent)
}

func (l *life) allMessages() string {
	text := edits.Says(l.etcd().Status)
	for _, c := range l.etcd().Status.Conditions {
		text += "\n" + c.Type + " " + c.Reason + ": " + c.Message
	}
	return text
}

func TestStatusReadsTheReasons(t *testing.T) {
	const warning = `{"level":"warn","msg":"ignored file in WAL directory","path":"0.tmp"}`
	advice := []string{"recover", "restore", "replace the member"}
	pending := func(l *life, reason, note string) {
		pod := l.pod(1)
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
		earlier := eventsv1.Event{Reason: reason, Note: "of an earlier pod", Regarding: corev1.ObjectReference{UID: "other"}, EventTime: metav1.NewMicroTime(l.clock.Now())}
		l.r.Live = withEvents{l.apiStore, []eventsv1.Event{earlier, {
			Reason: reason, Note: note, Regarding: corev1.ObjectReference{UID: pod.UID}, DeprecatedLastTimestamp: metav1.NewTime(l.clock.Now().Add(-time.Second)),
		}}}
	}
	for _, c := range []struct {
		name         string
		harm         func(*life)
		want, unwant []string
	}{
		{"out of memory", func(l *life) {
			l.crashLoop(corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled", Message: `{"level":"error","msg":"an old WAL error"}` + "\n" + warning})
		}, []string{"main-0, main-1, main-2: container etcd ran out of memory (OOMKilled). " +
			"(1) Raise spec.pod.resources.limits.memory, which is 512Mi " +
			`(kubectl patch -n plant etcd/main --type=merge -p '{"spec":{"pod":{"resources":{"limits":{"memory":"1536Mi"}}}}}').`, "snapshot-count in spec.etcd.options, which is 10000.",
		}, append(advice, "WAL")},
		{"killed", func(l *life) {
			l.crashLoop(corev1.ContainerStateTerminated{ExitCode: 137, Reason: "Error", Message: warning})
		}, []string{"keeps crashing (exit code 137). (1) The container was killed.", "which is 512Mi"}, append(advice, "WAL")},
		{"an error that is not about the data", func(l *life) {
			l.crashLoop(corev1.ContainerStateTerminated{ExitCode: 1, Message: `{"level":"fatal","msg":"discovery failed","error":"tls: private key does not match public key"}`})
		}, []string{"discovery failed: tls: private key does not match public key. Check the logs of container etcd."}, advice},
		{"no error in the log", func(l *life) {
			l.crashLoop(corev1.ContainerStateTerminated{ExitCode: 1, Message: warning})
		}, []string{"keeps crashing (exit code 1). (1) Check the logs"}, []string{"WAL"}},
		{"the end of a stack trace", func(l *life) {
			l.crashLoop(corev1.ContainerStateTerminated{ExitCode: 2, Message: "main.main()\n\tgo.etcd.io/bbolt/db.go:1251 +0x1e5\n"})
		}, []string{"keeps crashing (exit code 2). (1) Check the logs", "If a majority of the members have lost their data"}, []string{"db.go"}},
		{"evicted", func(l *life) {
			l.pod(1).Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: "The node was low on resource: memory. "}
		}, []string{"main-1 is unhealthy: pod was evicted by its kubelet: The node was low on resource: memory. Free that resource"}, advice},
		{"preempted", func(l *life) {
			pod := l.pod(1)
			pod.DeletionTimestamp = new(metav1.NewTime(l.clock.Now()))
			pod.Status.Conditions = []corev1.PodCondition{{
				Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: corev1.PodReasonPreemptionByScheduler, Message: "to make room", LastTransitionTime: *pod.DeletionTimestamp,
			}}
		}, []string{"main-1 is unhealthy: pod was preempted: to make room.", "MemberDisrupted Preempted: main-1 at ",
			"which is quorate-etcd, to a class with a priority above 0"}, advice},
		{"not attached", func(l *life) { pending(l, "FailedAttachVolume", "Multi-Attach error") },
			[]string{"main-1 is unhealthy: a volume cannot be attached: Multi-Attach error. Check the storage driver"}, advice},
		{"no sandbox", func(l *life) { pending(l, "FailedCreatePodSandBox", "no IP addresses available") },
			[]string{"the pod's sandbox cannot be created: no IP addresses available. Check the network plugin"}, advice},
		{"the agent waits", func(l *life) {
			l.pod(1).Status = corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{{Name: "prepare", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}}
			l.reportFromAgents(map[string]any{"waiting": "another learner must be promoted first"})
		}, []string{"main-1 is unhealthy: the agent is waiting: another learner must be promoted first."}, advice},
		{"a failed correction of the voters", func(l *life) {
			l.pod(1).Status.InitContainerStatuses[0].State.Terminated.Message = "WarnCorrectionFailed: the database and the log disagree\n"
		}, []string{"VotersAtRisk CorrectionFailed: The agent of main-1 could not protect it", "the database and the log disagree",
			": kubectl delete -n plant pod/main-1"}, advice},
		{"wrong voters in a ready pod that never restarted", func(l *life) { l.reportFromAgents(map[string]any{"wrongVoters": true}) },
			[]string{"VotersAtRisk WrongVoters", ": kubectl delete -n plant pod/main-0"}, advice},
		{"an image without a version", func(l *life) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused, s.Etcd.Image = true, "registry.example.com/etcd:stable" })
		}, []string{"VotersAtRisk VersionUnknown", "(registry.example.com/etcd:stable)", `-p '{"spec":{"etcd":{"version":"3.6.16"}}}'`}, advice},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			c.harm(l)
			l.reconcileOnly(3)
			text := l.allMessages()
			for _, words := range c.want {
				if !strings.Contains(text, words) {
					t.Errorf("the status lacks %q:\n%s", words, text)
				}
			}
			for _, words := range c.unwant {
				if strings.Contains(text, words) {
					t.Errorf("the status has %q:\n%s", words, text)
				}
			}
			checkProblems(t, l.etcd(), "kubectl ")
			version := l.etcd().ResourceVersion
			if l.reconcileOnly(12); l.etcd().ResourceVersion != version {
				t.Errorf("the status was written again:\n%s", l.allMessages())
			}
		})
	}
}

func TestASingleKillStaysInTheStatusForADay(t *testing.T) {
	l := healthyLifeWithTLS(t)
	killed := &l.pod(1).Status.ContainerStatuses[0].LastTerminationState
	killed.Terminated = &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled", FinishedAt: metav1.NewTime(l.clock.Now())}
	l.reconcileOnly(3)
	killed.Terminated = nil
	l.clock.SetTime(l.clock.Now().Add(23 * time.Hour))
	l.reconcileOnly(1)
	l.wantReady()
	if text := l.allMessages(); !strings.Contains(text, "MemberDisrupted OutOfMemory: main-1 at ") || l.events("MemberDisrupted: ") != 1 {
		t.Errorf("want the condition and one event, got %d events and:\n%s", l.events("MemberDisrupted: "), text)
	}
	checkProblems(t, l.etcd(), "kubectl ", "1. The container has no memory limit")
	l.clock.SetTime(l.clock.Now().Add(time.Hour))
	if l.reconcileOnly(1); strings.Contains(l.allMessages(), "MemberDisrupted") || l.etcd().Status.Problems != nil {
		t.Error("the condition or its problem is still there after a day")
	}
}

// Members that serve no reads still vote, so the quorum is not reported as lost because of them.
func TestMembersThatServeNoReadsAreUnhealthy(t *testing.T) {
	for _, c := range []struct {
		unready []string
		healthy int
	}{{[]string{"main-1"}, 2}, {[]string{"main-1", "main-2"}, 2}, {[]string{"main-0", "main-1", "main-2"}, 3}} {
		l := healthyLifeWithTLS(t)
		l.setUnready(c.unready...)
		l.reportFromAgents(map[string]any{"unready": "read through main: context deadline exceeded", "wrongVoters": true})
		l.reconcileOnly(25)
		status, healthy := l.etcd().Status, 0
		for _, m := range status.Members {
			if m.Healthy {
				healthy++
			}
		}
		if healthy != c.healthy || l.isReady() || !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionQuorate) {
			t.Errorf("with %v unready, %d members are healthy, want %d and a quorum:\n%s", c.unready, healthy, c.healthy, l.allMessages())
		}
	}
}

func TestWrongVotersAdviseNoRestartThatCostsTheQuorum(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.diskOf(2).frozenPod = l.pod(2).UID
	l.reportFromAgents(map[string]any{"wrongVoters": true})
	l.reconcileOnly(65)
	l.wantStatus("Do not restart the pod yet", "repair main-2 first")
}

// withoutReports lets the agents answer everything but a request for their status.
type withoutReports struct{ http.RoundTripper }

func (w withoutReports) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Path == "/status" {
		return nil, errSilent
	}
	return w.RoundTripper.RoundTrip(request)
}

func TestUpgradeWaitsWhileVotersAreAtRisk(t *testing.T) {
	for name, c := range map[string]struct {
		harm func(*life)
		want string
	}{
		"wrong voters":     {func(l *life) { l.reportFromAgents(map[string]any{"wrongVoters": true}) }, "main-0 has the wrong voters"},
		"unchecked voters": {func(l *life) { l.reportFromAgents(map[string]any{"votersUnchecked": "denied"}) }, "cannot be checked: denied"},
		"no report":        {func(l *life) { l.r.agents = withoutReports{l} }, "the voters of main-0 cannot be checked"},
	} {
		t.Run(name, func(t *testing.T) {
			l := healthyLifeWithTLS(t)
			check := l.unchanged(0, 1, 2)
			l.reportFromAgents(nil)
			c.harm(l)
			l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.7.3" })
			l.passFor(2 * time.Minute)
			l.wantStatus("Waiting to roll out etcd 3.7.3", c.want)
			check()

			l.reportFromAgents(nil)
			l.drop(l.pod(0))
			l.passFor(5 * time.Minute)
			if l.wantReady(); l.etcd().Status.Version != "3.7.3" {
				t.Errorf("after the remedy, the members run %s", l.etcd().Status.Version)
			}
		})
	}
}

// A correction can fail at every start. If the voters are right all the same, the upgrade is what ends the risk.
func TestFailedCorrectionDoesNotHoldAnUpgrade(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.reportFromAgents(nil)
	l.pod(0).Status.InitContainerStatuses[0].State.Terminated.Message = "WarnCorrectionFailed: the database and the log disagree\n"
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.7.3" })
	l.passFor(5 * time.Minute)
	if l.wantReady(); l.etcd().Status.Version != "3.7.3" {
		t.Errorf("the members run %s", l.etcd().Status.Version)
	}
}

func TestFailedCheckOfTheVotersDoesNotPass(t *testing.T) {
	l := healthyLifeWithTLS(t)
	check, unchecked := l.unchanged(0, 1, 2), map[string]any{"votersUnchecked": "permission denied"}
	for i, c := range []struct {
		report map[string]any
		want   string
	}{
		{unchecked, "Unknown VotersUnchecked"},
		{map[string]any{"wrongVoters": true}, "True WrongVoters"},
		{unchecked, "True WrongVoters"},
		{nil, ""},
	} {
		l.reportFromAgents(c.report)
		l.passFor(2 * time.Minute)
		got := ""
		if found := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionVotersAtRisk); found != nil {
			got = string(found.Status) + " " + found.Reason
		}
		if got != c.want {
			t.Errorf("after report %d, VotersAtRisk is %q, want %q", i, got, c.want)
		}
		l.wantReady()
	}
	check()
}

func TestKillDoesNotRollBackOptions(t *testing.T) {
	for _, c := range []struct {
		exit       corev1.ContainerStateTerminated
		isRejected bool
	}{
		{corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled"}, false},
		{corev1.ContainerStateTerminated{ExitCode: 137, Reason: "Error"}, false},
		{corev1.ContainerStateTerminated{ExitCode: 1, Message: "invalid value"}, true},
	} {
		l := healthyLifeWithTLS(t)
		l.edit(func(s *v1alpha1.EtcdSpec) {
			noError(t, json.Unmarshal([]byte(`{"snapshot-count":"1000"}`), &s.Etcd.Options))
		})
		metav1.SetMetaDataAnnotation(&l.pod(2).ObjectMeta, render.SpecOptionsAnnotation, l.now().Options().Hash())
		l.crashLoop(c.exit)
		l.reconcileOnly(1)
		if got := l.etcd().Status.Options; (got.Rejected != "") != c.isRejected || len(got.Verified) > 0 {
			t.Errorf("exit code %d (%s): got %+v, want a rollback: %t", c.exit.ExitCode, c.exit.Reason, got, c.isRejected)
		}
	}
}

func TestKillRollsBackOptionsThatNeedMoreMemory(t *testing.T) {
	for _, c := range []struct {
		verified, wanted render.Options
		isRejected       bool
	}{
		{nil, render.Options{"snapshot-count": "50000"}, true},
		{nil, render.Options{"snapshot-count": "1000", "backend-batch-limit": "20000"}, true},
		{nil, render.Options{"backend-batch-interval": "1s"}, true},
		{render.Options{"snapshot-count": "1000"}, render.Options{"log-level": "warn"}, true},
		{render.Options{"snapshot-count": "100000"}, render.Options{"snapshot-count": "50000"}, false},
		{nil, render.Options{"snapshot-count": "10000", "log-level": "warn"}, false},
	} {
		l := healthyLifeWithTLS(t)
		options, err := json.Marshal(c.wanted)
		noError(t, err)
		l.edit(func(s *v1alpha1.EtcdSpec) { noError(t, json.Unmarshal(options, &s.Etcd.Options)) })
		l.etcd().Status.Options.Verified = c.verified
		metav1.SetMetaDataAnnotation(&l.pod(2).ObjectMeta, render.SpecOptionsAnnotation, c.wanted.Hash())
		l.crashLoop(corev1.ContainerStateTerminated{ExitCode: 137, Reason: "OOMKilled"})
		l.reconcileOnly(1)
		if got := l.etcd().Status.Options; (got.Rejected != "") != c.isRejected {
			t.Errorf("from %v to %v: got %+v, want a rollback: %t", c.verified, c.wanted, got, c.isRejected)
		}
	}
}
