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

// Change is a write to the API server, with a description that the user reads before confirming it.
type Change struct {
	// Effect describes the change in complete sentences.
	Effect string

	send func(ctx context.Context, kube client.Client, dry bool) error
}

// Send makes the change.
func (c Change) Send(ctx context.Context, kube client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	return c.send(ctx, kube, false)
}

// DryRun checks the change against authorization and admission, without making it.
func (c Change) DryRun(ctx context.Context, kube client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	return c.send(ctx, client.NewDryRunClient(kube), true)
}

// Refused returns a change with the same effect that always fails, because of something that admission does not check.
func (c Change) Refused(why string) Change {
	return Change{c.Effect, func(context.Context, client.Client, bool) error { return errors.New(why) }}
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

// wantsAnnotation ends the message of the rule that refuses to delete a machine without the allow-delete annotation.
const wantsAnnotation = "(machine-delete-wants-annotation)"

// DeleteMachine sets the allow-delete annotation and deletes a machine. If the deletion fails, it restores the
// annotation, so that the machine stays protected.
func DeleteMachine(m *v1alpha1.TalosMachine) Change {
	return Change{deletionEffect(m), func(ctx context.Context, kube client.Client, dry bool) error {
		annotated := m.DeepCopy()
		metav1.SetMetaDataAnnotation(&annotated.ObjectMeta, v1alpha1.AnnotationAllowDelete, "true")
		if err := kube.Patch(ctx, annotated.DeepCopy(), client.MergeFrom(m)); err != nil {
			return err
		}
		err := kube.Delete(ctx, annotated.DeepCopy(), client.Preconditions{UID: &m.UID})
		switch {
		case err == nil:
			return nil
		case dry:
			// A dry run does not store the annotation, so ignore that rule. The webhook lists every other rule that refuses.
			return withoutCause(err, wantsAnnotation)
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RequestTimeout)
		defer cancel()
		if undoErr := client.IgnoreNotFound(kube.Patch(ctx, m.DeepCopy(), client.MergeFrom(annotated))); undoErr != nil {
			return fmt.Errorf("%s The annotation %s could not be removed from the TalosMachine: %w", strings.Join(Reasons(err), " "), v1alpha1.AnnotationAllowDelete, undoErr)
		}
		return err
	}}
}

// causesOf returns the details of a refusal by admission rules, and nil for any other error.
func causesOf(err error) *metav1.StatusDetails {
	if s, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsInvalid(err) && s.ErrStatus.Details != nil && len(s.ErrStatus.Details.Causes) > 0 {
		return s.ErrStatus.Details
	}
	return nil
}

// withoutCause removes one rule from a refusal, and returns nil if no other rule refuses.
func withoutCause(err error, rule string) error {
	if details := causesOf(err); details != nil {
		details.Causes = slices.DeleteFunc(details.Causes, func(c metav1.StatusCause) bool { return strings.HasSuffix(c.Message, rule) })
		if len(details.Causes) == 0 {
			return nil
		}
	}
	return err
}

// Reasons returns the message of each rule that refused a request, or else the error's text.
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
