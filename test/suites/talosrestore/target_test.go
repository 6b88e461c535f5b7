package talosrestore

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/restoreworld"
)

// Neither the time nor the latest state is in a snapshot. The latest state may contain its own operation.
func TestRestoreToATarget(t *testing.T) {
	must(t, shared.Ready(within(t)))
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
	record := func(ctx context.Context, settings string) error {
		return shared.Client.Patch(ctx, backup.DeepCopy(), client.RawPatch(types.MergePatchType, []byte(`{"spec":{"continuous":`+settings+`}}`)))
	}
	must(t, record(within(t), `{"interval":"5s"}`))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		defer cancel()
		must(t, record(ctx, "null"))
	})
	// recorded returns a time after all writes so far, once that can be restored.
	recorded := func() time.Time {
		at := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
		must(t, cluster.Until(within(t), "the recording", func(ctx context.Context) error {
			err := shared.Client.Get(ctx, client.ObjectKeyFromObject(backup), backup)
			if c := backup.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(at)) {
				err = fmt.Errorf("%w: %+v, %+v", errNotYet, c, backup.Status.Conditions)
			}
			return err
		}))
		return at
	}
	restoreTo := func(name string, target v1alpha1.RestoreTarget) string {
		order := restoreworld.Order(name, restoreworld.Backup, "")
		order.Spec.EtcdRestore.Target = &target
		must(t, shared.Client.Create(within(t), order))
		done, err := shared.Completed(within(t), name)
		must(t, err)
		if done.Spec.EtcdRestore.Target == nil {
			t.Errorf("the recreated operation has no target: %+v", done.Spec.EtcdRestore)
		}
		must(t, shared.Ready(within(t)))
		t.Log(done.Status.EtcdRestore.Message)
		return done.Status.EtcdRestore.Message
	}

	recorded()
	must(t, shared.Write(within(t), "recorded", "before"))
	moment := recorded()
	must(t, shared.Delete(within(t), "recorded"))
	must(t, shared.Write(within(t), "too-late", "after"))
	recorded()
	if result := restoreTo("to-a-time", v1alpha1.RestoreTarget{Time: &metav1.Time{Time: moment}}); !strings.Contains(result, "("+moment.Format(time.RFC3339)+")") {
		t.Errorf("the result does not name the time %s", moment)
	}
	has(t, "recorded", "before")
	has(t, "too-late", "")

	recorded()
	must(t, shared.Write(within(t), "recorded", "last"))
	recorded()
	restoreTo("to-the-latest", v1alpha1.RestoreTarget{Latest: true})
	has(t, "recorded", "last")
}
