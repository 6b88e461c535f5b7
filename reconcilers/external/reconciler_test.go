package external

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
)

const statefulSet = `
metadata: {namespace: shop, name: etcd}
spec:
  replicas: 3
  serviceName: peers
  selector: {matchLabels: {app: etcd}}
  template:
    metadata: {labels: {app: etcd}}
    spec:
      serviceAccountName: etcd
      imagePullSecrets: [{name: registry}]
      containers:
      - name: etcd
        volumeMounts: [{name: disk}]
        envFrom: [{configMapRef: {name: settings}}, {secretRef: {name: extra, optional: true}}]
        env: [{name: A, value: b}, {name: PASSWORD, valueFrom: {secretKeyRef: {name: root}}}]
      volumes:
      - {name: certificates, secret: {secretName: tls}}
      - {name: more, projected: {sources: [{secret: {name: root}}, {configMap: {name: scripts}}]}}
  volumeClaimTemplates: [{metadata: {name: disk}}]
`

// world is a chart's etcd of three members, whose IDs are 1 to 3.
type world struct {
	*Reconciler
	t     *testing.T
	clock *clocktesting.FakeClock
	// listed is etcd's member list, and failures has the errors of the pods that give none.
	listed   []etcd.Listed
	failures map[string]error
	// strays has the answers of pods that have formed another cluster.
	strays map[string]etcd.ProbeResult
	// revision is that of the other pods.
	revision int64
}

var key = types.NamespacedName{Namespace: "shop", Name: "milvus"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newWorld(t *testing.T) *world {
	scheme, set := runtime.NewScheme(), &appsv1.StatefulSet{}
	must(t, errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme), yaml.UnmarshalStrict([]byte(statefulSet), set)))
	configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "gate"}}
	for _, name := range []string{"objects", "warnings"} {
		configuration.Webhooks = append(configuration.Webhooks, admissionregistrationv1.ValidatingWebhook{Name: name + ".external.quorate.dev"})
	}
	objects := []client.Object{set, configuration, &corev1.Service{ObjectMeta: named("peers")}, &v1alpha1.ExternalEtcd{
		ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name, UID: "uid"},
		Spec:       v1alpha1.ExternalEtcdSpec{StatefulSetRef: v1alpha1.LocalRef{Name: "etcd"}},
	}}
	w := &world{t: t, clock: clocktesting.NewFakeClock(time.Unix(2e9, 0)), failures: map[string]error{}, strays: map[string]etcd.ProbeResult{}}
	for i := range 3 {
		name := fmt.Sprint("etcd-", i)
		w.listed = append(w.listed, etcd.Listed{ID: uint64(i + 1), Name: "member", PeerURLs: []string{"http://" + name + ".peers:2380"}})
		objects = append(objects,
			&corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID("uid-" + name), Labels: map[string]string{"app": "etcd"}},
				Spec:       corev1.PodSpec{Subdomain: "peers"},
				Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIP: fmt.Sprint("192.0.2.", i), Conditions: []corev1.PodCondition{
					{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(w.clock.Now().Add(-time.Hour))},
				}},
			},
			&corev1.PersistentVolumeClaim{
				ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "disk-" + name, UID: types.UID("disk-" + name)},
				Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: name},
			},
			&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	api := fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(&v1alpha1.ExternalEtcd{}).
		WithObjectTracker(clienttesting.NewObjectTracker(scheme, clientgoscheme.Codecs.UniversalDecoder())).Build()
	metrics, err := NewMetrics(prometheus.NewRegistry())
	must(t, err)
	w.Reconciler = &Reconciler{
		Client: api, Live: api, Events: events.NewFakeRecorder(100), Clock: w.clock, Log: logr.Discard(), Metrics: metrics,
		probe: w.probe, hasLeader: w.hasLeader, view: w.view,
	}
	w.router, err = newRouter(w.Reconciler, "gate", "controller")
	must(t, err)
	return w
}

