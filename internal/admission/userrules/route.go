package userrules

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
)

// WebhookName names the webhook that gets the requests which the main webhook skips: updates of
// labels and annotations, and deletions. It has rules only for what an AdmissionRule needs, so that
// such requests otherwise succeed while the webhook is down. No request goes to both webhooks.
const WebhookName = "own-rules.gate.quorate.dev"

// IsWebhook reports whether a webhook is the one named WebhookName.
func IsWebhook(w admissionregistrationv1.ValidatingWebhook) bool { return w.Name == WebhookName }

func webhookRules(entries []entry) (rules []admissionregistrationv1.RuleWithOperations) {
	for _, operation := range []cel.Operation{cel.Update, cel.Delete} {
		resources := map[string]bool{}
		for _, e := range entries {
			if r := e.compiled.Rule; slices.Contains(r.RunsOn(), operation) {
				resources[r.Resource] = true
			}
		}
		if operation == cel.Delete {
			delete(resources, v1alpha1.ResourceTalosMachines) // The main webhook gets these deletions.
		}
		if len(resources) > 0 {
			rules = append(rules, admissionregistrationv1.RuleWithOperations{
				Operations: []admissionregistrationv1.OperationType{admissionregistrationv1.OperationType(operation)},
				Rule: admissionregistrationv1.Rule{
					APIGroups: []string{v1alpha1.Group}, APIVersions: []string{v1alpha1.GroupVersion.Version},
					Resources: slices.Sorted(maps.Keys(resources)), Scope: new(admissionregistrationv1.NamespacedScope),
				},
			})
		}
	}
	return rules
}

// route gives the webhook the rules that the AdmissionRules need.
func (a *Auditor) route(ctx context.Context, entries []entry) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	configurations := a.Store.Client.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	live, err := configurations.Get(ctx, a.Configuration, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read webhook configuration %s: %w", a.Configuration, err)
	}
	i, wanted := slices.IndexFunc(live.Webhooks, IsWebhook), webhookRules(entries)
	if i < 0 {
		return fmt.Errorf("%w: %s has no webhook %s", errNoWebhook, live.Name, WebhookName)
	}
	if equality.Semantic.DeepEqual(live.Webhooks[i].Rules, wanted) {
		return nil
	}
	patch, err := json.Marshal(map[string]any{
		// The resourceVersion also keeps the patch from adding a webhook that was just removed.
		"metadata": map[string]any{"resourceVersion": live.ResourceVersion},
		"webhooks": []any{map[string]any{"name": WebhookName, "rules": wanted}},
	})
	if err == nil {
		_, err = configurations.Patch(ctx, live.Name, types.StrategicMergePatchType, patch, metav1.PatchOptions{FieldManager: "quorate"})
	}
	if err != nil {
		return fmt.Errorf("set the rules of webhook %s: %w", WebhookName, err)
	}
	return nil
}

var errNoWebhook = errors.New("the webhook configuration is of an older version")
