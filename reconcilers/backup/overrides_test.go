package backup

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestOverrideOnTheKeyIsListed(t *testing.T) {
	for _, c := range []struct {
		world  *world
		backup v1alpha1.Backup
		secret string
	}{
		{newWorld(t), &v1alpha1.TalosEtcdBackup{}, "quay-secrets"},
		{newShelf(t).world, &v1alpha1.EtcdBackup{}, "identity"},
		{newExternalShelf(t).world, &v1alpha1.ExternalEtcdBackup{}, "identity"},
	} {
		w, secret := c.world, &corev1.Secret{}
		listedWith := func(value string) []v1alpha1.Override {
			must(t, w.api.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: c.secret}, secret))
			secret.Annotations = map[string]string{v1alpha1.AnnotationSkipProtection: value}
			must(t, w.api.Update(t.Context(), secret))
			_, err := w.r.reconcile(t.Context(), reconcile.Request{NamespacedName: nightly}, emptyLike(c.backup))
			must(t, err)
			stored := emptyLike(c.backup)
			must(t, w.api.Get(t.Context(), nightly, stored))
			return stored.BackupStatus().Overrides
		}
		for range 2 {
			if got := listedWith("true"); len(got) != 1 || got[0].Kind != "Secret" || got[0].Name != c.secret {
				t.Errorf("%T lists %v", c.backup, got)
			}
		}
		if got := listedWith("false"); got != nil || strings.Count(strings.Join(w.events, " "), v1alpha1.EventCheckSkipped) != 1 {
			t.Errorf("%T still lists %v, or has not sent one event: %q", c.backup, got, w.events)
		}
	}
}
