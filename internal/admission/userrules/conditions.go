package userrules

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

// An object's owner can rarely read AdmissionRules, whose status also lists only some objects. The audit therefore reports to
// each object too, in the condition RulesViolated.

// canHaveCondition leaves out operations. Their spec cannot be corrected, and a restore needs the room for its own conditions.
func canHaveCondition(resource string) bool {
	return resource != v1alpha1.ResourceAdmissionRules &&
		resource != v1alpha1.ResourceEtcdOperations && resource != v1alpha1.ResourceTalosOperations
}

// conditionChange sets the condition RulesViolated of an object, or removes it if the message is empty.
type conditionChange struct {
	resource, namespace, name string
	// uid and generation identify the spec that was checked.
	uid        types.UID
	generation int64
	message    string
}

// ruleMessage is a rule's objection to an object.
type ruleMessage struct{ rule, text string }

const furtherRules = "It also violates "

// conditionMessage has the first messages, and the names of further rules. It is empty without violations.
func conditionMessage(violations []ruleMessage) string {
	const maxTexts, maxNames = 3, 3
	if len(violations) == 0 {
		return ""
	}
	var parts, further []string
	for i, v := range violations {
		if suffix := " (" + v.rule + ")"; i < maxTexts {
			parts = append(parts, conditions.Cut(strings.TrimSuffix(v.text, suffix), maxMessage)+suffix)
		} else {
			further = append(further, v.rule)
		}
	}
	if len(further) > 0 {
		parts = append(parts, furtherRules+conditions.List(further, maxNames)+".")
	}
	parts = append(parts, "The AdmissionRules are checked again every minute.")
	return conditions.Cut(strings.Join(parts, " "), conditions.MaxMessage)
}

// mayBeAbout reports whether a message of conditionMessage names a rule, or has a list of further rules, which can be incomplete.
func mayBeAbout(message, rule string) bool {
	return strings.Contains(message, " ("+rule+")") || strings.Contains(message, furtherRules)
}

// storedMessage returns the message of an object's condition RulesViolated, or an empty one.
func storedMessage(object map[string]any) string {
	field, _, _ := unstructured.NestedFieldNoCopy(object, "status", "conditions")
	all, _ := field.([]any)
	for _, c := range all {
		if condition, _ := c.(map[string]any); condition["type"] == v1alpha1.ConditionRulesViolated {
			message, _ := condition["message"].(string)
			return message
		}
	}
	return ""
}

// writeConditions leaves what it has no time for to the next audit. The random order gives each namespace its turn.
func (s *Store) writeConditions(ctx context.Context, changes []conditionChange) (first error) {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	for _, i := range rand.Perm(len(changes)) {
		change := changes[i]
		err := s.writeCondition(ctx, change)
		if ctx.Err() != nil {
			break
		}
		if err != nil && first == nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			first = fmt.Errorf("update the conditions of %s %s/%s: %w", change.resource, change.namespace, change.name, err)
		}
	}
	return first
}

// writeCondition reads the object again, because its controller has probably written the other conditions since the audit.
func (s *Store) writeCondition(ctx context.Context, change conditionChange) error {
	fields, found, err := s.Live.Get(ctx, change.resource, change.namespace, change.name)
	if err != nil || !found || storedMessage(fields) == change.message {
		return err
	}
	var object struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Status   struct {
			Conditions []metav1.Condition `json:"conditions"`
		} `json:"status"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &object); err != nil {
		return err
	}
	if object.Metadata.UID != change.uid || object.Metadata.Generation != change.generation {
		return nil
	}
	if change.message == "" {
		meta.RemoveStatusCondition(&object.Status.Conditions, v1alpha1.ConditionRulesViolated)
	} else {
		meta.SetStatusCondition(&object.Status.Conditions, metav1.Condition{
			Type: v1alpha1.ConditionRulesViolated, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonViolated, Message: change.message,
		})
	}
	patch, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"resourceVersion": object.Metadata.ResourceVersion}, "status": object.Status,
	})
	if err != nil {
		return err
	}
	objects := s.Dynamic.Resource(v1alpha1.GroupVersion.WithResource(change.resource)).Namespace(change.namespace)
	_, err = objects.Patch(ctx, change.name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	return err
}
