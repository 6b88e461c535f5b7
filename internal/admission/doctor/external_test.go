package doctor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/manifests"
)

// oneList answers every list alike.
type oneList struct {
	kube.Reader
	items []any
	err   error
}

func (l oneList) List(context.Context, string, string) ([]any, error) { return l.items, l.err }

func TestExternalEtcds(t *testing.T) {
	const denying, warning = `{type: Protected, status: "True", reason: Protected}`, `{type: Protected, status: "True", reason: OnlyWarning}`
	for _, tc := range []struct {
		action, condition string
		hasPolicies       bool
		err               error
		state             State
		seen, excluded    string
	}{
		{"Deny", denying, true, nil, OK, "1 ExternalEtcd is protected", ""},
		{"Deny", denying, true, nil, OK, "1 ExternalEtcd is protected", "kube-system"},
		{"Deny", denying, true, nil, Failed, "differs from this version's in matchResources", "shop"},
		{"Deny", denying, false, nil, Failed, "policy quorate-external-deny is missing", ""},
		{"Warn", warning, true, nil, Warning, "only get a warning for these ExternalEtcds: shop/milvus", ""},
		{"Warn", warning, false, nil, Failed, "policy quorate-external-warn is missing", ""},
		{"Deny", `{type: Protected, status: "False"}`, false, nil, Warning, "not protected: shop/milvus", ""},
		{"Deny", "", true, nil, Warning, "not protected: shop/milvus", ""},
		{"Deny", denying, true, errors.New("boom"), Unknown, "externaletcds could not be read: boom", ""},
	} {
		c := healthy(t)
		for _, action := range []string{"Deny", "Warn"} {
			policy, binding, err := manifests.LoadExternalProtection(action)
			if err == nil && tc.excluded != "" {
				binding.Spec.MatchResources = decode[admissionregistrationv1.MatchResources](t,
					"namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: ["+tc.excluded+"]}]}")
			}
			if err == nil && tc.hasPolicies {
				err = errors.Join(c.kube.Tracker().Add(policy), c.kube.Tracker().Add(binding))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		object := decode[map[string]any](t,
			"{metadata: {namespace: shop, name: milvus}, spec: {action: "+tc.action+"}, status: {conditions: ["+tc.condition+"]}}")
		c.config.Rules = oneList{items: []any{*object}, err: tc.err}
		check := checkOf("", checkComponents(t.Context(), c.config.withDefaults()))
		if check.State != tc.state || !slices.ContainsFunc(check.Findings, func(f Finding) bool { return strings.Contains(f.Seen, tc.seen) }) {
			t.Errorf("got %+v, want %s with %q", check, tc.state, tc.seen)
		}
	}
}
