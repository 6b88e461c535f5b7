//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// member reads a pod of the Etcd.
func member(t *testing.T, e realnode.Etcd, ordinal int) *corev1.Pod {
	t.Helper()
	p := &corev1.Pod{}
	must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: e.Namespace, Name: fmt.Sprintf("%s-%d", e.Name, ordinal)}, p))
	return p
}

// A pod that somebody deletes comes back with its data, and writes go on meanwhile.
func TestAPodIsDeleted(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	old := member(t, e, 0)
	kubectl(t, "delete", "pod", old.Name)
	goesOn(t, w, 50)
	must(t, e.WaitSettled(within(t, limit), 3))
	if member(t, e, 0).UID == old.UID {
		t.Error("the pod was not deleted")
	}
}

// etcd killed in its container, as by the kernel when memory is short, starts again in the same pod.
func TestAProcessIsKilled(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	old := member(t, e, 1)
	before := etcdContainer(t, old)
	must(t, shared.KillProcess(t.Context(), old.Spec.NodeName, before.ContainerID))
	must(t, cluster.Until(within(t, limit), "etcd to run again", func(context.Context) error {
		now := etcdContainer(t, member(t, e, 1))
		if now.ContainerID == before.ContainerID || !now.Ready {
			return fmt.Errorf("%w: %v", errNotYet, now.State)
		}
		return nil
	}))
	if member(t, e, 1).UID != old.UID {
		t.Error("the pod is another one")
	}
	goesOn(t, w, 50)
	must(t, e.WaitSettled(within(t, limit), 3))
}

func etcdContainer(t *testing.T, p *corev1.Pod) corev1.ContainerStatus {
	t.Helper()
	for _, s := range p.Status.ContainerStatuses {
		if s.Name == "etcd" {
			return s
		}
	}
	t.Fatalf("%s has no container etcd: %v", p.Name, p.Status.ContainerStatuses)
	return corev1.ContainerStatus{}
}

// A node is drained for maintenance: its member moves, and a quorum stays all the time.
func TestANodeIsDrained(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	node := member(t, e, 2).Spec.NodeName
	wantEvictableByAutoscaler(t, member(t, e, 2))
	t.Cleanup(func() { kubectlLater(t, "uncordon", node) })
	kubectl(t, append([]string{"drain", node, "--timeout=4m"}, drainFlagsOfManual(t)...)...)
	goesOn(t, w, 50)
	must(t, e.WaitSettled(within(t, limit), 3))
	if now := member(t, e, 2).Spec.NodeName; now == node {
		t.Errorf("the member is still on %s", node)
	}
}

// drainFlagsOfManual returns the flags in the manual's first example of a drain.
func drainFlagsOfManual(t *testing.T) []string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(shared.Root(), "docs", "gate", "protection.md"))
	must(t, err)
	example := regexp.MustCompile("(?m)(?:^|^\\$ |`)kubectl drain [^\\s`]+([^`\n]*)").FindSubmatch(page)
	if example == nil {
		t.Fatal("the manual has no example of a drain")
	}
	return strings.Fields(string(example[1]))
}

// The cluster autoscaler removes a node only if an annotation lists each emptyDir volume of its pods.
func wantEvictableByAutoscaler(t *testing.T, pod *corev1.Pod) {
	t.Helper()
	listed := strings.Split(pod.Annotations["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"], ",")
	for _, v := range pod.Spec.Volumes {
		if v.EmptyDir != nil && !slices.Contains(listed, v.Name) {
			t.Errorf("volume %s of %s is not among those that are safe to evict: %q", v.Name, pod.Name, listed)
		}
	}
}

