//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// Both backups choose the same name at each tick, and the larger one finishes its upload later.
func TestTwoBackupsShareAPrefix(t *testing.T) {
	const ticks = 5
	small, large := ordersIn(t, "small"), ordersIn(t, "large")
	writeRepeatedly(t, large, "/filler", strings.Repeat("x", 1_000_000), 30)
	startStore(t)
	address := kubectl(t, "get", "pod/store", "-o", "jsonpath={.status.podIP}") // The CLI runs where no Service name resolves.
	sharedStore := strings.Replace(store, "store.default.svc", address, 1)
	for _, e := range []realnode.Etcd{small, large} {
		identity, err := age.GenerateX25519Identity()
		must(t, err)
		vault := &corev1.Secret{}
		must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "vault"}, vault))
		vault.ObjectMeta = metav1.ObjectMeta{Namespace: e.Namespace, Name: vault.Name}
		vault.Data[v1alpha1.KeyIdentity] = []byte(identity.String())
		must(t, shared.Client.Create(t.Context(), vault))
		kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: minutely}
spec: {etcdRef: {name: orders}, schedule: "* * * * *", `+sharedStore+`}`, "-n", e.Namespace, "apply", "-f", "-")
	}
	ctx := within(t, (ticks+3)*time.Minute)
	seconds, contested := map[int64]bool{}, 0
	for _, e := range []realnode.Etcd{large, small} {
		var b v1alpha1.EtcdBackup
		must(t, cluster.UntilStable(ctx, "the snapshots of "+e.Namespace, func(ctx context.Context) error {
			err := shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "minutely"}, &b)
			if err == nil && len(b.Status.Snapshots) < ticks {
				err = fmt.Errorf("%w: %d snapshots, %+v", errNotYet, len(b.Status.Snapshots), b.Status.Conditions)
			}
			return err
		}))
		for _, kind := range []string{v1alpha1.ConditionSnapshotsVanished, v1alpha1.ConditionSnapshotsUnproved} {
			if c := meta.FindStatusCondition(b.Status.Conditions, kind); c != nil {
				t.Errorf("the backup in %s reports: %s", e.Namespace, c.Message)
			}
		}
		for _, s := range b.Status.Snapshots {
			typeLine(t, fmt.Sprintf("quorate backup verify -n %s minutely --snapshot %s", e.Namespace, s.Name))
			if seconds[s.Time.Unix()] {
				contested++
			}
			seconds[s.Time.Unix()] = true
		}
	}
	t.Logf("the backups began in the same second at %d ticks", contested)
	if contested == 0 {
		t.Error("the backups never chose the same name")
	}
}
