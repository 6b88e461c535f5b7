//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
)

// chartWatch follows the three pods of a chart in the API server's order. It shares nothing with the ExternalEtcd's status.
type chartWatch struct {
	mu sync.Mutex
	// upFrom has the earliest time at which the member of each pod that stays can have started.
	upFrom map[string]time.Time
	uids   map[string]types.UID
	found  []string
}

func watchChart(c *chart, startDelay time.Duration) *chartWatch {
	api, w := clientset(c.t).CoreV1().Pods(c.Namespace), &chartWatch{upFrom: map[string]time.Time{}, uids: map[string]types.UID{}}
	list, err := api.List(c.t.Context(), metav1.ListOptions{})
	must(c.t, err)
	for _, pod := range list.Items {
		w.upFrom[pod.Name], w.uids[pod.Name] = time.Time{}, pod.UID
	}
	events, err := watchtools.NewRetryWatcherWithContext(c.t.Context(), list.ResourceVersion, &toolscache.ListWatch{
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) { return api.Watch(ctx, o) },
	})
	must(c.t, err)
	go func() {
		for event := range events.ResultChan() {
			if pod, ok := event.Object.(*corev1.Pod); ok {
				w.record(pod, event.Type == watch.Deleted || pod.DeletionTimestamp != nil, startDelay)
			}
		}
	}()
	return w
}

func (w *chartWatch) record(pod *corev1.Pod, isStopped bool, startDelay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	upFrom, stays := w.upFrom[pod.Name]
	switch {
	case !isStopped && w.uids[pod.Name] != pod.UID:
		w.upFrom[pod.Name], w.uids[pod.Name] = time.Now().Add(startDelay), pod.UID
	case isStopped && stays:
		delete(w.upFrom, pod.Name)
		others := slices.DeleteFunc(slices.Collect(maps.Values(w.upFrom)), time.Now().Before)
		if len(others) < 2 && upFrom.Before(time.Now()) {
			w.found = append(w.found, fmt.Sprintf("%s stopped at %s beside %d members", pod.Name, time.Now().Format(time.TimeOnly), len(others)))
		}
	}
}

// overlaps describes each stop of a member while another one could not be up.
func (w *chartWatch) overlaps() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.found)
}

// startDelay is the least time between a pod's creation and the lasting start of its member, according to the values files.
func (c *chart) startDelay() time.Duration {
	switch {
	case !c.hasScripts():
		return 0
	case c.manner == "pruning":
		return 5 * time.Second
	}
	return 2 * time.Second
}

// The seed fixes the requests, but not which of them win.
func TestChartsUnderRandomDisruptions(t *testing.T) {
	twoWebhooks(t)
	rounds, seed := edits.Number(t, roundsVariable, 100), edits.Number(t, roundsSeedVariable, 1+rand.IntN(1_000_000))
	t.Logf("%s=%d %s=%d", roundsVariable, rounds, roundsSeedVariable, seed)
	eachManner(t, "rounds", func(c *chart) {
		random := rand.New(rand.NewPCG(uint64(seed), uint64(slices.Index(manners, c.manner)))) //nolint:gosec // The seed is positive.
		w, pods := written(c.t, c.protect().Etcd), watchChart(c, c.startDelay())
		var admitted, refused int
		var longest time.Duration
		for round := range (rounds + len(manners) - 1) / len(manners) {
			for _, answer := range c.playRound(random, round%8 == 3) {
				if answer.Err == nil {
					admitted++
				} else {
					refused++
				}
			}
			goesOn(c.t, w, 2)
			if longest = max(longest, w.LongestPause()); longest > longestOutage || len(pods.overlaps()) > 0 || c.t.Failed() {
				c.t.Fatalf("round %d: writes paused for %s; overlapping disruptions: %q", round, longest, pods.overlaps())
			}
		}
		c.t.Logf("%d requests were admitted and %d refused; writes paused for at most %s", admitted, refused, longest)
	})
}

// playRound sends requests for two or three members at once. An idle cluster must give up exactly one.
func (c *chart) playRound(random *rand.Rand, duringUpdate bool) []disrupt.Answer {
	t := c.t
	ordinals := random.Perm(3)[:2+random.IntN(2)]
	for range random.IntN(3) {
		ordinals = append(ordinals, random.IntN(3))
	}
	actions := []disrupt.Action{disrupt.DeletePod, disrupt.DeletePod, disrupt.Evict, disrupt.Evict}
	if c.hasScripts() && c.manner != "pruning" { // The other members need a repair after that, which TestChartRepairs makes.
		actions = append(actions, disrupt.DeletePVC)
	}
	var requests []disrupt.Request
	for _, ordinal := range ordinals {
		action := actions[random.IntN(len(actions))]
		requests = append(requests, disrupt.Request{Action: action, Namespace: c.Namespace, Member: fmt.Sprint("main-", ordinal)})
	}
	if duringUpdate {
		admitted(t, c.Etcd, "rollout restart statefulset/main")
	}
	answers := disrupt.SendTogether(within(t, time.Minute), clientset(t), requests)
	t.Logf("%s, during an update: %t: %q", time.Now().Format(time.TimeOnly), duringUpdate, answers)
	disrupted := map[string]bool{}
	for _, a := range answers {
		if a.Err == nil {
			disrupted[a.Request.Member] = true
		} else if !a.IsRefused() && !apierrors.IsNotFound(a.Err) {
			t.Errorf("neither admitted nor refused: %s", a)
		}
	}
	if len(disrupted) > 1 || len(disrupted) == 0 && !duringUpdate {
		t.Errorf("requests for %v were admitted, but three members can spare exactly one", slices.Sorted(maps.Keys(disrupted)))
	}
	// No operator replaces a chart's member, so its owner restarts the pod of a deleted PVC. During an update, that has to wait its turn.
	must(t, cluster.UntilStable(within(t, limit), "no Terminating PVC", func(ctx context.Context) error {
		var pvcs corev1.PersistentVolumeClaimList
		err := shared.Client.List(ctx, &pvcs, client.InNamespace(c.Namespace))
		for _, pvc := range pvcs.Items {
			if pvc.DeletionTimestamp != nil {
				pod := disrupt.Request{Action: disrupt.DeletePod, Namespace: c.Namespace, Member: strings.TrimPrefix(pvc.Name, "data-")}
				err = errors.Join(errNotYet, disrupt.Send(ctx, clientset(t), pod).Err)
			}
		}
		return err
	}))
	c.hurryUpdate()
	c.settle()
	return answers
}

// hurryUpdate changes the StatefulSet until it has all its pods, as the manual advises. Each event of a pod has doubled the pause
// after which Kubernetes repeats a refused step, or the creation of a pod whose PVC was still Terminating.
func (c *chart) hurryUpdate() {
	must(c.t, cluster.Until(within(c.t, limit), "the rolling update", func(context.Context) error {
		admitted(c.t, c.Etcd, fmt.Sprint("annotate --overwrite statefulset main example.com/retry=", time.Now().UnixNano()))
		if result := try(c.t, c.Etcd, "rollout status statefulset/main --timeout=3s"); result.Code != 0 {
			return fmt.Errorf("%w: %s", errNotYet, result.Stdout)
		}
		return nil
	}))
}
