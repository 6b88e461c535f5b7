package diagnose

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/base/conditions"
)

func labelsOf(all []member) (labels []string) {
	for _, m := range all {
		labels = append(labels, fmt.Sprintf("%.64q (ID %s)", m.Name, m.ID))
	}
	return labels
}

// Unmatched is about the members without a pod, which include those whose pods a scale-down has stopped for good.
func (o *Observed) Unmatched() v1alpha1.Problem {
	replicas := members.PodNames(o.Set)
	unmatched := filter(o.Object.Status.Members, func(m member) bool {
		return m.Pod == "" || len(replicas) > 0 && !m.Healthy && !slices.Contains(replicas, m.Pod)
	})
	if len(unmatched) == 0 {
		return v1alpha1.Problem{}
	}
	p := v1alpha1.Problem{
		Cause: "etcd lists members that belong to no pod of the StatefulSet", Detail: conditions.List(labelsOf(unmatched), 5),
		Risk: "They count towards the quorum, so one that is down can hold up restarts and drains.",
	}
	var pvcs []string
	for _, m := range unmatched[:min(len(unmatched), 5)] {
		if m.Healthy || !o.HasMemberList {
			continue
		}
		text := "Remove the member of " + m.Pod + ", which a scale-down has left behind"
		if m.Pod == "" {
			text = "If member " + labelsOf([]member{m})[0] + ", which does not answer, is gone for good, remove it"
		}
		p.Steps = append(p.Steps, o.stepInCluster(text, nil, "member", "remove", string(m.ID))...)
		if o.Cluster.IsSplit || len(o.Alarms) > 0 || o.answerOf(m.Pod).ClusterID != o.Object.Status.ClusterID || o.answerOf(m.Pod).Diverged {
			continue
		}
		for _, pvc := range o.pvcsOf(m.Pod) {
			pvcs = append(pvcs, "pvc/"+pvc.Name)
		}
	}
	if len(pvcs) > 0 {
		p.Steps = append(p.Steps, o.await("Wait until Quorate has seen the removal", v1alpha1.ConditionReady)...)
		p.Steps = append(p.Steps, run("The data of a removed member is safe to delete, and would keep a later scale-out from joining",
			o.kubectl("delete", append(pvcs, "--wait=false")...))...)
	}
	return p
}
