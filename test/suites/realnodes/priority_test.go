//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// The class and etcd's memory request of a pod with both defaults, and with one of them.
const (
	bothDefaults = "quorate-etcd 256Mi"
	onlyPriority = "quorate-etcd 0"
	onlyRequests = " 256Mi"
)

// newTiedEtcd creates an Etcd in a new namespace that has these objects, and ties its volumes to their nodes.
func newTiedEtcd(t *testing.T, namespace string, replicas int, objects string) realnode.Etcd {
	t.Helper()
	installed(t)
	newNamespace(t, namespace, nil)
	if objects != "" {
		kubectlInput(t, objects, "-n", namespace, "apply", "-f", "-")
	}
	kubectlInput(t, manifest(t, "main", replicas), "-n", namespace, "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: namespace, Name: "main"}
	must(t, e.WaitSettled(within(t, limit), replicas))
	for _, pod := range members(t, e) {
		volume, err := e.Volume(t.Context(), pod.Name)
		must(t, err)
		must(t, shared.TieVolume(t.Context(), volume, pod.Spec.NodeName))
	}
	return e
}

// awaitDefaults waits until all members are ready with these defaults.
func awaitDefaults(t *testing.T, e realnode.Etcd, replicas int, want string) {
	t.Helper()
	must(t, cluster.Until(within(t, limit), "pods with "+want, func(context.Context) error {
		var got []string
		for _, pod := range members(t, e) {
			got = append(got, fmt.Sprint(pod.Spec.PriorityClassName, " ", pod.Spec.Containers[0].Resources.Requests.Memory()))
		}
		if !slices.Equal(got, slices.Repeat([]string{want}, replicas)) {
			return fmt.Errorf("%w: they have %q", errNotYet, got)
		}
		return nil
	}))
	must(t, e.WaitSettled(within(t, limit), replicas))
}

func wantOmitted(t *testing.T, e realnode.Etcd, condition, words string) {
	t.Helper()
	got, err := e.Get(t.Context())
	must(t, err)
	if c := meta.FindStatusCondition(got.Status.Conditions, condition); c == nil || !strings.Contains(c.Message, words) {
		t.Errorf("%s is %+v, want it to say %q", condition, c, words)
	}
}

// freeMemory returns the bytes that no pod requests on the node of a member.
func freeMemory(t *testing.T, member corev1.Pod) int64 {
	t.Helper()
	node, onNode := &corev1.Node{}, &corev1.PodList{}
	must(t, shared.Client.Get(t.Context(), client.ObjectKey{Name: member.Spec.NodeName}, node))
	must(t, shared.Client.List(t.Context(), onNode, client.MatchingFields{"spec.nodeName": node.Name, "status.phase": "Running"}))
	free := node.Status.Allocatable.Memory().Value()
	for i := range onNode.Items {
		free -= requestedMemory(&onNode.Items[i])
	}
	return free
}

func requestedMemory(pod *corev1.Pod) (bytes int64) {
	for _, c := range pod.Spec.Containers {
		bytes += c.Resources.Requests.Memory().Value()
	}
	return bytes
}

// filler takes its name, its node, its class, its image and its memory request.
const filler = `apiVersion: apps/v1
kind: DaemonSet
metadata: {name: %[1]s}
spec:
  selector: {matchLabels: {filler: %[1]s}}
  template:
    metadata: {labels: {filler: %[1]s}}
    spec:
      nodeSelector: {kubernetes.io/hostname: %[2]s}
      priorityClassName: %[3]q
      terminationGracePeriodSeconds: 1
      containers: [{name: filler, image: %[4]s, resources: {requests: {memory: %[5]s}}}]`

// fill runs a DaemonSet with a memory request on the node of a member. Each node has another amount left.
func fill(t *testing.T, member corev1.Pod, class string, bytes int64) {
	t.Helper()
	name := "filler-" + member.Name
	kubectlInput(t, fmt.Sprintf(filler, name, member.Spec.NodeName, class, "registry.k8s.io/pause:3.10.1", resource.NewQuantity(bytes,
		resource.BinarySI)),
		"-n", member.Namespace, "apply", "-f", "-")
	t.Cleanup(func() { kubectlLater(t, "-n", member.Namespace, "delete", "daemonset", name, "--cascade=foreground") })
}

// awaitFiller waits until the scheduler has decided on the filler of a member's node, and reports whether the filler got the node.
func awaitFiller(t *testing.T, member corev1.Pod) (hasNode bool) {
	t.Helper()
	must(t, cluster.Until(within(t, limit), "the scheduler's decision", func(context.Context) error {
		for _, pod := range pods(t, member.Namespace, client.MatchingLabels{"filler": "filler-" + member.Name}) {
			hasNode = pod.Spec.NodeName != "" || pod.Status.NominatedNodeName != ""
			if hasNode || slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodScheduled }) {
				return nil
			}
		}
		return errNotYet
	}))
	return hasNode
}