func (w *world) probe(_ context.Context, o etcd.Options) (etcd.ProbeResult, error) {
	pod, _, _ := strings.Cut(strings.TrimPrefix(o.Endpoints[0], "http://"), ".")
	if stray, ok := w.strays[pod]; ok || w.failures[pod] != nil {
		return stray, w.failures[pod]
	}
	return etcd.ProbeResult{ClusterID: 0xc1, MemberID: uint64(pod[len(pod)-1]-'0') + 1, Members: w.listed, Revision: w.revision}, nil
}

// hasLeader takes a timeout for the lack of a quorum.
func (w *world) hasLeader(ctx context.Context, o etcd.Options) (bool, etcd.ProbeResult, error) {
	_, err := w.probe(ctx, o)
	return !errors.Is(err, context.DeadlineExceeded), etcd.ProbeResult{}, nil
}

func (w *world) view(_ context.Context, o etcd.Options) (*etcd.View, error) {
	v := &etcd.View{ClusterID: o.ClusterID}
	for _, listed := range w.listed {
		m := guard.Member{ID: listed.ID, Name: listed.Name, Started: true}
		m.Healthy = len(o.Locate(m, listed.ClientURLs)) > 0
		v.Members = append(v.Members, m)
	}
	return v, nil
}

// check reconciles after some time, lets the router run, and returns the result.
func (w *world) check(after time.Duration) *v1alpha1.ExternalEtcd {
	w.t.Helper()
	w.clock.Step(after)
	for range 2 {
		_, err := w.Reconcile(w.t.Context(), reconcile.Request{NamespacedName: key})
		must(w.t, err)
		w.router.sync(w.t.Context())
	}
	e := &v1alpha1.ExternalEtcd{}
	must(w.t, w.Live.Get(w.t.Context(), key, e))
	return e
}

// want compares the reasons of Quorate, Protected and Ready, and each member's ID, pod and health.
func (w *world) want(e *v1alpha1.ExternalEtcd, conditions, members string) {
	w.t.Helper()
	var got, listed []string
	for _, kind := range []string{v1alpha1.ConditionQuorate, v1alpha1.ConditionProtected, v1alpha1.ConditionReady} {
		c := meta.FindStatusCondition(e.Status.Conditions, kind)
		got = append(got, string(c.Status)+"/"+c.Reason)
	}
	for _, m := range e.Status.Members {
		listed = append(listed, fmt.Sprintf("%s:%s:%t", m.ID, m.Pod, m.Healthy))
		if hasUID := m.PodUID == types.UID("uid-"+m.Pod); hasUID != (m.Healthy && m.Pod != "") {
			w.t.Errorf("member %s has the pod UID %q", m.ID, m.PodUID)
		}
	}
	if strings.Join(got, " ") != conditions || strings.Join(listed, " ") != members {
		w.t.Fatalf("got %v and %v, want %s and %s; the problems are %+v", got, listed, conditions, members, e.Status.Problems)
	}
}

const (
	allWell    = "True/Quorate True/Protected True/AsAsked"
	degraded   = "True/Quorate True/Protected False/MemberUnhealthy"
	blind      = "Unknown/MembersUnknown True/PodsCounted False/MembersUnknown"
	noQuorum   = "False/NoQuorum True/Protected False/NoQuorum"
	allHealthy = "1:etcd-0:true 2:etcd-1:true 3:etcd-2:true"
	allSilent  = "1:etcd-0:false 2:etcd-1:false 3:etcd-2:false"
)

var (
	errRefused = fmt.Errorf("%w: connection refused", etcd.ErrUnreached)
	errSilent  = fmt.Errorf("%w: no response", etcd.ErrUnreached)
)

