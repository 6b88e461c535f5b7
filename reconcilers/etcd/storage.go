package etcd

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/shell"
)

// keptVolumes says which members have volumes that spec.storage asks for no longer, and
// what a person can do; nothing if there are none. A change of spec.storage is for volumes
// that are made later.
func (c *etcdCycle) keptVolumes() string {
	var smaller, others []string
	template := c.claimTemplate().Spec
	size := template.Resources.Requests.Storage()
	last := 0
	for i := range c.replicas() {
		claim := c.claimOf(i)
		if claim == nil || claim.Status.Phase == corev1.ClaimPending {
			continue
		}
		class := claim.Spec.StorageClassName
		has := claim.Spec.Resources.Requests.Storage()
		switch {
		case template.StorageClassName != nil && class != nil && *class != *template.StorageClassName:
			others = append(others, fmt.Sprintf("%s (%s of class %s)", claim.Name, has, *class))
			last = i
		case has.Cmp(*size) > 0:
			others = append(others, fmt.Sprintf("%s (%s)", claim.Name, has))
			last = i
		case has.Cmp(*size) < 0:
			smaller = append(smaller, fmt.Sprintf("%s (%s)", claim.Name, has))
		}
	}
	var texts []string
	if len(smaller) > 0 {
		texts = append(texts, fmt.Sprintf(
			"Volumes are smaller than the %s of spec.storage, which new ones get: %s. If their StorageClass allows it, each grows by: %s.",
			size, strings.Join(smaller, ", "),
			shell.Command("kubectl", "patch", "pvc", "-n", c.etcd.Namespace, "NAME", "-p", fmt.Sprintf(`{"spec":{"resources":{"requests":{"storage":"%s"}}}}`, size))))
	}
	if len(others) > 0 {
		texts = append(texts, fmt.Sprintf("Volumes were made for another spec.storage, which new ones follow: %s. %s", strings.Join(others, ", "), c.replaceByHand(last)))
	}
	return strings.Join(texts, " ")
}

// replaceByHand is how a person gives a member a new volume. The others must have what is
// on the old one.
func (c *etcdCycle) replaceByHand(ordinal int) string {
	if n := c.replicas(); guard.Quorum(n) == n {
		return "To replace one, have three members first: all that the cluster holds may be on it."
	}
	return fmt.Sprintf("To replace one, while the Etcd is Ready and one member at a time: %s.", c.deleteCommand(ordinal))
}

// deleteCommand deletes a member's volume and its pod: it joins afresh.
func (c *etcdCycle) deleteCommand(ordinal int) string {
	return shell.Command("kubectl", "delete", "-n", c.etcd.Namespace, "pvc/"+c.names.claim(dataVolume, ordinal), "pod/"+c.names.pod(ordinal))
}