func TestOrdinaryWorkloadDisplacesNoMember(t *testing.T) {
	e := newTiedEtcd(t, "displaced", 3, "")
	w, before := written(t, e), starts(t, e.Namespace)
	kubectl(t, "create", "priorityclass", "ordinary", "--value=1000")
	t.Cleanup(func() { kubectlLater(t, "delete", "priorityclass", "ordinary") })
	pods := members(t, e)
	for _, pod := range pods {
		fill(t, pod, "ordinary", freeMemory(t, pod)+requestedMemory(&pod)) // It fits only in the member's place.
	}
	for _, pod := range pods {
		if awaitFiller(t, pod) {
			t.Errorf("the scheduler has given the node of %s to the DaemonSet", pod.Name)
		}
	}
	goesOn(t, w, 100)
	if now := starts(t, e.Namespace); !maps.Equal(now, before) {
		t.Errorf("members were restarted: %v became %v", before, now)
	}
}

const (
	memoryQuota = `{apiVersion: v1, kind: ResourceQuota, metadata: {name: memory}, spec: {hard: {requests.memory: 1Gi}}}`
	classQuota  = `{apiVersion: v1, kind: ResourceQuota, metadata: {name: no-priority},
  spec: {hard: {pods: 0}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: Exists}]}}}`
	limitRange = `{apiVersion: v1, kind: LimitRange, metadata: {name: defaults},
  spec: {limits: [{type: Container, defaultRequest: {memory: 300Mi}}]}}`
)

func TestDefaultsAreOmitted(t *testing.T) {
	t.Run("not under a quota that demands requests", func(t *testing.T) {
		awaitDefaults(t, newTiedEtcd(t, "memory-quota", 3, memoryQuota), 3, bothDefaults)
	})
	t.Run("LimitRange", func(t *testing.T) {
		e := newTiedEtcd(t, "limit-range", 1, limitRange)
		awaitDefaults(t, e, 1, "quorate-etcd 300Mi")
		wantOmitted(t, e, v1alpha1.ConditionRequestsOmitted, "from a LimitRange")
	})
	t.Run("later quota of the class", func(t *testing.T) {
		e := newTiedEtcd(t, "class-quota", 3, "")
		awaitDefaults(t, e, 3, bothDefaults)
		w := written(t, e)
		kubectlInput(t, classQuota, "-n", e.Namespace, "apply", "-f", "-")
		admitted(t, e, "wait --for=jsonpath={.status.used.pods}=3 resourcequota/no-priority")
		admitted(t, e, "delete pod main-1")
		awaitDefaults(t, e, 3, onlyRequests)
		wantOmitted(t, e, v1alpha1.ConditionPriorityOmitted, "ResourceQuota no-priority would be exceeded")
		goesOn(t, w, 50)
	})
	t.Run("node that has filled up", func(t *testing.T) {
		e := newTiedEtcd(t, "full-node", 3, "")
		awaitDefaults(t, e, 3, bothDefaults)
		w, pod := written(t, e), members(t, e)[1]
		// The cordon lets the filler, which tolerates it, get the node before the member's next pod.
		kubectl(t, "cordon", pod.Spec.NodeName)
		t.Cleanup(func() { kubectlLater(t, "uncordon", pod.Spec.NodeName) })
		room := freeMemory(t, pod) + requestedMemory(&pod)
		admitted(t, e, "delete pod "+pod.Name)
		fill(t, pod, "", room-100<<20)
		if !awaitFiller(t, pod) {
			t.Fatal("the filler does not fit")
		}
		kubectl(t, "uncordon", pod.Spec.NodeName)
		awaitDefaults(t, e, 3, onlyPriority)
		wantOmitted(t, e, v1alpha1.ConditionRequestsOmitted, "node "+pod.Spec.NodeName+" has insufficient memory")
		goesOn(t, w, 50)
	})
}

func TestPriorityClassOutlastsAnUninstallation(t *testing.T) {
	e := newTiedEtcd(t, "uninstalled", 1, "")
	awaitDefaults(t, e, 1, bothDefaults)
	_, err := shared.Kubectl(within(t, limit), "", "delete", "-k", manifests(), "--ignore-not-found")
	must(t, err)
	old := members(t, e)[0]
	admitted(t, e, "delete pod "+old.Name)
	must(t, cluster.Until(within(t, limit), "a new pod without Quorate", func(ctx context.Context) error {
		serving, err := e.ServingPods(ctx)
		if uid := serving[old.Name]; uid == "" || uid == old.UID {
			return errors.Join(errNotYet, err)
		}
		return nil
	}))

	install(t)
	kubectl(t, "annotate", "priorityclass", "quorate-etcd", "quorate.dev/allow-delete=true")
	kubectl(t, "delete", "priorityclass", "quorate-etcd")
	defer install(t)
	admitted(t, e, "annotate pod "+old.Name+" quorate.dev/skip-protection=true")
	admitted(t, e, "delete pod "+old.Name)
	awaitDefaults(t, e, 1, onlyRequests)
	wantOmitted(t, e, v1alpha1.ConditionPriorityOmitted, "no PriorityClass with name quorate-etcd was found")
}
