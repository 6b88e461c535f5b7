package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/storecheck"
)

const waiveStoreCheck = "kubectl annotate -n plant etcd/main quorate.dev/skip-restart-check=true"

var errNoRoomForCheckPod = apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "main-store", errors.New("exceeded quota: exact"))

// checkPodFate refuses the check pod, or changes how the controller reads it.
type checkPodFate struct {
	client.Client
	refusal error
	change  func(*corev1.Pod)
}

func (f *checkPodFate) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if o.GetName() == "main-store" && f.refusal != nil {
		return f.refusal
	}
	return f.Client.Create(ctx, o, options...)
}

func (f *checkPodFate) Get(ctx context.Context, key client.ObjectKey, into client.Object, options ...client.GetOption) error {
	err := f.Client.Get(ctx, key, into, options...)
	if pod, ok := into.(*corev1.Pod); ok && err == nil && key.Name == "main-store" && f.change != nil {
		f.change(pod)
	}
	return err
}

func keepCheckPodPending(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodPending} }

func evictCheckPod(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodFailed} }

// storeAnswer replaces what the agents report about the store, while it applies. Without a body, they are silent.
type storeAnswer struct {
	*life
	applies func() bool
	body    string
}

func (a storeAnswer) RoundTrip(request *http.Request) (*http.Response, error) {
	switch {
	case request.URL.Path != "/store", a.applies != nil && !a.applies():
		return a.life.RoundTrip(request)
	case a.body == "":
		return nil, errNoAgent
	}
	name, _, _ := strings.Cut(request.URL.Host, ".")
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(fmt.Sprintf(a.body, name)))}, nil
}

// beforeStoreCheck returns an Etcd of three members with a restore that cannot be staged.
func beforeStoreCheck(t *testing.T, fate *checkPodFate) (*life, *v1alpha1.EtcdOperation) {
	l := settledLife(t, 3)
	l.claim(1).Spec.AccessModes[0] = corev1.ReadWriteOncePod
	fate.Client = l.r.Client
	l.r.Client, l.r.Live = fate, fate
	return l, l.restore(l.withBackup().add(1, nil))
}

// wantStoreCheckFailed also checks that no member has stopped, and that the agents no longer have the link.
func (l *life) wantStoreCheckFailed(op *v1alpha1.EtcdOperation, messages ...string) {
	l.t.Helper()
	check := l.unchanged(0, 1, 2)
	l.passFor(3 * time.Minute)
	check()
	for _, message := range messages {
		l.wantPhase(op, v1alpha1.PhasePaused, message)
	}
	if one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap()).Data[agent.StoreLinkFile] != "" {
		l.fatal("the ConfigMap still has the link")
	}
}

func TestStoreCheckFallsBackToTheAgent(t *testing.T) {
	for cause, fate := range map[string]checkPodFate{
		"exceeded quota":    {refusal: errNoRoomForCheckPod},
		"a policy":          {refusal: apierrors.NewBadRequest("a policy")},
		"a webhook is down": {refusal: apierrors.NewInternalError(errors.New("a webhook is down"))},
		"has not started":   {change: keepCheckPodPending},
		"was evicted":       {change: evictCheckPod},
		"is not controlled": {change: func(p *corev1.Pod) { p.OwnerReferences = nil }},
		"cannot be scheduled": {change: func(p *corev1.Pod) {
			p.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse}}}
		}},
	} {
		t.Run(cause, func(t *testing.T) {
			l, op := beforeStoreCheck(t, &fate)
			l.helperFailure = "the request timed out"
			l.wantStoreCheckFailed(op, cause, "cannot read the snapshot: the request timed out", waiveStoreCheck)
			l.helperFailure = ""
			op = l.restore(op.Spec.Restore.Snapshot)
			l.reconcileRestore(2 * restoreTakes)
			l.wantPhase(op, v1alpha1.PhaseCompleted, "")
		})
	}
}

func TestStoreCheckWithoutEvidenceNeedsAWaiver(t *testing.T) {
	for cause, harm := range map[string]func(*life){
		"is too old": func(l *life) {
			for i := range 3 {
				l.diskOf(i).hasOldAgent = true
			}
		},
		"does not respond":              func(l *life) { l.r.agents = storeAnswer{life: l} },
		"has not updated its ConfigMap": func(l *life) { l.r.agents = storeAnswer{life: l, body: `{"name":%q,"link":"earlier","opened":true}`} },
	} {
		t.Run(cause, func(t *testing.T) {
			l, op := beforeStoreCheck(t, &checkPodFate{refusal: errNoRoomForCheckPod})
			harm(l)
			l.wantStoreCheckFailed(op, cause, waiveStoreCheck)
			l.etcd().Annotations = map[string]string{v1alpha1.AnnotationSkipRestartCheck: "true"}
			l.wantRestored(l.restore(op.Spec.Restore.Snapshot), restoredCluster, "")
		})
	}
}

// The kubelet takes up to 90 seconds to update a ConfigMap volume, whatever the progress deadline is.
func TestStoreCheckWaitsForTheKubelet(t *testing.T) {
	l, op := beforeStoreCheck(t, &checkPodFate{refusal: errNoRoomForCheckPod})
	l.etcd().Spec.ProgressDeadlineSeconds = new(int32(60))
	delivery := l.clock.Now().Add(90 * time.Second)
	l.r.agents = storeAnswer{life: l, body: `{"name":%q}`, applies: func() bool { return l.clock.Now().Before(delivery) }}
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePending, "The agent of main-0 is checking it instead.")
	l.wantRestored(op, restoredCluster, "")
}

