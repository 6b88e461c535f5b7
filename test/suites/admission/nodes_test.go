package admission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

const (
	maintenance  = " example.com/maintenance:NoExecute"
	outOfService = " node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"
	nodeNeeded   = "refused by node-needed"
)

// rack has ready Nodes without kubelets, for Etcds whose status is the test's own.
type rack struct {
	t     *testing.T
	admin client.Client
	// prefix makes the Nodes' names unique. In a line of kubectl, @ stands for it.
	prefix string
}

func newRack(t *testing.T, names ...string) *rack {
	r := &rack{t: t, admin: as(t, world.Admin), prefix: strings.ToLower(strings.NewReplacer("/", "-", "_", "-").Replace(t.Name())) + "-"}
	var nodes []string
	for _, name := range names {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: r.prefix + name}}
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: node.Name}}
		must(t, r.admin.Create(t.Context(), node))
		must(t, r.admin.Create(t.Context(), lease))
		nodes = append(nodes, node.Name)
	}
	stop := cluster.RenewNodeLeases(context.WithoutCancel(t.Context()), shared.Client(), nodes...)
	t.Cleanup(func() { must(t, stop()) })
	return r
}

// addEtcd creates a healthy Etcd main in a new namespace, with a member on each of the Nodes. It returns the namespace.
func (r *rack) addEtcd(nodes ...string) string {
	t, ns := r.t, namespace(r.t)
	labels := map[string]string{
		"app.kubernetes.io/name": "etcd", "app.kubernetes.io/managed-by": "quorate", "app.kubernetes.io/instance": "main",
	}
	meta := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: ns, Name: name, Labels: labels}
	}
	must(t, client.IgnoreAlreadyExists(r.admin.Create(t.Context(), &corev1.ServiceAccount{ObjectMeta: meta("default")})))
	state := script.State{ClusterID: "c1", Conditions: []metav1.Condition{
		{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonAsAsked, LastTransitionTime: metav1.Now()},
	}}
	for i, node := range nodes {
		name := fmt.Sprint("main-", i)
		state.Members = append(state.Members,
			v1alpha1.EtcdMember{Name: name, ID: v1alpha1.HexID(fmt.Sprint("a", i)), Role: v1alpha1.RoleVoter, Started: true, Healthy: true})
		pvc := &corev1.PersistentVolumeClaim{ObjectMeta: meta("data-" + name), Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}
		must(t, r.admin.Create(t.Context(), pvc))
		pod := &corev1.Pod{ObjectMeta: meta(name), Spec: corev1.PodSpec{
			NodeName: r.prefix + node, Containers: []corev1.Container{{Name: "etcd", Image: "etcd"}},
			Tolerations: []corev1.Toleration{
				{Key: "example.com/tolerated", Operator: corev1.TolerationOpExists},
				{Key: "example.com/for-an-hour", Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(3600))},
			},
		}}
		must(t, r.admin.Create(t.Context(), pod))
		must(t, r.admin.Status().Patch(t.Context(), pod, merge(`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`)))
	}
	e := given(t, etcd(ns, "main", int32(len(nodes))), state)
	pdb := &policyv1.PodDisruptionBudget{ObjectMeta: meta(e.Name), Spec: policyv1.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt(len(nodes)/2 + 1)), Selector: &metav1.LabelSelector{MatchLabels: labels},
	}}
	must(t, r.admin.Create(t.Context(), pdb))
	until(t, "the PDB to count the pods", func(ctx context.Context) error {
		err := r.admin.Get(ctx, key(pdb), pdb)
		if err == nil && int(pdb.Status.CurrentHealthy) != len(nodes) {
			err = fmt.Errorf("it has counted %d", pdb.Status.CurrentHealthy)
		}
		return err
	})
	return ns
}

// do runs a line of kubectl that must succeed.
func (r *rack) do(line string) {
	r.t.Helper()
	kubectl(r.t, world.Admin, "default", "", strings.Fields(strings.ReplaceAll(line, "@", r.prefix))...)
}

func (r *rack) outcome(line string) string {
	return dryRun(r.t, "default", strings.ReplaceAll(line, "@", r.prefix))
}

func (r *rack) evict(ns, pod string, isDryRun bool) disrupt.Answer {
	return disrupt.Send(r.t.Context(), shared.Client(), disrupt.Request{Action: disrupt.Evict, Namespace: ns, Member: pod, DryRun: isDryRun})
}