// The node of the client's member loses its power, and closes no connection. Writes go on, and when
// the power is back the cluster heals by itself.
func TestANodeLosesPower(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	powerOn := cutPower(t, nodeOfMember(t, e, w.Member()))
	goesOn(t, w, 50)
	must(t, cluster.Until(within(t, limit), "the member to be told ill", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err != nil {
			return err
		}
		if !meta.IsStatusConditionTrue(got.Status.Conditions, v1alpha1.ConditionQuorate) {
			t.Errorf("two of three members are a quorum: %s", realnode.Describe(got))
		}
		if meta.IsStatusConditionTrue(got.Status.Conditions, v1alpha1.ConditionReady) {
			return errNotYet
		}
		return nil
	}))
	powerOn()
	must(t, e.WaitSettled(within(t, limit), 3))
	goesOn(t, w, 50)
}

func nodeOfMember(t *testing.T, e realnode.Etcd, id uint64) string {
	t.Helper()
	got, err := e.Get(t.Context())
	must(t, err)
	for _, m := range got.Status.Members {
		if m.ID == etcd.FormatID(id) {
			pod := &corev1.Pod{}
			must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: e.Namespace, Name: m.Name}, pod))
			return pod.Spec.NodeName
		}
	}
	t.Fatalf("no member has the ID %x: %+v", id, got.Status.Members)
	return ""
}

// cutPower turns nodes off until powerOn is called or the test ends, so that a failure does not spread to later tests.
func cutPower(t *testing.T, nodes ...string) (powerOn func()) {
	t.Helper()
	var off []string
	powerOn = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		var errs []error
		for _, node := range off {
			errs = append(errs, shared.PowerOn(node))
		}
		for _, node := range off {
			errs = append(errs, shared.WaitReady(ctx, node))
		}
		errs = append(errs, shared.WaitAfterPowerCut(ctx))
		if err := errors.Join(errs...); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(powerOn)
	for _, node := range nodes {
		must(t, shared.Kill(t.Context(), node))
		off = append(off, node)
	}
	return powerOn
}

// A node dies that has no member, but one of DNS's two replicas: half of all names go unanswered
// until Kubernetes gives the node up. etcd is well, and nobody may say otherwise.
func TestHalfOfDNSIsLost(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	node := dnsWithoutMember(t, e)
	cutPower(t, node)
	must(t, cluster.Until(within(t, limit), node+" to be given up", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err != nil {
			return err
		}
		if !meta.IsStatusConditionTrue(got.Status.Conditions, v1alpha1.ConditionQuorate) {
			t.Fatalf("a healthy etcd looks lost: %s", realnode.Describe(got))
		}
		ready := 0
		for _, p := range members(t, e) {
			if podReady(&p) {
				ready++
			}
		}
		if ready < 2 {
			t.Fatalf("the Service of a healthy etcd leads to %d members", ready)
		}
		n := &corev1.Node{}
		if err := shared.Client.Get(ctx, client.ObjectKey{Name: node}, n); err != nil {
			return err
		}
		for _, c := range n.Status.Conditions {
			if c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue {
				return errNotYet
			}
		}
		return nil
	}))
	goesOn(t, w, 50)
}

func podReady(p *corev1.Pod) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// dnsWithoutMember answers a node with a replica of DNS and no member of the Etcd. Where there is
// none, a replica is moved.
func dnsWithoutMember(t *testing.T, e realnode.Etcd) string {
	t.Helper()
	taken := map[string]bool{}
	for _, p := range members(t, e) {
		taken[p.Spec.NodeName] = true
	}
	var busy []string
	for node := range taken {
		busy = append(busy, node)
	}
	dns := client.MatchingLabels{"k8s-app": "kube-dns"}
	free := func() string {
		for _, p := range pods(t, "kube-system", dns) {
			if !taken[p.Spec.NodeName] && podReady(&p) {
				return p.Spec.NodeName
			}
		}
		return ""
	}
	if node := free(); node != "" {
		return node
	}
	kubectl(t, append([]string{"cordon"}, busy...)...)
	kubectl(t, "-n", "kube-system", "delete", "pod", pods(t, "kube-system", dns)[0].Name)
	must(t, cluster.Until(within(t, limit), "DNS on another node than "+strings.Join(busy, ", "), func(context.Context) error {
		if free() == "" {
			return errNotYet
		}
		return nil
	}))
	kubectl(t, append([]string{"uncordon"}, busy...)...)
	return free()
}