func TestHealthyChart(t *testing.T) {
	w := newWorld(t)
	e := w.check(0)
	w.want(e, allWell, allHealthy)
	want := "configmaps/scripts configmaps/settings secrets/registry secrets/root secrets/tls serviceaccounts/etcd services/peers"
	if set := e.Status.StatefulSet; strings.Join(set.Dependencies, " ") != want || set.Ephemeral || set.Selector != "app=etcd" {
		t.Errorf("got %+v", set)
	}
	if !slices.Equal(e.Status.Members[1].PVCs, []string{"disk-etcd-1"}) || e.Status.Endpoints[1] != "http://etcd-1.peers.shop.svc:2379" ||
		len(e.Status.Problems) > 0 {
		t.Errorf("got %+v", e.Status)
	}
	if later := w.check(usual); later.ResourceVersion != e.ResourceVersion {
		t.Error("an unchanged status was written before its renewal was due")
	}
	if later := w.check(usual); !later.Status.MembersCheckedAt.Time.Equal(w.clock.Now()) {
		t.Error("the status was not renewed")
	}
}

func TestProtectedOnlyOnceTheWebhooksListTheObjects(t *testing.T) {
	w := newWorld(t)
	_, err := w.Reconcile(t.Context(), reconcile.Request{NamespacedName: key})
	e := &v1alpha1.ExternalEtcd{}
	must(t, errors.Join(err, w.Live.Get(t.Context(), key, e)))
	w.want(e, "True/Quorate False/NotRouted False/NotRouted", allHealthy)
	e = w.check(0)
	must(t, w.Client.Delete(t.Context(), e))
	w.router.sync(t.Context())
	configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{}
	must(t, w.Live.Get(t.Context(), client.ObjectKey{Name: "gate"}, configuration))
	if rules := configuration.Webhooks[0].Rules; len(rules) > 0 {
		t.Errorf("the webhook still has the rules %v", rules)
	}
}

func TestMemberThatIsDownIsMatchedByItsPeerURL(t *testing.T) {
	w := newWorld(t)
	w.failures["etcd-2"] = errRefused
	w.listed = append([]etcd.Listed{{ID: 4, Name: "zombie", PeerURLs: []string{"http://etcd-2.peers.old.svc:2380"}}}, w.listed...)
	e := w.check(0)
	w.want(e, degraded, "1:etcd-0:true 2:etcd-1:true 3:etcd-2:false 4::false")
	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionMembersUnmatched); c == nil || !strings.Contains(c.Message, "zombie") {
		t.Errorf("got the condition %v", c)
	}
	if got := testutil.ToFloat64(w.Metrics.margin); got != -1 {
		t.Errorf("the margin is %v", got)
	}
}

func TestPodThatHasFormedAnotherClusterIsNoHealthyMember(t *testing.T) {
	w := newWorld(t)
	w.strays["etcd-0"] = etcd.ProbeResult{ClusterID: 0xc2, MemberID: 1, Members: []etcd.Listed{{ID: 1}}}
	w.want(w.check(0), degraded, "1:etcd-0:false 2:etcd-1:true 3:etcd-2:true")

	w.failures = map[string]error{"etcd-1": errRefused, "etcd-2": errRefused}
	w.check(time.Second)
	w.want(w.check(unknownAfter), blind, allSilent)
}

// One member without a leader may only be cut off from the two others, whose pods are ready.
func TestOnlyAMajorityWithoutALeaderProvesTheLossOfTheQuorum(t *testing.T) {
	w := newWorld(t)
	w.failures = map[string]error{"etcd-0": context.DeadlineExceeded, "etcd-1": errSilent, "etcd-2": errSilent}
	w.check(0)
	w.want(w.check(steadyAfter), blind, "")
	w.failures["etcd-1"] = context.DeadlineExceeded
	w.want(w.check(time.Second), blind, "")
	w.want(w.check(steadyAfter), noQuorum, "")
}

func (w *world) scaleTo(replicas int) {
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas))
	must(w.t, w.Client.Patch(w.t.Context(), &appsv1.StatefulSet{ObjectMeta: named("etcd")}, patch))
	for i := replicas; i < 3; i++ {
		must(w.t, w.Client.Delete(w.t.Context(), &corev1.Pod{ObjectMeta: named(fmt.Sprint("etcd-", i))}))
	}
}

