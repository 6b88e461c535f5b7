package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
)

const (
	peers   = `etcd-0=http://etcd-0.peers:2380,etcd-1=http://etcd-1.peers:2380,etcd-2=http://etcd-2.peers:2380`
	podName = `{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}`
	flags   = `--name=$(POD), --data-dir=/data, "--initial-advertise-peer-urls=http://$(POD).peers:2380", "--initial-cluster=` + peers +
		`", --initial-cluster-state=new`
	variables = podName + `, {name: ETCD_ON_K8S, value: "yes"}, {name: ETCD_NAME, value: $(POD)},
  {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}, {name: ETCD_INITIAL_CLUSTER, value: "` + peers + `"},
  {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(POD).peers.shop.svc:2379,http://clients.shop.svc:2379"},
  {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(POD).peers:2380"}`

	// These are the fields of etcd's container in the kinds of chart.
	plain     = `command: [etcd], args: [` + flags + `, "--listen-client-urls=http://0.0.0.0:2379"], env: [` + podName + `]`
	certified = `command: [etcd, ` + flags + `, "--listen-client-urls=https://0.0.0.0:2379", --trusted-ca-file=/secret/ca.crt], env: [` +
		podName + `]`
	// asking has the script that asks the other pods whether to join, and obeying the one that reads the state.
	asking  = `env: [` + variables + `, {name: ETCD_ROOT_PASSWORD_FILE, value: /secret/password}]`
	obeying = `env: [` + variables + `, {name: ETCD_INITIAL_CLUSTER_STATE, value: new}]`
	inShell = `command: [sh, -c, "TOKEN=hunter2; exec etcd --name $HOSTNAME --initial-advertise-peer-urls http://$HOSTNAME.peers:2380 ` +
		`--initial-cluster ` + peers + ` --initial-cluster-state new"]`
	hidden = `command: [/start.sh]`
)

var now = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) metav1.Time { return metav1.NewTime(now.Add(-d)) }

// world is a healthy cluster of three members on three nodes, whose IDs are a0 to a2.
type world struct{ *Observed }

func newWorld(t *testing.T, container string) world {
	t.Helper()
	set, container := &appsv1.StatefulSet{}, strings.ReplaceAll(container, "\n", "")
	err := yaml.UnmarshalStrict([]byte(`
metadata:
  {namespace: shop, name: etcd, resourceVersion: "7", annotations: {meta.helm.sh/release-name: db, meta.helm.sh/release-namespace: shop}}
status: {updateRevision: first}
spec:
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {app: etcd}}
  volumeClaimTemplates: [{metadata: {name: data}}]
  template:
    spec:
      subdomain: peers
      volumes: [{name: secret, secret: {secretName: of-chart}}]
      containers: [{name: etcd, image: "example.com/etcd:1",
        volumeMounts: [{name: data, mountPath: /data}, {name: secret, mountPath: /secret}], `+container+`}]`), set)
	if err != nil {
		t.Fatal(err)
	}
	set.CreationTimestamp = ago(time.Hour)
	e := &v1alpha1.ExternalEtcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	e.Status = v1alpha1.ExternalEtcdStatus{
		ClusterID: "c1", Revision: 900, MembersCheckedAt: ago(0), PodsCheckedAt: ago(0), StatefulSet: &v1alpha1.ExternalStatefulSet{
			Replicas: 3, Selector: "app=etcd", ClaimTemplates: []string{"data"}, Dependencies: []string{"services/peers"},
		},
	}
	w := world{&Observed{
		Object: e, Set: set, HasMemberList: true, PeerURLs: map[v1alpha1.HexID][]string{}, Errors: map[string]error{}, Revision: 905, Now: now,
	}}
	for _, name := range []string{"peers", "clients", "etcd"} {
		spec := &corev1.ServiceSpec{Selector: map[string]string{"app": "etcd"}, PublishNotReadyAddresses: name == "peers"}
		w.Services = append(w.Services, Service{Name: name, Spec: spec})
	}
	for i := range 3 {
		w.addMember(i)
	}
	return w
}

func (w world) addMember(i int) {
	name, id, status := fmt.Sprint("etcd-", i), v1alpha1.HexID(fmt.Sprint("a", i)), &w.Object.Status
	pod := &corev1.Pod{Spec: *w.Set.Spec.Template.Spec.DeepCopy(), ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop", Name: name, UID: types.UID(name), CreationTimestamp: ago(time.Hour),
		Labels: map[string]string{"app": "etcd", appsv1.StatefulSetRevisionLabel: "first"},
	}}
	pod.Spec.NodeName, pod.Status.Phase = fmt.Sprint("node-", i), corev1.PodRunning
	w.Pods = append(w.Pods, pod)
	w.runs(i, time.Hour, corev1.ConditionTrue)
	w.PVCs = append(w.PVCs, &claim{ObjectMeta: metav1.ObjectMeta{Name: "data-" + name, CreationTimestamp: ago(time.Hour)}})
	w.PeerURLs[id] = []string{"http://" + name + ".peers:2380"}
	status.Members = append(status.Members, member{Pod: name, PodUID: pod.UID, EtcdMember: v1alpha1.EtcdMember{
		Name: name, ID: id, Role: v1alpha1.RoleVoter, Started: true, Healthy: true, Leader: i == 0,
	}})
	status.Pods = append(status.Pods, v1alpha1.ExternalEtcdPod{
		Name: name, UID: pod.UID, Answer: v1alpha1.AnswerMember, Since: ago(time.Hour), Steady: true,
		ClusterID: "c1", MemberID: id, Revision: 900,
	})
}

