package webhooks

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard/members"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/base/parallel"
)

// externalEtcds returns those ExternalEtcds of a namespace for which isAffected is true. Of several for one StatefulSet, it returns the
// one that protects most, so that copies cannot use up the time of a request for a Node.
func (g *Gate) externalEtcds(ctx context.Context, namespace string, isAffected func(*v1alpha1.ExternalEtcd) bool) ([]affected, error) {
	items, err := g.live.List(ctx, v1alpha1.ResourceExternalEtcds, namespace)
	if apierrors.IsNotFound(err) { // A restore of Kubernetes may have removed the CRD.
		return nil, nil
	}
	var found []affected
	for _, item := range items {
		a := affected{external: &v1alpha1.ExternalEtcd{}}
		a.object, _ = item.(map[string]any)
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(a.object, a.external); err != nil {
			return nil, fmt.Errorf("decode an ExternalEtcd: %w", err)
		}
		if a.ObjectKey = client.ObjectKeyFromObject(a.external); a.external.Status.StatefulSet != nil && isAffected(a.external) {
			found = append(found, a)
		}
	}
	weakness := func(a affected) string {
		return fmt.Sprint(a.isOnlyWarned(), a.external.Status.MembersCheckedAt.IsZero(), a.Name)
	}
	slices.SortFunc(found, func(a, b affected) int {
		return cmp.Or(cmp.Compare(a.external.Spec.StatefulSetRef.Name, b.external.Spec.StatefulSetRef.Name), cmp.Compare(weakness(a), weakness(b)))
	})
	return slices.CompactFunc(found, func(a, b affected) bool { return a.external.Spec.StatefulSetRef == b.external.Spec.StatefulSetRef }), err
}

// externalEtcdsOf returns the ExternalEtcds that protect a pod, a PVC or a StatefulSet.
func (g *Gate) externalEtcdsOf(ctx context.Context, resource, namespace, name string) ([]affected, error) {
	return g.externalEtcds(ctx, namespace, func(e *v1alpha1.ExternalEtcd) bool {
		switch resource {
		case podResource:
			return external.HasPod(e, name)
		case pvcResource:
			return external.HasPVC(e, name)
		}
		return resource == statefulSetResource && e.Spec.StatefulSetRef.Name == name
	})
}

// externalEtcdsOnNode looks for ExternalEtcds only in the namespaces that have a StatefulSet's pod on the Node.
func (g *Gate) externalEtcdsOnNode(ctx context.Context, node string) (all []affected, _ error) {
	pods, err := g.podsOnNode(ctx, node, external.PodNameLabel+",app.kubernetes.io/managed-by!=quorate")
	names := map[string][]string{}
	for _, pod := range pods {
		names[pod.GetNamespace()] = append(names[pod.GetNamespace()], pod.GetName())
	}
	for namespace, names := range names {
		found, err := g.externalEtcds(ctx, namespace, func(e *v1alpha1.ExternalEtcd) bool {
			return slices.ContainsFunc(names, func(name string) bool { return external.HasPod(e, name) })
		})
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, err
}

// readExternal returns the variable live of cel/rules/components/shared.yaml. The status may not know the pods that a request is about.
func readExternal(from cel.ClusterReader, b budget, a affected, requested []string) (map[string]any, error) {
	e := a.external
	targets := []cel.LiveTarget{
		{Resource: statefulSetResource, Namespace: e.Namespace, Name: e.Spec.StatefulSetRef.Name},
		{Resource: podResource, Namespace: e.Namespace, Selector: e.Status.StatefulSet.Selector},
	}
	for _, name := range external.KnownPVCs(e, requested...) {
		targets = append(targets, cel.LiveTarget{Resource: pvcResource, Namespace: e.Namespace, Name: name})
	}
	values, errs := make([]any, len(targets)), make([]error, len(targets))
	parallel.For(len(targets), func(i int) { values[i], errs[i] = from.Read(targets[i]) })
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return nil, unread(b, map[cel.LiveTarget]error{targets[i]: errs[i]})
	}
	pods, _ := values[1].([]any)
	pods = slices.DeleteFunc(slices.Clone(pods), func(item any) bool {
		pod, _ := item.(map[string]any)
		return !external.HasPod(e, metadataString(pod, "name"))
	})
	pvcs := slices.DeleteFunc(values[2:], func(pvc any) bool { return pvc == nil })
	return map[string]any{"etcd": nil, "external": a.object, "statefulSet": values[0], "pods": pods, "pvcs": pvcs}, nil
}

// podsOf returns the pod of a request, or those that a StatefulSet wants before and after it.
func podsOf(r *cel.Request) (names []string) {
	if r.Resource != statefulSetResource {
		return []string{metadataString(r.OldObject, "name")}
	}
	return append(members.PodNames(statefulSetIn(r.OldObject)), members.PodNames(statefulSetIn(r.Object))...)
}

// statefulSetIn returns an empty StatefulSet for an object that is none. The rules refuse such a request.
func statefulSetIn(object map[string]any) *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(object, set)
	return set
}

// onlyWarning turns the outcome for an ExternalEtcd with the action Warn into an admission.
func onlyWarning(v cel.Verdict, err error) cel.Verdict {
	if err != nil {
		no := asRefusal(err)
		v.Findings = []cel.Finding{{Rule: no.id, Outcome: cel.Deny, Message: no.message}}
	}
	admitted := cel.Verdict{Outcome: cel.Allow, Warnings: v.Warnings}
	for _, f := range v.Findings {
		message := fieldError(f).Detail
		admitted.Warnings = append(admitted.Warnings, "Admitted only because the ExternalEtcd has spec.action Warn. "+message)
		admitted.Bypasses = append(admitted.Bypasses, cel.Bypass{Type: cel.ByWarning, Rule: f.Rule, Message: message})
	}
	return admitted
}

func (r *reviewRequest) isEviction() bool {
	return r.isExternal && r.Resource == metav1.GroupVersionResource{Version: "v1", Resource: "pods"} && r.SubResource == "eviction"
}

// judgeEviction judges the deletion of the pod. Each refusal is a 429, which is the only one after which a drain tries again.
func (g *Gate) judgeEviction(ctx context.Context, b budget, r *reviewRequest) *admissionv1.AdmissionResponse {
	reading, cancel := b.bound(ctx)
	defer cancel()
	pod, isFound, err := g.live.Get(reading, podResource, r.Namespace, r.Name)
	// kubectl drain --dry-run=server says so only inside the Eviction.
	dryRun, _, _ := unstructured.NestedSlice(r.Object, "deleteOptions", "dryRun")
	r.Operation, r.SubResource, r.Object, r.OldObject, r.Options = string(cel.Delete), cel.Main, nil, pod, nil
	r.DryRun, r.wasEviction = r.DryRun || len(dryRun) > 0, true
	response := &admissionv1.AdmissionResponse{Allowed: true}
	if err != nil {
		err = unread(b, map[cel.LiveTarget]error{{Resource: podResource, Namespace: r.Namespace, Name: r.Name}: err})
	} else if isFound {
		response, err = g.verdict(ctx, b, r)
	}
	if err != nil {
		response = g.turnAway(r, err)
	}
	if status := response.Result; status != nil {
		status.Code, status.Reason = http.StatusTooManyRequests, metav1.StatusReasonTooManyRequests
		status.Message = strings.TrimPrefix(status.Message, fmt.Sprintf("Pod %q is invalid: metadata.name: Forbidden: ", r.Name))
	}
	return response
}