func TestVoterThatAScaleDownHasLeftIsReported(t *testing.T) {
	w := newWorld(t)
	w.check(0)
	w.scaleTo(2)
	c := meta.FindStatusCondition(w.check(0).Status.Conditions, v1alpha1.ConditionMembersUnmatched)
	if c == nil || !strings.Contains(c.Message, "(ID 3)") || !strings.Contains(c.Message, "etcdctl member remove") {
		t.Errorf("got the condition %v", c)
	}
}

func TestStatusIsRenewedOnceAHealthyMembersPodIsUnready(t *testing.T) {
	w, pod := newWorld(t), &corev1.Pod{}
	w.check(0)
	must(t, w.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "etcd-1"}, pod))
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: "False", LastTransitionTime: metav1.NewTime(w.clock.Now())}}
	must(t, w.Client.Status().Update(t.Context(), pod))
	if e := w.check(time.Second); !e.Status.MembersCheckedAt.Time.Equal(w.clock.Now()) {
		t.Errorf("the members were last checked at %s", e.Status.MembersCheckedAt)
	}
}

func TestSilenceMakesTheGateCountPodsOnlyOnceItLasts(t *testing.T) {
	for failure, want := range map[error]string{
		errRefused: blind, errSilent: blind, rpctypes.ErrAuthFailed: "Unknown/CredentialsUnusable True/PodsCounted False/CredentialsUnusable",
	} {
		w := newWorld(t)
		w.check(0)
		w.failures = map[string]error{"etcd-0": failure, "etcd-1": failure, "etcd-2": errSilent}
		w.check(time.Second)
		e := w.check(unknownAfter - time.Second)
		if w.want(e, degraded, allSilent); e.Status.MembersCheckedAt.IsZero() {
			t.Error("the members are unknown at once")
		}
		e = w.check(time.Second)
		if w.want(e, want, allSilent); !e.Status.MembersCheckedAt.IsZero() {
			t.Error("the members are still known")
		}
		clear(w.failures)
		w.want(w.check(time.Second), allWell, allHealthy)
	}
}

func TestMissingStatefulSetKeepsItsPodsProtected(t *testing.T) {
	w := newWorld(t)
	w.check(0)
	must(t, w.Client.Delete(t.Context(), &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "etcd"}}))
	w.want(w.check(0), "True/Quorate True/Protected False/StatefulSetUnusable", allHealthy)

	w = newWorld(t)
	must(t, w.Client.Delete(t.Context(), &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "etcd"}}))
	w.want(w.check(0), "Unknown/StatefulSetUnusable False/StatefulSetUnusable False/StatefulSetUnusable", "")
}

func TestDeletedVolumeIsReportedBeforeItsReservationEnds(t *testing.T) {
	w := newWorld(t)
	w.check(0)
	must(t, w.Client.Delete(t.Context(), &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "etcd-1"}}))
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "disk-etcd-2"}}
	must(t, w.Client.Patch(t.Context(), pvc, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":["example.com/in-use"]}}`))))
	must(t, w.Client.Delete(t.Context(), pvc))
	e := w.check(renewEvery)
	w.want(e, degraded, allHealthy)
	if m := e.Status.Members; m[0].VolumeDeleted || !m[1].VolumeDeleted || !m[2].VolumeDeleted {
		t.Errorf("got the members %+v", e.Status.Members)
	}
}

func TestStatefulSetsThatCannotBeProtected(t *testing.T) {
	for want, change := range map[string]func(*appsv1.StatefulSet){
		"belongs to an Etcd":    func(s *appsv1.StatefulSet) { s.Labels = map[string]string{"app.kubernetes.io/managed-by": "quorate"} },
		"more than 20 replicas": func(s *appsv1.StatefulSet) { *s.Spec.Replicas = 21 },
		"name is invalid":       func(s *appsv1.StatefulSet) { s.Spec.VolumeClaimTemplates[0].Name = "', 'kube-system/data" },
	} {
		set := &appsv1.StatefulSet{}
		must(t, yaml.UnmarshalStrict([]byte(statefulSet), set))
		if change(set); !strings.Contains(problemOfStatefulSet(key, set).Cause, want) {
			t.Errorf("got %q, want %q", problemOfStatefulSet(key, set).Cause, want)
		}
	}
}
