package diagnose

import (
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
)

const quotaFlag = "quota-backend-bytes"

func (o *Observed) membersWith(alarm string) []member {
	return filter(o.Object.Status.Members, func(m member) bool { return slices.Contains(o.Alarms[m.ID], alarm) })
}

// Alarm is about an alarm of etcd, which stops all writes.
func (o *Observed) Alarm() v1alpha1.Problem {
	if len(o.Alarms) == 0 {
		return v1alpha1.Problem{}
	}
	var all []string
	for _, alarms := range o.Alarms {
		all = append(all, alarms...)
	}
	slices.Sort(all)
	if all = slices.Compact(all); slices.Equal(all, []string{"NOSPACE"}) {
		return o.fullDatabase()
	}
	p := v1alpha1.Problem{
		Severity: v1alpha1.SeverityCritical, Cause: "etcd has raised the alarm " + strings.Join(all, " and ") + ".",
		Risk: "It refuses writes. Keep every volume until you know which members have the right data.",
		Steps: slices.Concat(o.stepInCluster("Compare the members' data", nil, "endpoint", "hashkv", "--cluster"),
			do("Remove each member that differs from the majority with etcdctl member remove, and read this status again")),
	}
	if corrupt := o.membersWith("CORRUPT"); len(corrupt) > 0 {
		p.Detail = "It suspects " + named("member", labelsOf(corrupt)) + "."
	}
	p.Steps = append(p.Steps, o.stepInCluster("Once the members agree, allow writes", nil, "alarm", "disarm")...)
	return p
}

func (o *Observed) fullDatabase() v1alpha1.Problem {
	p := v1alpha1.Problem{
		Severity: v1alpha1.SeverityCritical, Cause: "The database has reached its quota, and etcd has raised the alarm NOSPACE.",
		Risk: "etcd refuses writes. Deleting a volume does not help.",
	}
	if !slices.ContainsFunc(o.Pods, conditions.IsPodReady) {
		p.Risk += " The alarm makes every pod unready, so the clients' Service has no endpoints, and reads fail too."
	}
	if o.restoresAtStart() {
		p.Risk = conditions.Sentences(p.Risk, aboutRestoreAtStart)
	} else if pod, ok := find(o.outdatedPods(), o.hasOtherQuota); ok {
		p.Detail = "The pod template has another quota, but a rolling update stops at the first pod that stays unready."
		p.Steps = slices.Concat(o.useNewTemplate(),
			run("Restart "+pod.Name+" with the new quota. If that is refused, wait until the other members are back",
				o.kubectl("delete", "pod/"+pod.Name)), readAgain)
		return p
	}
	revision := strconv.FormatInt(o.Revision, 10)
	p.Steps = o.stepInCluster("Discard the history before revision "+revision+". If etcd says that it is compacted already, go on",
		nil, "compact", revision, "--physical", "--command-timeout=5m")
	for _, pod := range o.healthyPods() {
		p.Steps = append(p.Steps, run("Free the space in "+pod.Name, o.etcdctl(pod, "defrag", "--command-timeout=5m"))...)
	}
	p.Steps = slices.Concat(p.Steps, o.stepInCluster("Allow writes", nil, "alarm", "disarm"),
		do("If the alarm returns, delete keys, or raise "+quotaFlag+" in the chart's values. "+
			"That rolling update stops at the first unready pod, so then read this status again"))
	return p
}

func (o *Observed) hasOtherQuota(pod *corev1.Pod) bool {
	return startup.OfPod(pod).Settings[quotaFlag].Value != o.template().Settings[quotaFlag].Value
}
