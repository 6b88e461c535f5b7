//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// together runs subtests at once, because they mostly wait.
func together(t *testing.T, subtests map[string]func(*testing.T)) {
	installed(t)
	var all sync.WaitGroup
	defer all.Wait()
	for name, subtest := range subtests {
		all.Go(func() { t.Run(name, subtest) })
	}
}

// await returns the ExternalEtcd once its status is as wanted.
func (c *chart) await(what string, isWanted func(v1alpha1.ExternalEtcdStatus) bool) (e *v1alpha1.ExternalEtcd) {
	c.t.Helper()
	must(c.t, cluster.UntilStable(within(c.t, 2*time.Minute), what, func(ctx context.Context) (err error) {
		if e, err = c.external(ctx); err == nil && !isWanted(e.Status) {
			err = fmt.Errorf("%w: %+v", errNotYet, e.Status.Conditions)
		}
		return err
	}))
	return e
}

func (c *chart) awaitAdmitted(line string) {
	c.t.Helper()
	must(c.t, cluster.UntilStable(within(c.t, 2*time.Minute), "kubectl "+line+" to be admitted", func(context.Context) error {
		if result := try(c.t, c.Etcd, line); result.Code != 0 {
			return fmt.Errorf("%w: %s", cluster.ErrRefused, result.Stderr)
		}
		return nil
	}))
}

// awaitSuccessor waits until another pod has the name of this one, and returns it once it is as wanted.
func (c *chart) awaitSuccessor(old *corev1.Pod, isWanted func(*corev1.Pod) bool) *corev1.Pod {
	c.t.Helper()
	pod := &corev1.Pod{}
	must(c.t, cluster.UntilStable(within(c.t, 2*time.Minute), "a new pod "+old.Name, func(ctx context.Context) error {
		err := shared.Client.Get(ctx, client.ObjectKeyFromObject(old), pod)
		if err == nil && (pod.UID == old.UID || !isWanted(pod)) {
			err = fmt.Errorf("%w: %+v", errNotYet, pod.Status.ContainerStatuses)
		}
		return err
	}))
	return pod
}

// filterScript runs iptables in the network of the pod whose address is $0.
const filterScript = `for net in /run/netns/*; do
	if nsenter --net="$net" ip -o address | grep -qF " $0/"; then exec nsenter --net="$net" iptables "$@"; fi
done
exit 1`

// filterManagers does to the managers' packets for some pods' client port what a NetworkPolicy does. The target is DROP or REJECT.
func (c *chart) filterManagers(target string, ordinals ...int) (undo func()) {
	change := func(verb string) {
		for _, manager := range pods(c.t, "quorate-system", client.MatchingLabels{"app.kubernetes.io/component": "manager"}) {
			for _, ordinal := range ordinals {
				pod := member(c.t, c.Etcd, ordinal)
				_, err := shared.Exec(within(c.t, time.Minute), pod.Spec.NodeName, "/bin/sh", "-c", filterScript, pod.Status.PodIP,
					verb, "INPUT", "-s", manager.Status.PodIP, "-p", "tcp", "--dport", "2379", "-j", target)
				must(c.t, err)
			}
		}
	}
	change("-I")
	return func() { change("-D") }
}

// wantPodsCounted waits until the manager has no member list, and checks that it claims neither a quorum nor its loss.
func (c *chart) wantPodsCounted() {
	c.t.Helper()
	e := c.await("no member list", func(s v1alpha1.ExternalEtcdStatus) bool { return s.MembersCheckedAt.IsZero() })
	conditions := e.Status.Conditions
	if meta.FindStatusCondition(conditions, v1alpha1.ConditionProtected).Reason != v1alpha1.ReasonPodsCounted ||
		!meta.IsStatusConditionPresentAndEqual(conditions, v1alpha1.ConditionQuorate, "Unknown") ||
		meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionReady) {
		c.t.Errorf("the status must say that only the pods are counted: %+v", conditions)
	}
	refused(c.t, c.Etcd, "scale statefulset main --replicas=0 --dry-run=server", "scale-down-keeps-quorum")
	refused(c.t, c.Etcd, "delete pvc data-main-0 --dry-run=server", "member-needed")
}

