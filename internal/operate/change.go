package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Change is something that a person asks of the API server after reading what it does.
type Change struct {
	// Effect says what it does, in whole sentences.
	Effect string

	send func(ctx context.Context, kube client.Client, dry bool) error
}

// Send makes the change.
func (c Change) Send(ctx context.Context, kube client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	return c.send(ctx, kube, false)
}

// Try returns the verdict of authorization and admission, and changes nothing.
func (c Change) Try(ctx context.Context, kube client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	return c.send(ctx, client.NewDryRunClient(kube), true)
}

func patchOf(effect string, changed client.Object, patch client.Patch) Change {
	return Change{effect, func(ctx context.Context, kube client.Client, _ bool) error {
		return kube.Patch(ctx, changed.DeepCopyObject().(client.Object), patch)
	}}
}

// Scale sets the number of an Etcd's members, as kubectl scale does.
func Scale(e *v1alpha1.Etcd, to int32) Change {
	from := ptr.Deref(e.Spec.Replicas, 0)
	effect := fmt.Sprintf("The Etcd scales out from %d to %d members. New members join one at a time.", from, to)
	switch {
	case to == from:
		effect = "Nothing changes."
	case to == 0:
		effect = "The Etcd hibernates: all members stop, and clients cannot connect. The PVCs are kept."
	case from == 0:
		effect = "The Etcd resumes from hibernation: its members start from their PVCs."
	case to < from:
		effect = fmt.Sprintf("The Etcd scales in from %d to %d members. Members are removed one at a time, with their PVCs.", from, to)
	}
	return Change{effect, func(ctx context.Context, kube client.Client, _ bool) error {
		patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, to))
		return kube.SubResource("scale").Patch(ctx, e.DeepCopy(), patch, client.WithSubResourceBody(&autoscalingv1.Scale{}))
	}}
}

// wantsAnnotation ends the refusal of a deletion that nobody has said to be meant.
const wantsAnnotation = "(machine-delete-wants-annotation)"

// DeleteMachine says by the annotation that a machine's deletion is meant, and deletes it. A
// deletion that fails leaves the machine as protected as it was.
func DeleteMachine(m *v1alpha1.TalosMachine) Change {
	return Change{deletionOf(m), func(ctx context.Context, kube client.Client, dry bool) error {
		meant := m.DeepCopy()
		metav1.SetMetaDataAnnotation(&meant.ObjectMeta, v1alpha1.AnnotationAllowDelete, "true")
		if err := kube.Patch(ctx, meant.DeepCopy(), client.MergeFrom(m)); err != nil {
			return err
		}
		err := kube.Delete(ctx, meant.DeepCopy(), client.Preconditions{UID: &m.UID})
		switch {
		case err == nil:
			return nil
		case dry:
			// A dry run has stored no annotation. The gate names every rule that refuses.
			return withoutCause(err, wantsAnnotation)
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RequestTimeout)
		defer cancel()
		if undone := client.IgnoreNotFound(kube.Patch(ctx, m.DeepCopy(), client.MergeFrom(meant))); undone != nil {
			return fmt.Errorf("%s The annotation %s could not be removed from the TalosMachine: %w", strings.Join(Reasons(err), " "), v1alpha1.AnnotationAllowDelete, undone)
		}
		return err
	}}
}

// causesOf returns the details of a refusal by rules, and nil for any other error.
func causesOf(err error) *metav1.StatusDetails {
	if s, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsInvalid(err) && s.ErrStatus.Details != nil && len(s.ErrStatus.Details.Causes) > 0 {
		return s.ErrStatus.Details
	}
	return nil
}

// withoutCause takes one rule out of a refusal, and returns nil if no other one refuses.
func withoutCause(err error, rule string) error {
	if details := causesOf(err); details != nil {
		details.Causes = slices.DeleteFunc(details.Causes, func(c metav1.StatusCause) bool { return strings.HasSuffix(c.Message, rule) })
		if len(details.Causes) == 0 {
			return nil
		}
	}
	return err
}

// Reasons are the sentences of each rule that refuses, word for word, or else the error's text.
func Reasons(err error) (out []string) {
	details := causesOf(err)
	if details == nil {
		return []string{err.Error()}
	}
	for _, c := range details.Causes {
		out = append(out, strings.TrimPrefix(c.Message, "Forbidden: "))
	}
	return out
}