func TestRequestsForNodes(t *testing.T) {
	const asMasters = " --as-group=system:masters --as="
	r := newRack(t, "a", "b", "c", "empty", "one", "two-a", "two-b")
	ns := r.addEtcd("a", "b", "c")
	r.addEtcd("one")
	r.addEtcd("two-a", "two-b")
	wantOutcomes(t, r.outcome, map[string]string{"taint node @b" + maintenance: "admitted", "delete node @b": "admitted"})

	r.do("delete --wait=false pod main-0 -n " + ns)
	always := map[string]string{
		"taint node @a" + maintenance:     "admitted",
		"delete node @a":                  "admitted",
		"taint node @empty" + maintenance: "admitted",
		"delete node @empty":              "admitted",

		"taint node @b example.com/tolerated:NoExecute":           "admitted",
		"taint node @b karpenter.sh/disrupted:NoSchedule":         "admitted",
		"taint node @b ToBeDeletedByClusterAutoscaler:NoSchedule": "admitted",
		"label node @b example.com/pool=old":                      "admitted",
		"cordon @b":                                               "admitted",

		"taint node @b node.kubernetes.io/unreachable:NoExecute" + asMasters + "system:serviceaccount:kube-system:node-controller": "admitted",

		"delete node @b" + asMasters + "system:serviceaccount:kube-system:node-controller": "admitted",
	}
	byWebhook := map[string]string{
		"taint node @b" + maintenance:                     nodeNeeded,
		"taint node @b" + outOfService:                    nodeNeeded, // The Node is Ready.
		"taint node @b example.com/for-an-hour:NoExecute": nodeNeeded,
		"delete node @b":                                  nodeNeeded,

		"taint node @one" + maintenance:   "warned by node-stops-small-etcd",
		"delete node @one":                "warned by node-stops-small-etcd",
		"taint node @two-a" + maintenance: "warned by node-stops-small-etcd",
		"delete node @two-b":              "warned by node-stops-small-etcd",
	}
	wantOutcomes(t, r.outcome, always)
	wantOutcomes(t, r.outcome, byWebhook)

	// Karpenter drains a deleted Node, so the PDB has the last word. It does not drain for a taint.
	r.do(`patch node @c -p {"metadata":{"finalizers":["karpenter.sh/termination"]}}`)
	wantOutcomes(t, r.outcome, map[string]string{"delete node @c": "admitted", "taint node @c" + maintenance: nodeNeeded})
	r.do(`patch node @c --type=merge -p {"metadata":{"finalizers":["example.com/other"]}}`)
	wantOutcomes(t, r.outcome, map[string]string{"delete node @c": nodeNeeded})

	r.do("annotate node @c " + v1alpha1.AnnotationSkipProtection + "=true")
	wantOutcomes(t, r.outcome, map[string]string{"delete node @c": "admitted", "taint node @c" + maintenance: "admitted"})

	stopManagers(t)
	for line := range byWebhook {
		byWebhook[line] = "admitted"
	}
	wantOutcomes(t, r.outcome, always)
	wantOutcomes(t, r.outcome, byWebhook)
}

// The pods of a deleted Node stay ready for a minute, and a taint may be tolerated for a while, so only the gate knows that they will stop.
func TestNodesShareTheBudget(t *testing.T) {
	for name, first := range map[string]string{
		"deletion": "delete node @both",
		"taint":    "taint node @both example.com/for-an-hour:NoExecute",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, "both", "left-a", "left-b", "right-a", "right-b")
			etcds := map[string]string{"left": r.addEtcd("both", "left-a", "left-b"), "right": r.addEtcd("both", "right-a", "right-b")}
			r.do(first)
			for side, ns := range etcds {
				wantOutcomes(t, r.outcome, map[string]string{
					"taint node @" + side + "-a" + maintenance: nodeNeeded,
					"delete node @" + side + "-a":              nodeNeeded,
					"delete pod main-1 -n " + ns:               "refused by member-needed",
					"delete pod main-0 -n " + ns:               "admitted",
				})
				if answer := r.evict(ns, "main-1", true); !answer.IsRefused() {
					t.Errorf("the %s Etcd has no member to spare, but got: %s", side, answer)
				}
			}
		})
	}
	// Either Etcd may be the first that the webhook looks at.
	for name, order := range map[string][2]int{"first": {0, 1}, "second": {1, 0}} {
		t.Run("eviction in the "+name, func(t *testing.T) {
			r := newRack(t, "both", "a", "b", "c", "d")
			etcds := []string{r.addEtcd("both", "a", "b"), r.addEtcd("both", "c", "d")}
			slices.Sort(etcds)
			disrupted, idle := etcds[order[0]], etcds[order[1]]
			must(t, r.evict(disrupted, "main-1", false).Err)
			result := tryKubectl(t, world.Admin, "default", "", "delete", "node", r.prefix+"both")
			if !strings.Contains(result.Stderr, "(node-needed)") || !strings.Contains(result.Stderr, disrupted) {
				t.Fatalf("the deletion must be refused for the Etcd in %s: %s%s", disrupted, result.Stdout, result.Stderr)
			}
			// The refused request holds nothing in the other Etcd.
			must(t, r.evict(idle, "main-1", false).Err)
		})
	}
}
