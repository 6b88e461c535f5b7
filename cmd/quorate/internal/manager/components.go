package manager

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// activationInterval is short because the components are unprotected until activate has run.
	activationInterval = 5 * time.Second
	ownPods            = "app.kubernetes.io/name=quorate"
	componentLabel     = "app.kubernetes.io/component"
)

// activate makes the API server call the component webhooks. Package components explains why the
// manifests cannot do that.
func (i *installation) activate(ctx context.Context) error {
	configurations := i.client.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	live, err := configurations.Get(ctx, i.configuration, metav1.GetOptions{})
	if err != nil {
		return ignoreAbsent(fmt.Errorf("read webhook configuration %s: %w", i.configuration, err))
	}
	outdated := i.matches.Outdated(live.Webhooks)
	if len(outdated) == 0 {
		return nil
	}
	pods, err := i.client.CoreV1().Pods(i.namespace).List(ctx, metav1.ListOptions{LabelSelector: ownPods})
	if err != nil {
		return fmt.Errorf("list the manager's pods: %w", err)
	}
	if isRollingOut(pods.Items) {
		return nil
	}
	// A platform may refuse a webhook for Nodes, as GKE Autopilot does. The others must work anyway.
	var errs []error
	for _, n := range outdated {
		at, name := fmt.Sprintf("/webhooks/%d/", n), live.Webhooks[n].Name
		match := i.matches[name]
		patch, err := json.Marshal([]change{
			{"test", at + "name", name}, {"add", at + "rules", match.Rules},
			{"add", at + "objectSelector", match.ObjectSelector}, {"add", at + "matchConditions", match.MatchConditions},
		})
		if err == nil {
			_, err = configurations.Patch(ctx, live.Name, types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("add the rules to webhook %s of configuration %s: %w", name, live.Name, err))
			continue
		}
		i.log.Info("activated a component webhook", "webhook", name)
	}
	return errors.Join(errs...)
}

// isRollingOut reports whether the manager or the webhook has pods of two templates. An older manager
// serves the webhook itself. A Terminating pod counts, because it serves open connections until it has drained.
func isRollingOut(pods []corev1.Pod) bool {
	pods = slices.DeleteFunc(slices.Clone(pods), func(p corev1.Pod) bool {
		return p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
	})
	templates := map[string]string{}
	for _, p := range pods {
		component, template := p.Labels[componentLabel], p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
		if other, seen := templates[component]; seen && other != template {
			return true
		}
		templates[component] = template
	}
	return false
}
