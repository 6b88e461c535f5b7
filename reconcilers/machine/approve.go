package machine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/admission/live"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/kube"
)

// approver checks whether a machine may be removed: by the admission rules, and by the live member list.
type approver struct {
	state   *observed
	out     *outcome
	dial    Dial
	judge   Judge
	objects kube.Reader
	clock   clock.PassiveClock
}

var (
	// afterApproval are the reasons of Removal that only follow the checks.
	afterApproval = []string{
		v1alpha1.ReasonRemovalApproved, v1alpha1.ReasonEvacuating, v1alpha1.ReasonDraining,
		v1alpha1.ReasonLockHeld, v1alpha1.ReasonRemovingEtcdMember,
	}
	// beforeOrAfterApproval are the reasons that do not show whether the checks have run.
	beforeOrAfterApproval = []string{v1alpha1.ReasonNodeNameUnresolved, v1alpha1.ReasonEtcdMemberRemovalFailed, v1alpha1.ReasonRestoreInProgress, v1alpha1.ReasonHeldByRestore}
)

// approve repeats the checks until the member is removed, and reports once that they passed.
func (a *approver) approve(ctx context.Context) error {
	if isMemberRemoved(a.state) {
		return nil
	}
	if err := a.requireMemberList(ctx); err != nil {
		return err
	}
	if err := a.requireAllowed(ctx); err != nil {
		return err
	}
	if reason := a.out.removalReason(); slices.Contains(afterApproval, reason) || slices.Contains(beforeOrAfterApproval, reason) && a.out.memory.approved {
		return nil
	}
	a.out.memory.approved = true
	a.out.setRemoval(true, v1alpha1.ReasonRemovalApproved, conditions.Plain("All checks passed. The machine can be removed."))
	return a.out.WriteStatus(ctx)
}

// requireMemberList stalls without a member list, because the rules would blame members by an outdated
// status. The machine's Talos API may explain the failure better than a connection that etcd closed.
func (a *approver) requireMemberList(ctx context.Context) error {
	s := a.state
	if s.viewErr == nil {
		return nil
	}
	a.out.log.V(1).Info("failed to list the etcd members", "why", s.viewErr.Error())
	p := controlplane.DiagnoseView(s.viewErr)
	probing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := withVerifiedNode(probing, a.dial, s.bundle, s.machine, func(Node) error { return nil }); err != nil {
		p.Detail = conditions.Sentences(p.Detail, "The machine's Talos API also failed: "+conditions.OneLine(err))
	}
	return a.out.fail(ctx, p)
}

// isMemberRemoved reports whether the ledger has the recorded member, and the machine has no other.
func isMemberRemoved(s *observed) bool {
	recorded := s.machine.Status.EtcdMember
	if recorded == nil || s.view == nil {
		return false
	}
	_, _, listed := s.target()
	return !listed && slices.ContainsFunc(s.cluster.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool {
		return r.ID == recorded.ID && r.ClusterID == s.cluster.Status.ClusterID
	})
}

// requireAllowed stalls unless the machine may be removed now.
func (a *approver) requireAllowed(ctx context.Context) error {
	refusal, err := a.refusal(ctx)
	if err != nil || refusal.Cause == "" {
		return err
	}
	return a.out.stall(ctx, v1alpha1.ReasonRemovalRefused, refusal)
}

const refusedByRules = "The admission rules refuse the removal."