// What the manager cannot see is not down.
func TestChartMembersThatTheManagerCannotSee(t *testing.T) {
	together(t, map[string]func(*testing.T){
		"network policy": filteredChart, "new password": lockedChart,
		"client TLS": chartTurnsOnTLS, "temporary etcd": chartWithTemporaryEtcd,
	})
}

func filteredChart(t *testing.T) {
	c := installChart(t, "filtered", "plain").protect()
	w := written(t, c.Etcd)

	undo := c.filterManagers("DROP", 1, 2)
	c.await("two members that are not healthy", func(s v1alpha1.ExternalEtcdStatus) bool {
		return len(slices.DeleteFunc(s.Members, func(m v1alpha1.ExternalEtcdMember) bool { return m.Healthy })) == 2
	})
	for _, pod := range []string{"main-0", "main-1", "main-2"} {
		refused(t, c.Etcd, "delete pod "+pod+" --dry-run=server", "member-needed")
	}
	undo()
	c.settle()

	undo = c.filterManagers("REJECT", 0, 1, 2)
	c.wantPodsCounted()
	undo()
	c.settle()
	wantNoOutage(t, w)
}

func lockedChart(t *testing.T) {
	c := installChart(t, "locked", "plain").protect()
	c.Password = enableByHand(t, c.Etcd)
	w := written(t, c.Etcd)
	c.wantPodsCounted()

	c.awaitAdmitted("delete pod main-0 --dry-run=server")
	result := try(t, c.Etcd, "delete pod --all --wait=false")
	if strings.Count(result.Stdout, "deleted") != 1 || strings.Count(result.Stderr, "(member-needed)") != 2 {
		t.Errorf("one pod can be spared, but got: %+v", result)
	}
	admitted(t, c.Etcd, "create secret generic login --from-literal=password="+c.Password,
		`patch externaletcd main --type=merge -p {"spec":{"credentialsRef":{"name":"login"}}}`)
	c.settle()
	wantNoOutage(t, w)
}

// The partition holds the rolling update, so that the pods have different schemes for as long as the test needs.
func chartTurnsOnTLS(t *testing.T) {
	c := installChart(t, "tls", "plain").protect()
	last, pods := member(t, c.Etcd, 2), watchChart(c, 0)
	partition := `patch statefulset main -p {"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`
	admitted(t, c.Etcd, fmt.Sprintf(partition, 2))
	c.issueCertificates()
	c.helm("upgrade")
	c.awaitSuccessor(last, podReady)
	for _, pod := range []string{"main-0", "main-1"} {
		refused(t, c.Etcd, "delete pod "+pod+" --dry-run=server", "member-needed")
	}

	admitted(t, c.Etcd, `patch externaletcd main --type=merge -p {"spec":{"credentialsRef":{"name":"main-client-certs"}}}`,
		`patch externaletcd main --type=merge -p {"spec":{"caRef":{"name":"main-certs"}}}`)
	c.await("three healthy members with two schemes", func(s v1alpha1.ExternalEtcdStatus) bool {
		return len(s.Members) == 3 && !slices.ContainsFunc(s.Members, func(m v1alpha1.ExternalEtcdMember) bool { return !m.Healthy })
	})
	admitted(t, c.Etcd, fmt.Sprintf(partition, 0))
	c.settle()
	if overlaps := pods.overlaps(); len(overlaps) > 0 {
		t.Errorf("overlapping disruptions: %q", overlaps)
	}
}

// The temporary etcd runs for longer than the pause between two checks, so that the manager sees it.
func chartWithTemporaryEtcd(t *testing.T) {
	const trial, delay = 11, 10
	c := installChart(t, "temporary", "minimal", fmt.Sprintf("probe=etcdctl,trialSeconds=%d,startDelay=%d", trial, delay)).protect()
	first := member(t, c.Etcd, 0)
	admitted(t, c.Etcd, "delete pod main-0")
	pod := c.awaitSuccessor(first, func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning })
	lasting := pod.Status.ContainerStatuses[0].State.Running.StartedAt.Add((trial + delay) * time.Second)
	c.awaitAdmitted("delete pod main-1 --dry-run=server")
	if early := time.Until(lasting); early > 0 {
		t.Errorf("the next deletion was admitted %s before the member of main-0 started for good", early)
	}
	c.settle()
}
