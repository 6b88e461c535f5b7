//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/world/script"
)

// refusedMeanwhile asks for another size while a change of a kind is on its way: it must have been
// recorded before the request, and not have ended after it.
func refusedMeanwhile(t *testing.T, e realnode.Etcd, change v1alpha1.ScaleOperationType, rule string, replicas int) {
	t.Helper()
	under := func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err != nil {
			return err
		}
		c := meta.FindStatusCondition(got.Status.Conditions, v1alpha1.ConditionScaleOperationInProgress)
		if c == nil || c.Status != metav1.ConditionTrue || c.Reason != string(change) {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		return nil
	}
	must(t, cluster.Until(within(t, time.Minute), string(change)+" to be recorded", under))
	result, err := shared.Kubectl(t.Context(), "", "scale", "etcd", e.Name, "--dry-run=server", fmt.Sprintf("--replicas=%d", replicas))
	must(t, err)
	if err := under(t.Context()); err != nil {
		t.Fatalf("%s ended before the request for %d replicas was answered, so the answer shows nothing: %v", change, replicas, err)
	}
	if result.Code == 0 || !slices.Equal(script.RulesIn(result.Stderr), []string{rule}) {
		t.Errorf("%d replicas must be refused by %s: exit code %d: %s%s", replicas, rule, result.Code, result.Stdout, result.Stderr)
	}
}

// hold keeps a member's volume from going, as a backup that is being made of it does. Until release
// is called, a change that deletes the volume cannot end.
func hold(t *testing.T, e realnode.Etcd, ordinal int) (release func()) {
	t.Helper()
	const finalizer = "example.com/backup"
	key := client.ObjectKey{Namespace: e.Namespace, Name: fmt.Sprintf("data-%s-%d", e.Name, ordinal)}
	change := func(ctx context.Context, change func(client.Object, string) bool) error {
		return retry.RetryOnConflict(retry.DefaultRetry, func() error {
			claim := &corev1.PersistentVolumeClaim{}
			if err := shared.Client.Get(ctx, key, claim); err != nil {
				return client.IgnoreNotFound(err)
			}
			if !change(claim, finalizer) {
				return nil
			}
			return client.IgnoreNotFound(shared.Client.Update(ctx, claim))
		})
	}
	must(t, change(t.Context(), controllerutil.AddFinalizer))
	release = func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		must(t, change(ctx, controllerutil.RemoveFinalizer))
	}
	t.Cleanup(release) // of a test that failed before
	return release
}

// belongings are the members' IDs and the volumes' UIDs, by name.
func belongings(t *testing.T, e realnode.Etcd) map[string]string {
	t.Helper()
	got, err := e.Get(t.Context())
	must(t, err)
	found := map[string]string{}
	for _, m := range got.Status.Members {
		found[m.Name] = string(m.ID)
	}
	var claims corev1.PersistentVolumeClaimList
	must(t, shared.Client.List(t.Context(), &claims, client.InNamespace(e.Namespace), client.MatchingLabels{"app.kubernetes.io/instance": e.Name}))
	for _, claim := range claims.Items {
		found[claim.Name] = string(claim.UID)
	}
	return found
}

// Three members become five and three again, by an edit of a number, while an application writes.
//
//
func TestScaleUnderWrites(t *testing.T) {
	e := orders(t)
	w := written(t, e)
	before := belongings(t, e)
	kubectl(t, "scale", "etcd", e.Name, "--replicas=5")
	refusedMeanwhile(t, e, v1alpha1.ScaleOut, "scale-in-blocked", 3)
	must(t, e.WaitSettled(within(t, limit), 5))
	goesOn(t, w, 100)
	release := hold(t, e, 4)
	kubectl(t, "scale", "etcd", e.Name, "--replicas=3")
	refusedMeanwhile(t, e, v1alpha1.ScaleIn, "scale-out-blocked", 5)
	release()
	must(t, e.WaitSettled(within(t, limit), 3))
	goesOn(t, w, 100)
	if after := belongings(t, e); !maps.Equal(after, before) || len(after) != 6 {
		t.Errorf("members and volumes are %v, want the three of each from before: %v", after, before)
	}
}

// An Etcd that nobody needs for a while stops, and wakes with all that it had, at the size it had.
//
//
func TestSleepAndWake(t *testing.T) {
	e := orders(t)
	before := belongings(t, e)
	w := written(t, e)
	goesOn(t, w, 100)
	kubectl(t, "scale", "etcd", e.Name, "--replicas=0")
	must(t, cluster.Until(within(t, limit), "the members to be gone", func(context.Context) error {
		if n := len(members(t, e)); n > 0 {
			return fmt.Errorf("%d run: %w", n, errNotYet)
		}
		return nil
	}))
	result, err := shared.Kubectl(t.Context(), "", "scale", "etcd", e.Name, "--replicas=5")
	must(t, err)
	if rules := script.RulesIn(result.Stderr); !slices.Equal(rules, []string{"wake-at-recorded-size"}) {
		t.Errorf("waking at another size must be refused: %d %s%s", result.Code, result.Stdout, result.Stderr)
	}
	kubectl(t, "scale", "etcd", e.Name, "--replicas=3")
	must(t, e.WaitSettled(within(t, limit), 3))
	goesOn(t, w, 100)
	if after := belongings(t, e); !maps.Equal(after, before) {
		t.Errorf("members and volumes are %v, want those from before: %v", after, before)
	}
}