// refusal returns why the machine may not be removed now, or zero if it may.
func (a *approver) refusal(ctx context.Context) (none v1alpha1.Problem, _ error) {
	s := a.state
	verdict, err := a.evaluateRules(ctx)
	if text := refusalOf(verdict); err == nil && text != "" {
		return conditions.Quote(refusedByRules, text), nil
	}
	if err != nil || !s.isControlPlane() || s.view == nil {
		return none, err
	}
	target, removal, listed := s.target()
	if listed && !s.self().Has(target) {
		return v1alpha1.Problem{
			Cause: fmt.Sprintf("etcd member %s at %s has the machine's name, but cannot be identified as this machine.",
				target.Label(), strings.Join(target.PeerURLs, ", ")),
			Steps: conditions.Do("If it is this machine, set spec.endpoint to that IP address. " +
				"Otherwise, set spec.hostname to this machine's actual hostname"),
		}, nil
	}
	if listed && !removal.Safe {
		cause := fmt.Sprintf("Cannot remove etcd member %s of machine %s", target.Label(), s.machine.Name)
		return v1alpha1.Problem{Cause: cause, Detail: removal.Why}, nil
	}
	return none, nil
}

func refusalOf(v cel.Verdict) string {
	var texts []string
	for _, f := range v.Findings {
		texts = append(texts, f.Message)
	}
	return strings.Join(texts, " ")
}

// evaluateRules evaluates the admission rules for a DELETE of the machine.
func (a *approver) evaluateRules(ctx context.Context) (cel.Verdict, error) {
	m := a.state.machine
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(m)
	if err != nil {
		return cel.Verdict{}, fmt.Errorf("evaluate the admission rules for the machine: %w", err)
	}
	object["apiVersion"], object["kind"] = v1alpha1.GroupVersion.String(), "TalosMachine"
	request := &cel.Request{
		Operation: cel.Delete, Resource: v1alpha1.ResourceTalosMachines, Namespace: m.Namespace, Name: m.Name, OldObject: object,
		Now: a.clock.Now(), Cluster: &live.Reader{Context: ctx, Objects: a.objects},
	}
	if a.state.view != nil {
		useLiveMembers(request, a.state)
	}
	verdict := a.judge.Judge(ctx, request)
	if verdict.Unread != nil {
		return cel.Verdict{}, fmt.Errorf("evaluate the admission rules for the machine: %w", verdict.Unread)
	}
	return verdict, nil
}

// withMembers shows the rules a TalosCluster whose status has these members.
type withMembers struct {
	cel.ClusterReader
	members []guard.Member
}

func (w withMembers) Read(target cel.LiveTarget) (any, error) {
	found, err := w.ClusterReader.Read(target)
	if cluster, ok := found.(map[string]any); ok && target.Resource == v1alpha1.ResourceTalosClusters {
		cluster = maps.Clone(cluster) // Reads run beside each other, and share their results.
		setStatusField(cluster, "members", unstructuredMembers(w.members))
		return cluster, err
	}
	return found, err
}

// useLiveMembers replaces the members that the statuses in a request report with the live ones.
func useLiveMembers(request *cel.Request, s *observed) {
	request.Cluster = withMembers{request.Cluster, s.view.Members}
	if target, _, listed := s.target(); listed {
		// machine-delete-is-endpoint compares the peer URLs with the cluster endpoint. The recorded ones may be missing or outdated.
		member := map[string]any{"id": string(etcd.FormatID(target.ID))}
		peerURLs, _, _ := unstructured.NestedSlice(request.OldObject, "status", "etcdMember", "peerURLs")
		for _, url := range target.PeerURLs {
			peerURLs = append(peerURLs, url)
		}
		member["peerURLs"] = peerURLs
		setStatusField(request.OldObject, "etcdMember", member)
	}
}

func setStatusField(object map[string]any, name string, value any) {
	recorded, _ := object["status"].(map[string]any)
	status := map[string]any{}
	maps.Copy(status, recorded)
	status[name], object["status"] = value, status
}

// unstructuredMembers returns a member list in the form of status.members.
func unstructuredMembers(members []guard.Member) []any {
	out := []any{}
	for _, m := range members {
		role := v1alpha1.RoleVoter
		if m.Learner {
			role = v1alpha1.RoleLearner
		}
		out = append(out, map[string]any{
			"name": m.Name, "id": string(etcd.FormatID(m.ID)), "role": string(role), "started": m.Started, "leader": m.Leader, "healthy": m.Healthy,
		})
	}
	return out
}
