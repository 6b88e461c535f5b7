// Package cached limits what the manager's cache keeps of each object. Anybody who can create a
// ConfigMap or a pod can give it Quorate's labels, and make it larger than a megabyte.
package cached

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/managedfields"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// Sizes in bytes.
const (
	// maxPod is about three times a member's pod with TLS.
	maxPod = 24 << 10
	maxPVC = 4 << 10
	// maxText is for an image or an annotation that is kept.
	maxText = 2 << 10
)

// trimmed marks a pod or a PVC that Reader has to get from the API server. The API server rejects it as
// the key of an annotation, so no real object has it.
const trimmed = " trimmed"

// Trim is a cache's transform. It keeps only what the reconcilers read from the cache, and can be applied twice.
func Trim(in any) (any, error) {
	if o, ok := in.(metav1.Object); ok && o.GetManagedFields() != nil {
		o.SetManagedFields(overrideFields(o))
	}
	switch o := in.(type) {
	case *corev1.ConfigMap:
		return &corev1.ConfigMap{ObjectMeta: identity(o)}, nil
	case *corev1.Service:
		return &corev1.Service{ObjectMeta: identity(o)}, nil
	case *corev1.ServiceAccount:
		return &corev1.ServiceAccount{ObjectMeta: identity(o)}, nil
	case *policyv1.PodDisruptionBudget:
		return &policyv1.PodDisruptionBudget{ObjectMeta: identity(o)}, nil
	case *coordinationv1.Lease:
		return trimLease(o), nil
	case *appsv1.StatefulSet:
		return trimStatefulSet(o), nil
	case *corev1.Pod:
		if o.Size() > maxPod || !isMemberObject(o) {
			return trimPod(o), nil
		}
	case *corev1.PersistentVolumeClaim:
		if o.Size() > maxPVC || !isMemberObject(o) {
			return &corev1.PersistentVolumeClaim{ObjectMeta: marked(identity(o))}, nil
		}
	case *v1alpha1.Etcd:
		o.Spec.Pod, o.Spec.NetworkPolicy, o.Spec.Service, o.Spec.Storage.PVCMetadata = nil, nil, nil, nil
		o.Status.Options.Verified = nil
		if o.Spec.Etcd != nil {
			o.Spec.Etcd.Options = nil
			if auth := o.Spec.Etcd.Auth; auth != nil {
				auth.Users = nil
			}
		}
		trimMetadata(o)
	case metav1.Object: // The CRDs limit the spec and the status of Quorate's other kinds.
		trimMetadata(o)
	}
	return in, nil
}

// overrideFields keeps the field manager of skip-protection, because the object may be gone before a reconcile could
// read it. A cached object must therefore be patched and never updated, which would replace its managedFields.
func overrideFields(o metav1.Object) []metav1.ManagedFieldsEntry {
	if !guard.IsUnprotected(o) {
		return nil
	}
	return managedfields.Only(o, v1alpha1.AnnotationSkipProtection)
}

// isMemberObject reports whether a pod or a PVC is named as those of a member of the Etcd in its labels.
func isMemberObject(o metav1.Object) bool {
	n := render.Names{Etcd: &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: o.GetLabels()[render.LabelInstance]}}}
	for i := range render.MaxOrdinals {
		if o.GetName() == n.Pod(i) || strings.HasSuffix(o.GetName(), "-"+n.Pod(i)) {
			return true
		}
	}
	return false
}

// identity has enough to tell whose an object is, whether it has changed, and who has turned off its protection.
func identity(o metav1.Object) metav1.ObjectMeta {
	out := metav1.ObjectMeta{
		Namespace: o.GetNamespace(), Name: o.GetName(), UID: o.GetUID(), ResourceVersion: o.GetResourceVersion(), Generation: o.GetGeneration(),
		CreationTimestamp: o.GetCreationTimestamp(), DeletionTimestamp: o.GetDeletionTimestamp(),
		Labels: pick(o.GetLabels(), render.LabelName, render.LabelInstance, render.LabelManagedBy, appsv1.ControllerRevisionHashLabelKey),
	}
	if guard.IsUnprotected(o) {
		out.Annotations, out.ManagedFields = map[string]string{v1alpha1.AnnotationSkipProtection: "true"}, o.GetManagedFields()
	}
	if owner := metav1.GetControllerOfNoCopy(o); owner != nil {
		out.OwnerReferences = []metav1.OwnerReference{{
			APIVersion: cut(owner.APIVersion, 253), Kind: cut(owner.Kind, 63), Name: cut(owner.Name, 253), UID: types.UID(cut(string(owner.UID), 63)), Controller: new(true),
		}}
	}
	return out
}

func marked(m metav1.ObjectMeta) metav1.ObjectMeta {
	metav1.SetMetaDataAnnotation(&m, trimmed, "true")
	return m
}

// trimLease keeps the owner of the reservations, which is no controller.
func trimLease(lease *coordinationv1.Lease) *coordinationv1.Lease {
	if len(lease.OwnerReferences) > 0 {
		lease.OwnerReferences[0].Controller = new(true)
	}
	return &coordinationv1.Lease{ObjectMeta: identity(lease)}
}

// trimStatefulSet and trimPod keep what the canary reads of other Etcds.
func trimStatefulSet(set *appsv1.StatefulSet) *appsv1.StatefulSet {
	out := &appsv1.StatefulSet{ObjectMeta: identity(set)}
	out.Annotations = labels.Merge(out.Annotations, pick(set.Annotations, render.CanaryAnnotation))
	out.Spec.Template.Annotations = pick(set.Spec.Template.Annotations,
		render.TemplateHashAnnotation, render.AgentImageAnnotation, render.EtcdImageAnnotation)
	out.Spec.Template.Spec = images(set.Spec.Template.Spec)
	out.Status.ObservedGeneration, out.Status.UpdateRevision = set.Status.ObservedGeneration, cut(set.Status.UpdateRevision, 253)
	return out
}

func trimPod(pod *corev1.Pod) *corev1.Pod {
	out := &corev1.Pod{ObjectMeta: marked(identity(pod)), Spec: images(pod.Spec)}
	if conditions.IsPodReady(pod) {
		out.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	return out
}

func images(spec corev1.PodSpec) (out corev1.PodSpec) {
	for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
		if render.IsMemberContainer(c.Name) {
			out.Containers = append(out.Containers, corev1.Container{Name: c.Name, Image: cut(c.Image, maxText)})
		}
	}
	return out
}

// trimMetadata replaces the labels and annotations with hashes, which change when they do and so
// still start a reconcile.
func trimMetadata(o metav1.Object) {
	if _, done := o.GetAnnotations()[trimmed]; done {
		return
	}
	hash := func(m map[string]string) string {
		return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q", m)))
	}
	annotations := pick(o.GetAnnotations(), v1alpha1.AnnotationAllowJoinFrom)
	annotations[trimmed] = hash(o.GetAnnotations())
	o.SetAnnotations(annotations)
	o.SetLabels(map[string]string{trimmed: hash(o.GetLabels())})
	o.SetManagedFields(nil)
	o.SetFinalizers(nil)
	o.SetOwnerReferences(nil)
}

// pick leaves out a long value, because its beginning could mean something else.
func pick(from map[string]string, keys ...string) map[string]string {
	out := map[string]string{}
	for _, key := range keys {
		if value, ok := from[key]; ok && len(value) <= maxText {
			out[key] = value
		}
	}
	return out
}

// cut copies, because a substring would keep the whole text in memory.
func cut(text string, most int) string { return strings.Clone(conditions.Cut(text, most)) }
