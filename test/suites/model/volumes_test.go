package model

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// shuffledMembers returns the names of the Etcd's members, which are also those of their pods.
func (h *history) shuffledMembers() (names []string) {
	for _, ordinal := range h.random.Perm(h.replicas) {
		names = append(names, fmt.Sprint(etcdName, "-", ordinal))
	}
	return names
}

// loseVolumes kills members, and lets their pods start again on empty volumes.
func (h *history) loseVolumes(members ...string) {
	h.note("the volumes of %v are lost", members)
	h.notePossibleGap()
	h.disturbed.begin()
	shared.Nodes.HoldPod(func(pod *corev1.Pod) bool { return pod.Namespace == h.namespace && slices.Contains(members, pod.Name) })
	defer shared.Nodes.HoldPod(nil)
	kubelet, err := kubernetes.NewForConfig(shared.Kubelet.Config)
	h.must(err)
	for _, name := range members {
		h.must(kubelet.CoreV1().Pods(h.namespace).Delete(h.t.Context(), name, *metav1.NewDeleteOptions(0)))
	}
	for _, name := range members {
		h.await("an unused volume", func(context.Context) error { return shared.Nodes.LoseDisk(h.namespace, "data-"+name) })
	}
}

func (h *history) awaitVolumesLost() {
	h.await("the status to report the lost volumes", func(context.Context) error {
		ready := h.etcd(etcdName).Status.condition("Ready")
		return require(ready.Reason == "VolumesLost", "Ready has the reason %s: %s", ready.Reason, ready.Message)
	})
}

// readMember returns a member's keys and ID. The read is linearizable, so only a voter that has every write responds.
func (h *history) readMember(name string) (keys, uint64) {
	c := h.connect(etcdName, fmt.Sprintf("%s.%s-peer", name, etcdName), reconnectAtOnce)
	defer func() { _ = c.Close() }()
	all, response := h.readKeys(c)
	return all, response.Header.MemberId
}

func (h *history) loseOneVolume() bool {
	if h.replicas < 3 {
		return false
	}
	h.awaitReady()
	h.write()
	member := h.shuffledMembers()[0]
	_, oldID := h.readMember(member)
	h.loseVolumes(member)
	got, newID := h.readMember(member)
	// A member that returned under its old ID would have forgotten its votes.
	if want := h.timeline.current().keys(); newID == oldID || !maps.Equal(got, want) {
		h.fail(memberIsReplaced, "%s had the ID %x, and has the ID %x and %s", member, oldID, newID, difference(got, want))
	}
	h.awaitReady()
	h.reconnect()
	return true
}

func (h *history) loseMostVolumes() bool {
	if h.replicas < 3 {
		return false
	}
	h.awaitReady()
	h.write()
	members, old := h.shuffledMembers(), h.timeline.current()
	h.readMember(members[0]) // A recovery may lose a write that has not reached the survivor.
	h.loseVolumes(members[1:]...)
	h.awaitVolumesLost()
	began := time.Now()
	_, err := h.runRestore("--recover-quorum")
	h.must(err)
	h.reconnect()
	recovered := h.readEpoch(h.client, old.etcd, began)
	recovered.startedEmpty, recovered.isOutdated = old.startedEmpty && !old.isEmptyOnPurpose, old.isOutdated
	// A recovery does not read the backup, so an Etcd that has started empty goes on repeating its predecessor's revisions.
	h.addSuccessor(recovered, old.etcd)
	h.spare(old)
	if !maps.Equal(recovered.initial, old.keys()) {
		h.fail(recoveryKeepsAll, "%s", difference(recovered.initial, old.keys()))
	}
	if !recovered.access().equal(old.access()) {
		h.fail(recoveryKeepsAll, "the access is %+v, want %+v", recovered.access(), old.access())
	}
	for id, lifetime := range recovered.lifetimes {
		if lifetime != old.lifetimes[id] {
			h.fail(recoveryKeepsAll, "lease %x has %d s, want %d s", id, lifetime, old.lifetimes[id])
		}
	}
	h.sometimesCheckDefault()
	return true
}

// loseAllVolumes restores the latest state, which must have every listed write, and may have later ones.
func (h *history) loseAllVolumes() bool {
	old := h.timeline.current()
	if old.mayLackEarlierData() { // Its latest state may be refused, which would end the history.
		return false
	}
	h.awaitReady()
	h.awaitRecording()
	h.write()
	if h.settings.window == 0 {
		h.takeSnapshot()
	}
	h.awaitRecording()
	h.write()
	t := h.latest()
	h.loseVolumes(h.shuffledMembers()...)
	h.awaitVolumesLost()
	began := time.Now()
	out, err := h.restoreTarget(t, "--without-undo")
	h.must(require(err == nil, "%s: %w", listedIsRestored, err))
	h.reconnect()
	h.addRestored(t, h.readEpoch(h.client, old.etcd, began), out)
	h.spare(old)
	return true
}
