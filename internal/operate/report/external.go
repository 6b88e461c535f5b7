package report

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	gate "github.com/quorate/quorate/guard/members"
)

// externalSummaries lists a backup as a cluster of its own only if no ExternalEtcd shows it, or if it was asked for by its name.
func (in *Inventory) externalSummaries() (all []*Summary) {
	isListed := map[client.ObjectKey]bool{}
	for i := range in.ExternalEtcds.Items {
		e := &in.ExternalEtcds.Items[i]
		all, isListed[client.ObjectKeyFromObject(e)] = append(all, SummarizeExternalEtcd(e, in)), true
	}
	for i := range in.External.Items {
		b := &in.External.Items[i]
		if b.Name == in.Name || in.Name == "" && !isListed[client.ObjectKey{Namespace: b.Namespace, Name: b.Spec.ExternalEtcdRef.Name}] {
			all = append(all, SummarizeExternal(b, in.Installation))
		}
	}
	return all
}

// SummarizeExternalEtcd takes the backups that refer to an ExternalEtcd from the inventory.
func SummarizeExternalEtcd(e *v1alpha1.ExternalEtcd, in *Inventory) *Summary {
	var members []v1alpha1.EtcdMember
	for _, m := range e.Status.Members {
		members = append(members, m.EtcdMember)
	}
	c := summarize(e, e.Status.Conditions, members)
	if set := e.Status.StatefulSet; c.State.Severity == Good && c.Count.Voters == 1 && set != nil && set.Replicas > 1 {
		c.State = atRisk // A chart's hook can remove members whose pods stay.
	}
	c.addMembers(members)
	for i, listed := range c.Members {
		at := slices.IndexFunc(members, func(m v1alpha1.EtcdMember) bool { return m.ID == listed.ID })
		c.Members[i].Pod = e.Status.Members[at].Pod
	}
	c.addStatus(e, e.Status.Problems, e.Status.Conditions)
	var backups []v1alpha1.Backup
	for i := range in.External.Items {
		if b := &in.External.Items[i]; b.Spec.ExternalEtcdRef.Name == e.Name && b.Namespace == e.Namespace {
			backups = append(backups, b)
		}
	}
	c.addBackups(backups, in.denied[&in.External] != nil)
	c.deniedKinds = in.deniedKinds(&in.External)
	for _, checked := range []metav1.Time{e.Status.MembersCheckedAt, e.Status.PodsCheckedAt} {
		c.isOutdated = c.isOutdated || !checked.IsZero() && Now().Sub(checked.Time) > gate.MaxStatusAge
	}
	c.addOverrides(e.Status.Overrides)
	c.addProtection(e)
	return c.listProblems(in.Installation)
}

// HasPods reports whether the members name their pods, as those of an ExternalEtcd do.
func (c *Summary) HasPods() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.Pod != "" })
}
