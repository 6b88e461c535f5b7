// Package components connects the rules for the objects that an Etcd is made of (its pods, PVCs,
// StatefulSet and so on) to their webhooks.
//
// The manifests ship these webhooks without rules, so that the API server does not call them. The
// manager of an older release refuses every resource that it does not know, and keeps serving
// during an upgrade. The new manager adds the rules once the old replicas are gone.
package components

import (
	"fmt"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/cel/rules"
)

// NodeWebhook fails open, because no request for a Node may depend on a pod.
const NodeWebhook = "nodes.components.quorate.dev"

// VolumeWebhook is left out where a platform refuses webhooks for cluster-scoped resources.
const VolumeWebhook = "volumes.components.quorate.dev"

// targets has the requests that each webhook judges, by the webhook's name.
var targets = map[string]generate.WebhookTarget{
	"components.quorate.dev":       {},
	"scale.components.quorate.dev": {IsScale: true},
	VolumeWebhook:                  {Resource: "v1/persistentvolumes"},
	NodeWebhook:                    {Resource: "v1/nodes"},
}

// IsWebhook reports whether a webhook is one of those for components.
func IsWebhook(w admissionregistrationv1.ValidatingWebhook) bool {
	_, ok := targets[w.Name]
	return ok
}

// Load returns the rules that this binary carries, for the objects of both Etcds and ExternalEtcds.
func Load() (*cel.Catalogue, error) {
	catalogue, err := cel.Load(rules.FS, rules.Components)
	if err != nil {
		return nil, fmt.Errorf("load the rules for components: %w", err)
	}
	return catalogue, nil
}

// Matches has the requests that each webhook must be asked about, by the webhook's name.
type Matches map[string]generate.WebhookMatch

// LoadMatches returns the matches of an installation whose controller has this user name.
func LoadMatches(controller string) (Matches, error) {
	catalogue, err := Load()
	if err != nil {
		return nil, err
	}
	matches := Matches{}
	for name, target := range targets {
		if matches[name], err = generate.BuiltInWebhookMatch(catalogue.ForObjectsOf(false), target, controller); err != nil {
			return nil, fmt.Errorf("build the match conditions of webhook %s: %w", name, err)
		}
	}
	return matches, nil
}

// Outdated returns the indexes of the component webhooks that match other requests than they should.
func (m Matches) Outdated(webhooks []admissionregistrationv1.ValidatingWebhook) []int {
	var indexes []int
	for i, w := range webhooks {
		live := generate.WebhookMatch{Rules: w.Rules, ObjectSelector: w.ObjectSelector, MatchConditions: w.MatchConditions}
		if wanted, ok := m[w.Name]; ok && !equality.Semantic.DeepEqual(live, wanted) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
