package etcd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// crashed looks after members whose etcd ends again and again in a pod that stays: the
// agent judged the disk before etcd began, and something has happened to it since. A new
// pod has it judged anew. That costs nobody anything, with or without a member list.
func (c *etcdCycle) crashed(ctx context.Context) error {
	if c.acted || c.set == nil || c.replicas() == 0 {
		return nil
	}
	for i := range min(c.replicas(), c.recorded().StatefulSet) {
		pod := c.podOf(i)
		// One of an older template is restarted in its turn.
		if pod == nil || !pod.DeletionTimestamp.IsZero() || !isFresh(pod, c.set) || c.crash(pod) == "" || c.takenAway(i) || c.holdsNeededData(i) {
			continue
		}
		if !servedSincePrepared(pod) {
			c.reportCrash(i, pod)
			continue
		}
		if waits, err := c.untouched(ctx); err != nil || waits {
			return err
		}
		c.acted = true
		c.AgainWithin(busy)
		c.Inform(v1alpha1.EventPodRestarted, fmt.Sprintf("Pod %s is started anew to have its disk looked at: %s.", pod.Name, c.crash(pod)))
		return c.deleteExactly(ctx, pod)
	}
	return nil
}

// takenAway tells whether somebody else has removed the member of an ordinal from a cluster
// that others have joined. Its etcd ends again and again by that, and its pod is left alone.
func (c *etcdCycle) takenAway(ordinal int) bool {
	if c.view != nil {
		_, listed := c.own(ordinal)
		return !listed && c.decommissioned()
	}
	own, shared := c.lastListed()
	return shared && !slices.Contains(own, ordinal)
}

// crash says how etcd ends again and again; nothing if it does not.
func (c *etcdCycle) crash(pod *corev1.Pod) string {
	for _, s := range pod.Status.ContainerStatuses {
		if s.Name == etcdContainer && prepared(pod) && c.endsAgain(pod, s) {
			return "etcd ends again and again" + lastLog(s)
		}
	}
	return ""
}

// servedSincePrepared tells whether the pod was ready after its agent had judged the disk:
// it stopped being ready later than that.
func servedSincePrepared(pod *corev1.Pod) bool {
	var judged time.Time
	for _, s := range pod.Status.InitContainerStatuses {
		if s.Name == prepareContainer && s.State.Terminated != nil {
			judged = s.State.Terminated.FinishedAt.Time
		}
	}
	return !judged.IsZero() && unreadySince(pod).After(judged)
}

// reportCrash names the way out for a member that the agent lets start and that never does,
// though its template is proved or no news: its disk is damaged, or an old copy. Whether
// the node is at fault a person can see, so its volume is a person's to delete.
func (c *etcdCycle) reportCrash(ordinal int, pod *corev1.Pod) {
	rolling := slices.ContainsFunc(c.pods, func(p corev1.Pod) bool { return !isFresh(&p, c.set) })
	if rolling && !c.templateProved() || !c.dispensable(ordinal) {
		return
	}
	c.fail(v1alpha1.ErrReplaceMember, fmt.Sprintf(
		"member %s does not start: %s. If its log blames the disk, replace the member, which the others can do without: %s",
		pod.Name, c.crash(pod), c.deleteCommand(ordinal)))
	c.AgainWithin(busy)
}

// dispensable tells whether the others have a quorum, and all that the cluster holds,
// without the member of an ordinal.
func (c *etcdCycle) dispensable(ordinal int) bool {
	member, listed := c.own(ordinal)
	return listed && guard.MayRemove(c.view.Members, member.ID).Safe
}

// memberID is a member's ID as agents print it, with the word before it.
var memberID = regexp.MustCompile(`\b(member )?[0-9a-f]{12,16}\b`)

// withoutIDs is a text for people: they know members by their names, and IDs are for
// logs.
func withoutIDs(text string) string {
	return memberID.ReplaceAllStringFunc(text, func(found string) string {
		if len(found) > len("member ") && found[:len("member ")] == "member " {
			return "a member"
		}
		return "(an ID)"
	})
}

// namedMembers are the IDs of the members that an agent speaks of.
func namedMembers(text string) []v1alpha1.HexID {
	var ids []v1alpha1.HexID
	for _, found := range memberID.FindAllString(text, -1) {
		if id, ok := strings.CutPrefix(found, "member "); ok {
			ids = append(ids, v1alpha1.HexID(id))
		}
	}
	return ids
}