func TestStoreCheckIgnoresASidecar(t *testing.T) {
	l, op := beforeStoreCheck(t, &checkPodFate{change: func(p *corev1.Pod) { p.Status.Phase = corev1.PodRunning }})
	l.r.agents = storeAnswer{life: l}
	l.wantRestored(op, restoredCluster, "")
}

func TestStoreCheckLetsNothingOverruleAFailedPod(t *testing.T) {
	fate := &checkPodFate{}
	l, op := beforeStoreCheck(t, fate)
	l.etcd().Annotations = map[string]string{v1alpha1.AnnotationSkipRestartCheck: "true"}
	l.helperFailure = "unreachable"
	l.passFor(time.Minute)
	l.helperFailure, fate.change = "", evictCheckPod
	l.wantStoreCheckFailed(op, "main-store cannot read the snapshot: it has failed (exit code 1): unreachable")
}

func TestStoreCheckReplacesAPodWhoseLinkHasExpired(t *testing.T) {
	l, op := beforeStoreCheck(t, &checkPodFate{})
	l.r.agents = storeAnswer{life: l}
	l.pass()
	pod := one[*corev1.Pod](l.apiStore, "main-store")
	job := jobOf(t, pod)
	job.Snapshot.Expires = time.Now().Add(-time.Second)
	content, err := json.Marshal(job)
	noError(t, err)
	pod.Spec.Containers[0].Env[0].Value = string(content)
	keepCheckPodPending(pod)
	l.pass()
	if pod.DeletionTimestamp == nil {
		l.fatal("the pod was not deleted")
	}
	l.wantRestored(op, restoredCluster, "")
}

func TestStoreCheckWaitsForTheQuotaOfStagingPods(t *testing.T) {
	l, op := whileStaging(t)
	fate := &checkPodFate{Client: l.r.Client, refusal: errNoRoomForCheckPod}
	l.r.Client = fate
	l.stagingPod(0).Status.Phase = corev1.PodFailed
	l.pass()
	fate.refusal, l.helperFailure = nil, "unreachable"
	l.wantStoreCheckFailed(op, "main-store cannot read the snapshot")
}

func TestStoreCheckStaysPassedForOneOperation(t *testing.T) {
	l := settledLife(t, 1)
	f := l.r.newFeatures(l.etcd())
	checker := storecheck.Checker{State: f.state, Out: f.out, Live: l.r.Live, Apply: f.workload.Apply, Act: f.workload.Act, Memory: &storecheck.Memory{}}
	request := storecheck.Request{Operation: "first", Founder: "main-0", Identity: "store", Link: func(context.Context) (store.Link, error) { return store.Link{URL: "link"}, nil }}
	want := func(verdict storecheck.Verdict) {
		t.Helper()
		if got, err := checker.Check(t.Context(), request); err != nil || got.Verdict != verdict {
			t.Fatalf("%+v, %v, want verdict %d", got, err, verdict)
		}
	}
	want(storecheck.Waiting)
	l.clock.SetTime(l.clock.Now().Add(time.Hour)) // The restore has waited for something else.
	want(storecheck.Waiting)
	l.kubernetes()
	want(storecheck.Passed)
	l.mustDelete(one[*corev1.Pod](l.apiStore, "main-store"))
	l.kubernetes()
	want(storecheck.Passed)
	l.wantNoHelperPods()
	request.Operation = "second"
	want(storecheck.Waiting)
}

func TestStoreCheckPassesTheProxyOn(t *testing.T) {
	l := settledLife(t, 1)
	f := l.r.newFeatures(l.etcd())
	checker := storecheck.Checker{State: f.state, Out: f.out, Live: l.r.Live, Apply: f.workload.Apply, Memory: &storecheck.Memory{}}
	const proxy = "http://proxy.example.com:3128"
	sign := func(context.Context) (store.Link, error) { return store.Link{URL: "link", Proxy: proxy}, nil }
	if _, err := checker.Check(t.Context(), storecheck.Request{Operation: "first", Founder: "main-0", Identity: "store", Link: sign}); err != nil {
		t.Fatal(err)
	}
	if link := render.LinkOf(one[*corev1.Pod](l.apiStore, "main-store")); link.Proxy != proxy ||
		!strings.Contains(checker.Apply.StoreLink, proxy) {
		t.Errorf("the pod has the link %+v, and the agents have %s", link, checker.Apply.StoreLink)
	}
}

func TestStoreCheckPodIsSmall(t *testing.T) {
	large := &v1alpha1.ComputeResources{Memory: new(resource.MustParse("8Gi"))}
	e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Pod: &v1alpha1.PodSettings{Resources: &v1alpha1.PodResources{Requests: large, Limits: large}, Spread: v1alpha1.SpreadZone}}}
	spec := render.StoreCheckPod(render.Params{Names: render.Names{Etcd: e}}, store.Link{}, "store").Spec
	if r := spec.Containers[0].Resources; r.Requests.Memory().String() != "32Mi" || r.Limits.Memory().String() != "256Mi" {
		t.Errorf("the resources are %v", r)
	}
	if spec.Affinity.PodAntiAffinity != nil || spec.TopologySpreadConstraints != nil || *spec.TerminationGracePeriodSeconds != 1 {
		t.Errorf("the pod is %v", spec)
	}
}
