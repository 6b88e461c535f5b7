//go:build linux

package realnodes

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// The members look each other up all the time, so DNS has their old addresses when the new pods start.
func TestRestoredMembersAvoidCachedAddresses(t *testing.T) {
	e := orders(t)
	members := []string{"orders-0", "orders-1", "orders-2"}
	old := map[string]string{}
	for _, name := range members {
		old[name] = kubectl(t, "get", "pod/"+name, "-o", "jsonpath={.status.podIP}")
	}
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "etcdoperation/cached") })
	kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata: {name: cached}
spec:
  kind: restore
  etcdRef: {name: orders}
  confirm: orders
  clusterID: "`+string(clusterIDOf(t, e))+`"
  restore: {backupRef: {name: weekly}, withoutUndo: true, snapshot: `+backUp(t)+`}`, "apply", "-f", "-")
	kubectl(t, "wait", "--for=jsonpath={.status.phase}=Completed", "--timeout=3m", "etcdoperation/cached")
	must(t, e.WaitSettled(within(t, limit), 3))

	found := 0
	for _, name := range members {
		agent, etcd := kubectl(t, "logs", name, "-c", "prepare"), kubectl(t, "logs", name, "-c", "etcd")
		_, pinned, _ := strings.Cut(agent, "found the new addresses")
		for _, peer := range members {
			if !strings.Contains(pinned, peer+".") { // Its pod has started later.
				continue
			}
			found++
			if strings.Contains(etcd, "dial tcp "+old[peer]+":") || strings.Contains(etcd, "lookup "+peer+".") {
				t.Errorf("%s has asked DNS for %s:\n%s", name, peer, etcd)
			}
		}
	}
	if found < 2 {
		t.Errorf("the members have found %d addresses, want at least that of the first pod in each of the others", found)
	}
}

// A firewall stands in for outdated DNS answers, which keep two followers apart only with unlucky timing.
func TestNewPodIsReadyOnceConnectedToAllVoters(t *testing.T) {
	e := orders(t)
	got, err := e.Get(t.Context())
	must(t, err)
	all, listed := members(t, e), got.Status.Members
	leaderName := listed[slices.IndexFunc(listed, func(m v1alpha1.EtcdMember) bool { return m.Leader })].Name
	i := slices.IndexFunc(all, func(p corev1.Pod) bool { return p.Name == leaderName })
	leader, apart, restarted := all[i], all[(i+1)%3], all[(i+2)%3]
	firewall := func(verb string) {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		for own, other := range map[string]string{"-s": "-d", "-d": "-s"} {
			_, err := shared.Exec(ctx, apart.Spec.NodeName, "iptables", verb, "FORWARD", own, apart.Status.PodIP, "!", other, leader.Status.PodIP,
				"-p", "tcp", "-m", "multiport", "--ports", "2380", "-j", "DROP")
			must(t, err)
		}
	}
	firewall("-I")
	heal := sync.OnceFunc(func() { firewall("-D") })
	t.Cleanup(heal)

	wantLogBeforeReadiness := func(text string) {
		t.Helper()
		must(t, cluster.Until(within(t, limit), "the agent to log: "+text, func(ctx context.Context) error {
			isReady := slices.ContainsFunc(members(t, e), func(p corev1.Pod) bool { return p.Name == restarted.Name && podReady(&p) })
			log, err := shared.Kubectl(ctx, "", "logs", restarted.Name, "-c", "guard")
			if err != nil || strings.Contains(log.Stdout, text) {
				return err
			}
			if isReady {
				t.Fatalf("%s is ready, although its agent has not logged %q:\n%s", restarted.Name, text, log.Stdout)
			}
			return errNotYet
		}))
	}
	kubectl(t, "delete", "pod", restarted.Name)
	wantLogBeforeReadiness("not connected to " + apart.Name + " yet")
	heal()
	wantLogBeforeReadiness("the member is connected")
	must(t, e.WaitSettled(within(t, limit), 3))
}
