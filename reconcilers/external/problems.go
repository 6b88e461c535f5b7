package external

import (
	"cmp"
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/external/diagnose"
)

// observe collects what the diagnosis needs from this check. It returns nil without a StatefulSet.
func (c *check) observe() *diagnose.Observed {
	if c.set == nil {
		return nil
	}
	o := &diagnose.Observed{
		Object: c.object, Set: c.set, PVCs: c.pvcs, Cluster: c.cluster, Errors: map[string]error{},
		CredentialKeys: slices.Collect(maps.Keys(c.secret)), Now: c.reconciler.Clock.Now(),
	}
	for _, a := range c.failure.answers {
		o.Pods, o.Errors[a.pod.Name] = append(o.Pods, a.pod), a.err
	}
	slices.SortFunc(o.Pods, func(a, b *corev1.Pod) int { return cmp.Or(len(a.Name)-len(b.Name), cmp.Compare(a.Name, b.Name)) })
	if c.view != nil {
		o.HasMemberList, o.Revision = true, c.view.Revision
		o.PeerURLs, o.Alarms = map[v1alpha1.HexID][]string{}, map[v1alpha1.HexID][]string{}
		for _, m := range c.view.Members {
			o.PeerURLs[etcd.FormatID(m.ID)] = m.PeerURLs
		}
		for id, alarms := range c.view.Alarms {
			o.Alarms[etcd.FormatID(id)] = alarms
		}
	}
	return o
}

// withServices adds the Services to what was observed, which may be nil.
func (c *check) withServices(ctx context.Context, o *diagnose.Observed) *diagnose.Observed {
	if o == nil {
		return nil
	}
	for _, name := range diagnose.ServiceNames(c.object, c.set) {
		// Admission depends on the status, so a Service that cannot be read must not hold that up.
		if service, err := c.readService(ctx, name, o.Pods); err != nil {
			c.reconciler.Log.Error(err, "read a Service", "externaletcd", client.ObjectKeyFromObject(c.object), "service", name)
		} else {
			o.Services = append(o.Services, service)
		}
	}
	return o
}

// readService makes no request for a Service that was recently seen to select the cluster's pods.
func (c *check) readService(ctx context.Context, name string, own []*corev1.Pod) (diagnose.Service, error) {
	found := diagnose.Service{Name: name}
	if s := c.surroundings; s != nil {
		if i := slices.IndexFunc(s.services, func(service corev1.Service) bool { return service.Name == name }); i >= 0 {
			found.Spec = &s.services[i].Spec
			return found, nil
		}
	}
	service, err := cycle.Get[corev1.Service](ctx, c.reconciler.Live, client.ObjectKey{Namespace: c.object.Namespace, Name: name})
	if service == nil {
		return found, err
	}
	if found.Spec = &service.Spec; len(service.Spec.Selector) == 0 || slices.ContainsFunc(own, found.Selects) {
		return found, nil
	}
	var others corev1.PodList
	err = c.reconciler.Live.List(ctx, &others, client.InNamespace(service.Namespace), client.MatchingLabels(service.Spec.Selector))
	found.SelectsOthers = len(others.Items) > 0
	return found, err
}

// diagnoses are the problems that have a condition of their own.
var diagnoses = map[string]func(*diagnose.Observed) v1alpha1.Problem{
	v1alpha1.ConditionClusterSplit:       (*diagnose.Observed).Split,
	v1alpha1.ConditionMemberNeedsRepair:  (*diagnose.Observed).Repair,
	v1alpha1.ConditionPodCannotStart:     (*diagnose.Observed).PodStart,
	v1alpha1.ConditionMemberUnreachable:  (*diagnose.Observed).Unreachable,
	v1alpha1.ConditionMembersUnmatched:   (*diagnose.Observed).Unmatched,
	v1alpha1.ConditionRolloutStalled:     (*diagnose.Observed).Rollout,
	v1alpha1.ConditionServiceUnavailable: (*diagnose.Observed).Service,
	v1alpha1.ConditionVotersShareNode:    (*diagnose.Observed).Placement,
}

// reportProblems returns the problems that it has reported, by their conditions. o may be nil.
func (c *check) reportProblems(o *diagnose.Observed) map[string]v1alpha1.Problem {
	found := map[string]v1alpha1.Problem{}
	for _, kind := range slices.Sorted(maps.Keys(diagnoses)) {
		var p v1alpha1.Problem
		if o != nil {
			p = diagnoses[kind](o)
		}
		if p.Cause == "" {
			c.RemoveConditions(kind)
			continue
		}
		p.ID = kind
		found[kind] = p
		c.Report(kind, metav1.ConditionTrue, kind, fit(p))
	}
	return found
}

// fit keeps a problem within the limits of the status. It never shortens a command, which would then do something else.
func fit(p v1alpha1.Problem) v1alpha1.Problem {
	const maxSteps = 32
	isTooLong := func(step v1alpha1.ProblemStep) bool {
		return max(len(step.Text), len(step.Command)) > conditions.MaxMessage
	}
	if len(p.Steps) > maxSteps || slices.ContainsFunc(p.Steps, isTooLong) {
		p.Steps = conditions.Do("The steps for this cluster are too long for the status. See the manual's page on repairing a chart's etcd")
	}
	p.Cause, p.Detail = conditions.Cut(p.Cause, conditions.MaxNote), conditions.Cut(p.Detail, conditions.MaxNote)
	if len(conditions.Describe(p)) > conditions.MaxMessage {
		short := p
		short.Steps = conditions.Do("The steps are in status.problems, which quorate status prints")
		p.Message = conditions.WithMessage(short).Message
	}
	return p
}
