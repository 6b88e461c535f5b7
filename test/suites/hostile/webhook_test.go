package hostile

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

func start(t *testing.T, options world.Options) (*world.World, client.Client) {
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	w, err := world.Start(t.Context(), options)
	must(t, err)
	t.Cleanup(func() { must(t, w.Stop()) })
	scheme, err := etcd.Scheme()
	must(t, err)
	config := rest.CopyConfig(w.AdminConfig())
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	api, err := client.New(config, client.Options{Scheme: scheme})
	must(t, err)
	return w, api
}

func TestWebhookOutlivesTheControllers(t *testing.T) {
	w, api := start(t, world.Options{Controllers: true})
	must(t, w.StopManagers(t.Context()))
	account, err := w.ServiceAccount(t.Context(), world.Namespace, "quorate-webhook")
	must(t, err)
	webhook, err := w.StartManager(t.Context(), "webhook", "--role=webhook", "--kubeconfig="+account.Kubeconfig)
	must(t, err)
	w.SetManagers(webhook)

	// Only the webhook can refuse the operation, and it has to read from the API server for that.
	review := func(ctx context.Context, n int) error {
		name := metav1.ObjectMeta{Namespace: "default", Name: "orders"}
		if n%2 == 0 {
			return api.Create(ctx, &v1alpha1.Etcd{ObjectMeta: name, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(3))}}, client.DryRunAll)
		}
		spec := v1alpha1.EtcdOperationSpec{Kind: "recover-quorum", EtcdRef: v1alpha1.LocalRef{Name: "orders"}, Confirm: "orders", ClusterID: "c1"}
		if err := api.Create(ctx, &v1alpha1.EtcdOperation{ObjectMeta: name, Spec: spec}, client.DryRunAll); !strings.Contains(fmt.Sprint(err), "(etcd-operation-has-etcd)") {
			return fmt.Errorf("want a refusal, got %w", err)
		}
		return nil
	}
	must(t, cluster.UntilStable(t.Context(), "the webhook", func(ctx context.Context) error { return review(ctx, 1) }))

	var reviews, kills atomic.Int32
	enough := func() bool { return reviews.Load() >= 1000 && kills.Load() >= 5 }
	group, ctx := errgroup.WithContext(t.Context())
	group.Go(func() error {
		for ; !enough(); kills.Add(1) {
			// There are no pods here whose readiness the role of the controllers could wait for. The
			// Service does not lead to this process.
			controllers, err := w.StartManager(ctx, "controllers")
			if err != nil {
				return err
			}
			if err := controllers.Kill(); err != nil {
				return err
			}
		}
		return nil
	})
	group.Go(func() error {
		for ; !enough(); reviews.Add(1) {
			if err := review(ctx, int(reviews.Load())); err != nil {
				return fmt.Errorf("request %d: %w", reviews.Load(), err)
			}
		}
		return nil
	})
	must(t, group.Wait())
	t.Logf("%d requests got the right answer while the controllers were killed %d times", reviews.Load(), kills.Load())
	if text, err := webhook.Log(); err != nil || strings.Contains(text, "is forbidden: User") {
		t.Errorf("the webhook lacks a permission: %v\n%s", err, text)
	}
}
