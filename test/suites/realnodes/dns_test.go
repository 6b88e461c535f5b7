//go:build linux

package realnodes

import (
	"strings"
	"testing"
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
spec: {kind: restore, etcdRef: {name: orders}, confirm: orders, restore: {backupRef: {name: weekly}, withoutUndo: true, snapshot: `+backUp(t)+`}}`, "apply", "-f", "-")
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
