package external

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd"
)

// An answer is steady once it has outlasted an election, and the temporary etcd of a start script. Bitnami's runs for three seconds, but
// for 20 on a busy node. Plain etcd cannot wait as long, because a liveness probe may keep restarting it while its database is full.
const (
	steadyWhenReadyAfter = 5 * time.Second
	steadyAfter          = 15 * time.Second
	steadyInScriptAfter  = time.Minute
)

// dataUID identifies what holds a pod's data. It is empty if there is none, and for a hostPath volume.
func (c *check) dataUID(name string) types.UID {
	var newest metav1.Object = &metav1.ObjectMeta{}
	for _, pvc := range c.pvcs {
		if slices.Contains(external.PVCsOf(c.object, name), pvc.Name) && !pvc.CreationTimestamp.Time.Before(newest.GetCreationTimestamp().Time) {
			newest = pvc
		}
	}
	i := slices.IndexFunc(c.pods, func(pod corev1.Pod) bool { return pod.Name == name })
	if c.object.Status.StatefulSet.Ephemeral && i >= 0 {
		newest = &c.pods[i]
	}
	return newest.GetUID()
}

// lastOf returns what the status has about a pod. It leaves out the pod's cluster if the data has been replaced since.
func (c *check) lastOf(name string) v1alpha1.ExternalEtcdPod {
	last := v1alpha1.ExternalEtcdPod{Name: name}
	if i := slices.IndexFunc(c.object.Status.Pods, func(p v1alpha1.ExternalEtcdPod) bool { return p.Name == name }); i >= 0 {
		last = c.object.Status.Pods[i]
	}
	if uid := c.dataUID(name); uid != last.DataUID {
		last.DataUID, last.ClusterID, last.MemberID, last.Revision, last.Diverged = uid, "", "", 0, false
	}
	return last
}

// recordPods must see the earlier member list, whose missing pods hold the previous cluster's data after a replacement.
func (c *check) recordPods(answers []answer, isReplaced bool) {
	status, now := &c.object.Status, metav1.NewTime(c.reconciler.Clock.Now()).Rfc3339Copy()
	var pods []v1alpha1.ExternalEtcdPod
	for _, a := range answers {
		pods = append(pods, a.record(now))
	}
	for _, was := range status.Pods {
		if slices.ContainsFunc(answers, func(a answer) bool { return a.pod.Name == was.Name }) {
			continue
		}
		missing := c.lastOf(was.Name)
		missing.UID, missing.Restarts, missing.Answer, missing.Since, missing.Steady = "", 0, v1alpha1.AnswerNone, metav1.Time{}, false
		isListed := slices.ContainsFunc(status.Members, func(m v1alpha1.ExternalEtcdMember) bool { return m.Pod == was.Name })
		missing.Diverged = missing.ClusterID != "" && (missing.Diverged || isReplaced && isListed)
		if missing.Diverged || isListed && missing.ClusterID != "" {
			pods = append(pods, missing)
		}
	}
	pods = pods[:min(len(pods), v1alpha1.MaxExternalMembers)]
	slices.SortFunc(pods, func(a, b v1alpha1.ExternalEtcdPod) int { return strings.Compare(a.Name, b.Name) })
	// A busy cluster must not cause a write for each check.
	hasChanged := !slices.EqualFunc(pods, status.Pods, func(a, b v1alpha1.ExternalEtcdPod) bool {
		isSameTime := a.Since.Equal(&b.Since)
		a.Revision, a.Since = b.Revision, b.Since
		return isSameTime && a == b
	})
	reached := reachedRevision(answers)
	if hasChanged || isRenewalDue(status.PodsCheckedAt, now) || reached > 2*status.Revision {
		status.Pods, status.PodsCheckedAt, status.Revision = pods, now, max(status.Revision, reached)
	}
}

func (a answer) record(now metav1.Time) v1alpha1.ExternalEtcdPod {
	p := a.last
	p.UID, p.Restarts, p.Answer, p.Diverged = a.pod.UID, members.Restarts(a.pod), a.kind, a.isDiverged
	p.Untrusted = a.kind == v1alpha1.AnswerNone && a.err != nil && dial.CauseInText(a.err.Error()).IsTLS()
	if p.UID != a.last.UID || p.Restarts != a.last.Restarts || p.Answer != a.last.Answer {
		p.Since, p.Steady = now, false
	}
	needed := steadyAfter
	switch isReady := conditions.IsPodReady(a.pod); {
	case isReady && a.kind == v1alpha1.AnswerMember:
		needed, p.Steady = steadyWhenReadyAfter, p.Steady || members.HasBeenReady(a.pod, now.Time)
	case !isReady && a.kind != v1alpha1.AnswerNoLeader && startup.OfPod(a.pod).Launcher != startup.Direct:
		needed = steadyInScriptAfter
	}
	p.Steady = p.Steady || now.Sub(p.Since.Time).Abs() >= needed
	if a.ClusterID != 0 {
		p.ClusterID, p.MemberID, p.Revision = etcd.FormatID(a.ClusterID), etcd.FormatID(a.MemberID), max(a.Revision, 0)
	}
	return p
}

func isRenewalDue(checked, now metav1.Time) bool {
	return now.Sub(checked.Time).Abs() >= renewEvery-usual
}
