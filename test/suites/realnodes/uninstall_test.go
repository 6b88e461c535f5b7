//go:build linux

package realnodes

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world/script"
)

// Quorate taken out again, as the documentation says, leaves every etcd running and every Etcd
// declared, however often it is said; installed again, it goes on where it was.
func TestUninstallAndInstallAgain(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	before := starts(t, e.Namespace)
	for _, attempt := range []string{"with a manager", "without one"} {
		result, err := shared.Kubectl(within(t, limit), "", "delete", "-k", manifests(), "--ignore-not-found")
		must(t, err)
		t.Logf("%s, kubectl delete -k ends with %d:\n%s%s", attempt, result.Code, result.Stdout, result.Stderr)
		if rules := script.RulesIn(result.Stderr); !slices.Equal(rules, []string{"delete-wants-annotation"}) {
			t.Fatalf("%s: the end of all Etcds must be refused, and nothing else: %v", attempt, rules)
		}
		for _, kept := range []string{"etcds.quorate.dev", "talosmachines.quorate.dev", "quorate-system", "quorate-etcd"} {
			if !strings.Contains(result.Stderr, kept+" is refused") {
				t.Errorf("%s: %s is not kept", attempt, kept)
			}
		}
		if shared.Deployed(t.Context(), "quorate-system", "quorate-manager") == nil {
			t.Error("the manager is still there")
		}
	}
	goesOn(t, w, 100)
	if _, err := e.Get(t.Context()); err != nil {
		t.Errorf("the Etcd is gone: %v", err)
	}
	install(t)
	must(t, cluster.Until(within(t, limit), "the protection to be made anew", func(ctx context.Context) error {
		policy := &admissionregistrationv1.ValidatingAdmissionPolicy{}
		err := shared.Client.Get(ctx, client.ObjectKey{Name: "quorate-protection"}, policy)
		if err == nil && policy.DeletionTimestamp != nil {
			err = errNotYet
		}
		return err
	}))
	must(t, e.WaitSettled(within(t, limit), 3))
	goesOn(t, w, 50)
	if now := starts(t, e.Namespace); !maps.Equal(now, before) {
		t.Errorf("members were restarted: %v became %v", before, now)
	}
	// What the refusal says deletes a definition after all.
	const unused = "talosoperations.quorate.dev"
	kubectl(t, "annotate", "crd", unused, "quorate.dev/allow-delete=true")
	kubectl(t, "delete", "crd", unused)
	install(t)
}