func (w world) member(i int) *member {
	all := w.Object.Status.Members
	return &all[slices.IndexFunc(all, func(m member) bool { return m.Pod == w.Pods[i].Name })]
}

// runs restarts a pod's container some time ago.
func (w world) runs(i int, d time.Duration, ready corev1.ConditionStatus) {
	w.Pods[i].Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: ago(d)}}
	w.Pods[i].Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: "etcd", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(d)}}},
	}
}

func (w world) isSilent(i int, d time.Duration, err string) {
	m, answer := w.member(i), &w.Object.Status.Pods[i]
	m.Healthy, m.UnhealthySince, answer.Answer, answer.Since = false, ago(d), v1alpha1.AnswerNone, ago(d)
	w.Errors[m.Pod] = errors.New(err)
}

// restarts replaces a pod, whose member has not come up yet.
func (w world) restarts(i int, d time.Duration) {
	w.isSilent(i, d, "connection refused")
	w.runs(i, d, corev1.ConditionFalse)
	w.Pods[i].CreationTimestamp = ago(d)
}

func (w world) waits(i int, d time.Duration, reason string, restarts int32) {
	w.restarts(i, d)
	w.Pods[i].Status.ContainerStatuses[0] = corev1.ContainerStatus{
		Name: "etcd", RestartCount: restarts, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}},
	}
	if restarts == 0 {
		w.Pods[i].Status.Phase = corev1.PodPending
	}
}

func (w world) crashes(i int) { w.waits(i, time.Minute, "CrashLoopBackOff", 3) }

func (w world) isEmptied(i int) {
	w.crashes(i)
	w.PVCs[i].CreationTimestamp = ago(time.Minute)
}

func (w world) unlist(i int) {
	w.Object.Status.Members = filter(w.Object.Status.Members, func(m member) bool { return m.Pod != w.Pods[i].Name })
}

func (w world) isRemoved(ordinals ...int) {
	for _, i := range ordinals {
		w.crashes(i)
		w.unlist(i)
	}
}

func (w world) diverge(ordinals ...int) {
	for _, i := range ordinals {
		answer := &w.Object.Status.Pods[i]
		answer.Diverged, answer.ClusterID, answer.Revision = true, "c2", 4
		w.unlist(i)
	}
}

// losesMemberList makes the members that are still healthy report no leader.
func (w world) losesMemberList() {
	w.HasMemberList, w.Object.Status.MembersCheckedAt = false, metav1.Time{}
	for i, m := range w.Object.Status.Members {
		if m.Healthy {
			w.Object.Status.Members[i].Healthy, w.Object.Status.Members[i].UnhealthySince = false, ago(time.Minute)
			w.Object.Status.Pods[slices.Index(namesOf(w.Pods), m.Pod)].Answer = v1alpha1.AnswerNoLeader
		}
	}
}

// updates changes the pod template, which some pods have already.
func (w world) updates(updated ...int) {
	w.Set.Status.UpdateRevision = "second"
	for _, i := range updated {
		w.Pods[i].Labels[appsv1.StatefulSetRevisionLabel] = "second"
	}
}

func (w world) container() *corev1.Container { return &w.Set.Spec.Template.Spec.Containers[0] }

func (w world) setVariable(name, value string) {
	w.container().Env = append(w.container().Env, corev1.EnvVar{Name: name, Value: value})
}

// wasRepaired pauses the rolling update as the steps do, and marks further fields as changed by them.
func (w world) wasRepaired(fields ...string) {
	w.Set.Spec.UpdateStrategy.Type = appsv1.OnDeleteStatefulSetStrategyType
	owned := object{"f:updateStrategy": object{}}
	for _, field := range fields {
		owned["f:"+field] = object{}
	}
	w.Set.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: fieldManager, FieldsV1: metav1.NewFieldsV1(toJSON(object{"f:spec": owned}))}}
}

func (w world) isFull() {
	w.Alarms = map[v1alpha1.HexID][]string{"a0": {"NOSPACE"}}
	for i := range w.Pods {
		w.runs(i, 5*time.Minute, corev1.ConditionFalse)
	}
}

// problems returns all that is reported, with the name of each problem's method as its ID.
func (w world) problems() (all []v1alpha1.Problem) {
	w.Cluster = members.Of(&members.State{External: w.Object, StatefulSet: w.Set, Pods: w.Pods, PVCs: w.PVCs, Now: now})
	add := func(id string, p v1alpha1.Problem) {
		if p.ID = id; p.Cause != "" {
			all = append(all, p)
		}
	}
	if slices.ContainsFunc(w.Object.Status.Pods, func(p v1alpha1.ExternalEtcdPod) bool { return p.Answer == v1alpha1.AnswerNoLeader }) {
		add("QuorumSteps", v1alpha1.Problem{Cause: "There is no leader.", Steps: w.QuorumSteps()})
	}
	if slices.ContainsFunc(w.Object.Status.Pods, func(p v1alpha1.ExternalEtcdPod) bool { return p.Answer == v1alpha1.AnswerDenied }) {
		add("CredentialSteps", v1alpha1.Problem{Cause: "Access is denied.", Steps: w.CredentialSteps()})
	}
	add("Split", w.Split())
	add("Alarm", w.Alarm())
	add("PodStart", w.PodStart())
	add("Repair", w.Repair())
	add("Unreachable", w.Unreachable())
	add("Unmatched", w.Unmatched())
	add("Rollout", w.Rollout())
	add("Service", w.Service())
	add("Placement", w.Placement())
	return all
}
