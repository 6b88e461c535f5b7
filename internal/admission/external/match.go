package external

import (
	"fmt"
	"path"
	"slices"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/generate"
	"github.com/quorate/quorate/internal/admission/components"
)

// The webhooks. The first two fail closed, and the others open.
const (
	suffix           = ".external.quorate.dev"
	podsWebhook      = "pods" + suffix
	objectsWebhook   = "objects" + suffix
	rolloutsWebhook  = "rollouts" + suffix
	evictionsWebhook = "evictions" + suffix
	updatesWebhook   = "updates" + suffix
	warningsWebhook  = "warnings" + suffix
)

// PodNameLabel is on each pod of a StatefulSet.
const PodNameLabel = appsv1.StatefulSetPodNameLabel

// IsWebhook reports whether a webhook is one of those for ExternalEtcds.
func IsWebhook(w admissionregistrationv1.ValidatingWebhook) bool {
	return strings.HasSuffix(w.Name, suffix)
}

// These expressions give the Route.Keys entry of a request. A name without an ordinal stays whole, so that the pod etcd-client is not
// taken for a replica of etcd. A deletion of a collection has no request.name.
var (
	keyOfEviction = keyOf("request.namespace", "request.name")
	keyOfObject   = "request.resource.resource == 'statefulsets'" +
		"\n? request.namespace + '/' + (oldObject == null ? object : oldObject).metadata.name" +
		"\n: oldObject == null ? " + keyOfEviction +
		"\n: request.resource.resource == 'persistentvolumes'" +
		"\n? " + keyOf("oldObject.spec.?claimRef.?namespace.orValue('')", "oldObject.spec.?claimRef.?name.orValue('')") +
		"\n: " + keyOf("request.namespace", "oldObject.metadata.name")
)

func keyOf(namespace, name string) string {
	return fmt.Sprintf("%[1]s + '/' + %[2]s.substring(0, size(%[2]s) - size(%[2]s.find('[0-9]+$')))", namespace, name)
}

// These conditions stand in for the rules that read the live state, so that other updates pass while the webhook is down.
const (
	isDeletion      = "request.operation == 'DELETE'"
	changesLabel    = "oldObject.metadata.?labels.orValue({}).exists(key, value, object.metadata.?labels[?key] != optional.of(value))"
	lowersReplicas  = "object.spec.?replicas.orValue(0) < oldObject.spec.?replicas.orValue(0)"
	changesReplicas = lowersReplicas + " || object.spec.?ordinals != oldObject.spec.?ordinals" +
		" || object.spec.?persistentVolumeClaimRetentionPolicy != oldObject.spec.?persistentVolumeClaimRetentionPolicy"
	changesPods = "object.spec.?replicas.orValue(0) > oldObject.spec.?replicas.orValue(0)" +
		" || object.spec.?template != oldObject.spec.?template"
	isStatefulSetController = "request.userInfo.username in " +
		"['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']"
)

// group is a set of requests: those that match the rules and the condition.
type group struct {
	rules        []admissionregistrationv1.RuleWithOperations
	condition    string
	isForVolumes bool
}

// Matcher knows which requests for a listed object each webhook must be asked about.
type Matcher struct {
	groups map[string][]group
	// common is the condition for all groups.
	common string
}

// NewMatcher returns the Matcher of an installation whose controller has this user name.
func NewMatcher(controller string) (*Matcher, error) {
	catalogue, err := components.Load()
	if err != nil {
		return nil, err
	}
	var groups []group
	for _, of := range []struct{ resource, liveCondition string }{
		{"v1/pods", isDeletion + " || !has(request.subResource) && " + changesLabel},
		{"v1/persistentvolumeclaims", isDeletion},
		{"apps/v1/statefulsets", "request.operation != 'UPDATE' || " + changesReplicas},
		{"v1/persistentvolumes", isDeletion},
	} {
		g, err := usersGroup(catalogue.ForObjectsOf(true), of.resource, of.liveCondition)
		if err != nil {
			return nil, fmt.Errorf("build the match conditions for the %s of ExternalEtcds: %w", of.resource, err)
		}
		groups = append(groups, g)
	}
	rollouts := group{
		rules:     []admissionregistrationv1.RuleWithOperations{generate.WebhookRule("v1/pods", cel.Main, cel.Delete)},
		condition: "request.resource.resource == 'pods' && " + isDeletion + " && " + isStatefulSetController,
	}
	evictions := group{
		rules:     []admissionregistrationv1.RuleWithOperations{generate.WebhookRule("v1/pods", "eviction", cel.Create)},
		condition: "request.resource.resource == 'pods' && request.operation == 'CREATE'",
	}
	// These are left out if they fail closed for another reason. They include annotated StatefulSets, which also drop dependencies.
	updates := group{
		rules: []admissionregistrationv1.RuleWithOperations{
			generate.WebhookRule("apps/v1/statefulsets", cel.Main, cel.Update), generate.WebhookRule("apps/v1/statefulsets", cel.Scale, cel.Update),
		},
		condition: "request.resource.resource == 'statefulsets' && request.operation == 'UPDATE' && (" + changesPods + ")\n&& !(" +
			groups[2].condition + ")",
	}
	return &Matcher{
		common: "request.userInfo.username != '" + controller + "'",
		groups: map[string][]group{
			podsWebhook: groups[:1], objectsWebhook: groups[1:], rolloutsWebhook: {rollouts}, evictionsWebhook: {evictions},
			updatesWebhook: {updates}, warningsWebhook: append(slices.Clip(groups), rollouts, evictions, updates),
		},
	}, nil
}

// usersGroup returns the requests for a resource that a rule could object to, unless Kubernetes itself sends them.
func usersGroup(c *cel.Catalogue, resource, liveCondition string) (group, error) {
	g := group{isForVolumes: resource == "v1/persistentvolumes"}
	clauses := []string{liveCondition}
	operations := map[string][]cel.Operation{}
	if resource == "apps/v1/statefulsets" { // The webhook judges a creation by the rules for an update.
		operations[cel.Main] = []cel.Operation{cel.Create}
	}
	for _, r := range c.Rules {
		if !slices.Contains(r.AppliesTo(), resource) {
			continue
		}
		for _, subresource := range r.RunsFor() {
			operations[subresource] = append(operations[subresource], r.RunsOn()...)
			clause, err := generate.CouldObject(r, []string{resource}, subresource)
			if err != nil {
				return g, fmt.Errorf("rule %s: %w", r.ID, err)
			}
			if len(r.Live) == 0 {
				clauses = append(clauses, clause)
			}
		}
	}
	for _, subresource := range cel.Subresources() {
		if len(operations[subresource]) > 0 {
			g.rules = append(g.rules, generate.WebhookRule(resource, subresource, operations[subresource]...))
		}
	}
	g.condition = fmt.Sprintf("request.resource.resource == '%s' && request.?subResource != optional.of('eviction')", path.Base(resource))
	for _, condition := range c.Match.For(resource).Conditions {
		g.condition += "\n&& (" + condition.Expression + ")"
	}
	g.condition += "\n&& (" + strings.Join(clauses, "\n|| ") + ")"
	return g, nil
}
