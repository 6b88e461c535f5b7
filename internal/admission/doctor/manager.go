package doctor

import (
	"context"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/guard/shell"
)

// wanted replicas: with one, a drained node is a gate that refuses everything.
const wantedReplicas = 2

func checkManager(ctx context.Context, c Config) []Finding {
	name := c.Names.Namespace + "/" + c.Names.Deployment
	missing := Finding{Failed, fmt.Sprintf("Deployment %s is missing", name), "Install the manifests: kubectl apply -k manifests/default."}
	deployment, problem := one(ctx, c, "the Deployment "+name, "get deployments.apps in "+c.Names.Namespace, missing,
		func(ctx context.Context) (*appsv1.Deployment, error) {
			return c.Kube.AppsV1().Deployments(c.Names.Namespace).Get(ctx, c.Names.Deployment, metav1.GetOptions{})
		})
	if problem != nil {
		return []Finding{*problem}
	}
	if c.confinement.externalBackupsOnly {
		return []Finding{judgeControllers(deployment)}
	}
	findings, serving := []Finding{judgeReplicas(deployment)}, deployment
	switch webhook, err := read(ctx, c, func(ctx context.Context) (*appsv1.Deployment, error) {
		return c.Kube.AppsV1().Deployments(c.Names.Namespace).Get(ctx, c.Names.WebhookDeployment, metav1.GetOptions{})
	}); {
	case err == nil:
		findings, serving = []Finding{judgeControllers(deployment), judgeReplicas(webhook)}, webhook
		findings[1].Seen = "webhook: " + findings[1].Seen
	case !apierrors.IsNotFound(err):
		findings = append(findings, c.unread("the webhook's Deployment", "get deployments.apps in "+c.Names.Namespace, err))
	}
	budgets, err := read(ctx, c, func(ctx context.Context) (*policyv1.PodDisruptionBudgetList, error) {
		return c.Kube.PolicyV1().PodDisruptionBudgets(c.Names.Namespace).List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return append(findings, c.unread("the PodDisruptionBudgets of "+c.Names.Namespace, "list poddisruptionbudgets.policy in "+c.Names.Namespace, err))
	}
	return append(findings, judgeBudgets(serving, budgets.Items))
}

// judgeControllers is for a manager that does not serve the webhook, and so needs only one replica.
func judgeControllers(d *appsv1.Deployment) Finding {
	ready, asked := d.Status.ReadyReplicas, ptr.Deref(d.Spec.Replicas, 1)
	seen := fmt.Sprintf("controllers: %d of %d replicas are ready", ready, asked)
	remedy := fmt.Sprintf("Check the pods and their logs: %s.", shell.Command("kubectl", "-n", d.Namespace, "describe", "pods"))
	switch {
	case ready == 0:
		return Finding{Failed, seen + ", so clusters may not be repaired or backed up", remedy}
	case ready < asked:
		return Finding{Warning, seen, remedy}
	}
	return Finding{State: OK, Seen: seen}
}

func judgeReplicas(d *appsv1.Deployment) Finding {
	asked := int32(1)
	if d.Spec.Replicas != nil {
		asked = *d.Spec.Replicas
	}
	ready := d.Status.ReadyReplicas
	seen := fmt.Sprintf("%d of %d replicas are ready", ready, asked)
	switch {
	case ready == 0:
		return Finding{Failed, seen + ", so every change that needs the admission webhook is refused",
			fmt.Sprintf("Check the pods and their logs: %s.", shell.Command("kubectl", "-n", d.Namespace, "describe", "pods"))}
	case asked < wantedReplicas:
		return Finding{Warning, seen + "; with a single replica, the webhook is down whenever its Node is drained",
			fmt.Sprintf("Run at least %d replicas: %s.", wantedReplicas,
				shell.Command("kubectl", "-n", d.Namespace, "scale", "deployment", d.Name, fmt.Sprintf("--replicas=%d", wantedReplicas)))}
	case ready < asked:
		return Finding{Warning, seen, fmt.Sprintf("Check the pods that are not ready: %s.", shell.Command("kubectl", "-n", d.Namespace, "get", "pods"))}
	}
	return Finding{State: OK, Seen: seen}
}

func judgeBudgets(d *appsv1.Deployment, budgets []policyv1.PodDisruptionBudget) Finding {
	pods := labels.Set(d.Spec.Template.Labels)
	for _, b := range budgets {
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		if err != nil || !selector.Matches(pods) {
			continue
		}
		if b.Spec.MinAvailable == nil && b.Spec.MaxUnavailable == nil {
			continue
		}
		return Finding{State: OK, Seen: fmt.Sprintf("PodDisruptionBudget %s prevents all replicas from being evicted at once", b.Name)}
	}
	return Finding{Warning, "no PodDisruptionBudget covers the manager's pods, so a drain can evict all of them at once",
		"Install the PDB from the manifests: kubectl apply -k manifests/default."}
}
