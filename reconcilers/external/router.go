package external

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/kube"
)

// routeEvery is how soon the router repairs a webhook configuration that was replaced.
const routeEvery = 15 * time.Second

// router is the only writer of the webhooks for ExternalEtcds, which list the objects of all of them.
type router struct {
	reconciler    *Reconciler
	configuration string
	matcher       *external.Matcher
	woken         chan struct{}

	mu       sync.Mutex
	outcomes map[types.UID]external.Outcome
	// err is why the last attempt has failed. The outcomes are then those of an earlier one.
	err error
}

func newRouter(r *Reconciler, configuration, controller string) (*router, error) {
	matcher, err := external.NewMatcher(controller)
	return &router{reconciler: r, configuration: configuration, matcher: matcher, woken: make(chan struct{}, 1)}, err
}

func (r *router) wake() {
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

// Start implements manager.Runnable.
func (r *router) Start(ctx context.Context) error {
	for ticks := time.Tick(routeEvery); ; {
		r.sync(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-r.woken:
		case <-ticks:
		}
	}
}

func (r *router) sync(ctx context.Context) {
	calls, cancel := context.WithTimeout(ctx, cycleTimeout)
	defer cancel()
	outcomes, err := r.route(calls)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err = err; err == nil {
		r.outcomes = outcomes
	} else if ctx.Err() == nil {
		r.reconciler.Log.Error(err, "list the objects of the ExternalEtcds in the webhook configuration")
	}
}

func (r *router) route(ctx context.Context) (map[types.UID]external.Outcome, error) {
	var routes []external.Route
	err := kube.EachPage(ctx, r.reconciler.Live, 100, func(page *v1alpha1.ExternalEtcdList) bool {
		for i := range page.Items {
			if route, ok := external.RouteOf(&page.Items[i]); ok {
				routes = append(routes, route)
			}
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("list the ExternalEtcds: %w", err)
	}
	live := &admissionregistrationv1.ValidatingWebhookConfiguration{}
	if err := r.reconciler.Live.Get(ctx, client.ObjectKey{Name: r.configuration}, live); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read webhook configuration %s: %w", r.configuration, err)
	}
	wanted := live.DeepCopy()
	outcomes := r.matcher.Apply(wanted.Webhooks, routes)
	if equality.Semantic.DeepEqual(live, wanted) {
		return outcomes, nil
	}
	patch := client.StrategicMergeFrom(live, client.MergeFromWithOptimisticLock{})
	if err := r.reconciler.Client.Patch(ctx, wanted, patch, client.FieldOwner("quorate")); err != nil {
		return nil, fmt.Errorf("update webhook configuration %s: %w", r.configuration, err)
	}
	return outcomes, nil
}

// outcomeOf reports false if the webhook configuration does not reflect the ExternalEtcd yet. Outcome.Err may then say why.
func (r *router) outcomeOf(e *v1alpha1.ExternalEtcd) (_ external.Outcome, isCurrent bool) {
	route, ok := external.RouteOf(e)
	r.mu.Lock()
	defer r.mu.Unlock()
	outcome := r.outcomes[e.UID]
	if !ok || slices.Equal(outcome.Keys, route.Keys) && slices.Equal(outcome.Pods, route.Pods) && outcome.IsWarning == route.IsWarning {
		return outcome, true
	}
	return external.Outcome{Err: r.err}, false
}
