package etcd

import (
	"context"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// The old members start with the write stop's alarm in their data, which each minor version of etcd handles in its own way.
func TestOldClusterServesAgainAtTheDeadline(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"3.5.35", "3.6.16", version} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := &plant{t: t, ns: newNamespace(t), name: "main"}
			p.create(3, ofRelease(release))
			old := p.oneLineage(3)
			p.put("before")
			p.backUp().take()

			seed := types.NamespacedName{Namespace: p.ns, Name: "main-seed"}
			hold(seed, true)
			t.Cleanup(func() { hold(seed, false) })
			// Excluding a healthy member prevents the staging.
			p.quorate(restoreLine+" --write-stop-deadline 45s --without "+p.pod(2), 1, "not in place 45s after", "has reached its deadline of 45s")
			if p.oneLineage(3) != old {
				t.Fatal("the cluster was replaced")
			}
			etcd := p.client()
			p.until("a write", func(*v1alpha1.Etcd) error {
				ctx, cancel := context.WithTimeout(t.Context(), putTimeout)
				defer cancel()
				_, err := etcd.Put(ctx, "after the deadline", "")
				return err
			})
			p.kept()

			hold(seed, false)
			var operations v1alpha1.EtcdOperationList
			must(t, admin.List(t.Context(), &operations, client.InNamespace(p.ns)))
			_, command, _ := strings.Cut(operations.Items[0].Status.Message, "run: quorate ")
			p.quorate(command, 0, "not in place 1m30s after", "completed")
			if p.oneLineage(3) == old {
				t.Error("the printed command has not replaced the cluster")
			}
			p.kept()
		})
	}
}
