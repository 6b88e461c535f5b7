package gate

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestTooManyBackupsHoldUpOnlyWhomTheyConcern(t *testing.T) {
	for _, cluster := range []string{"mill", "factory"} {
		var backups []client.Object
		for i := range maxBackups + 1 {
			backups = append(backups, backup(fmt.Sprint("b", i), cluster))
		}
		w := newWorld(t, backups...)
		for namespace, isRefused := range map[string]bool{"plant": true, "shop": w.is[cluster] == Here} {
			why, err := w.gate.Wait(t.Context(), namespace, cluster)
			if why != "" || (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "more than 1000 TalosEtcdBackups") {
				t.Errorf("backups of %s, an act in %s: got %q, %v", cluster, namespace, why, err)
			}
		}
	}
}
