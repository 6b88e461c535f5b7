package manager

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/internal/admission/components"
)

// leavesOut is the match condition that leaves out a user, as the manifests write it.
func leavesOut(user string) string { return "request.userInfo.username != '" + user + "'" }

// exemptingPolicies names the policies that leave out the controller.
func exemptingPolicies(identity string) ([]string, error) {
	catalogue, err := cel.Load(rules.FS, ".")
	if err != nil {
		return nil, fmt.Errorf("load the rules: %w", err)
	}
	catalogue.Group = v1alpha1.Group
	policies, _, err := generate.Policies(catalogue, identity)
	if err != nil {
		return nil, fmt.Errorf("generate the policies: %w", err)
	}
	if catalogue, err = components.Load(); err != nil {
		return nil, err
	}
	more, _, err := generate.Policies(catalogue, identity)
	if err != nil {
		return nil, fmt.Errorf("generate the component policies: %w", err)
	}
	var names []string
	for _, p := range append(policies, more...) {
		if len(p.Spec.MatchConditions) > 0 {
			names = append(names, p.Name)
		}
	}
	return names, nil
}

// exempt writes the controller's user name into the match conditions that have the shipped
// one. Tools that change the namespace of the manifests, kustomize among them, change it
// everywhere but in these texts, and the policies would refuse what the controller writes.
func (i *installation) exempt(ctx context.Context) error {
	if i.identity == Defaults().Identity() {
		return nil
	}
	errs := []error{i.exemptFromWebhook(ctx)}
	for _, name := range i.policies {
		errs = append(errs, i.exemptFromPolicy(ctx, name))
	}
	return errors.Join(errs...)
}

func (i *installation) exemptFromWebhook(ctx context.Context) error {
	configurations := i.client.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	live, err := configurations.Get(ctx, i.configuration, metav1.GetOptions{})
	if err != nil {
		return ignoreAbsent(fmt.Errorf("read webhook configuration %s: %w", i.configuration, err))
	}
	var changes []change
	for n, w := range live.Webhooks {
		changes = append(changes, i.changes(fmt.Sprintf("/webhooks/%d", n), w.MatchConditions)...)
	}
	return i.write("webhook configuration "+live.Name, changes, func(patch []byte) error {
		_, err := configurations.Patch(ctx, live.Name, types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
		return err
	})
}

func (i *installation) exemptFromPolicy(ctx context.Context, name string) error {
	policies := i.client.AdmissionregistrationV1().ValidatingAdmissionPolicies()
	live, err := policies.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return ignoreAbsent(fmt.Errorf("read policy %s: %w", name, err))
	}
	return i.write("policy "+name, i.changes("/spec", live.Spec.MatchConditions), func(patch []byte) error {
		_, err := policies.Patch(ctx, name, types.JSONPatchType, patch, metav1.PatchOptions{FieldManager: fieldManager})
		return err
	})
}

// ignoreAbsent passes over what is not installed: each layer can be left out.
func ignoreAbsent(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// change is one operation of a JSON patch.
type change struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value"`
}

// changes puts the controller's user name in the place of the shipped one. A condition that
// somebody has written otherwise is left alone.
func (i *installation) changes(at string, conditions []admissionregistrationv1.MatchCondition) []change {
	var out []change
	for n, c := range conditions {
		if shipped := leavesOut(Defaults().Identity()); c.Expression == shipped {
			path := fmt.Sprintf("%s/matchConditions/%d/expression", at, n)
			out = append(out, change{"test", path, shipped}, change{"replace", path, leavesOut(i.identity)})
		}
	}
	return out
}

func (i *installation) write(what string, changes []change, patch func([]byte) error) error {
	if len(changes) == 0 {
		return nil
	}
	body, err := json.Marshal(changes)
	if err == nil {
		err = patch(body)
	}
	if err != nil {
		return fmt.Errorf("exempt %s in %s: %w", i.identity, what, err)
	}
	i.log.Info("updated the controller's exemption to its user name", "in", what, "user", i.identity)
	return nil
}
