// Command deletion measures the deletion of an Etcd's pods and PVCs, at a real API server with two replicas of the webhook
// and Kubernetes' disruption controller. No etcd runs: the program writes the status of the Etcds and of their pods.
//
// It compares an admitted deletion with an eviction of the same pod, and times twenty simultaneous deletions.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/world"
)

const (
	// samples is how many deletions and how many evictions make a round.
	samples      = 15
	deletionGoal = 1.5

	simultaneous = 20
	answerLimit  = 2 * time.Second
)

func main() { measure.Main(run) }

func run(ctx context.Context) (err error) {
	log.SetLogger(logr.Discard())
	rounds, err := measure.Setting("BENCH_ROUNDS", 10, 1)
	if err != nil {
		return err
	}
	w, err := world.Start(ctx, world.Options{Cluster: cluster.Options{ControllerManager: true}, Managers: 2})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.Stop()) }()
	b, err := newBench(ctx, w)
	if err != nil {
		return err
	}
	stop := cluster.RenewNodeLeases(ctx, b.kubelet, nodeName)
	defer func() { err = errors.Join(err, stop()) }()
	var rows measure.Rows
	for _, step := range []func(context.Context, int, *measure.Rows) error{b.compareWithEviction, b.deleteInManyEtcds, b.deleteInOneEtcd} {
		if err = step(ctx, rounds, &rows); err != nil {
			break
		}
	}
	return errors.Join(err, json.NewEncoder(os.Stdout).Encode(rows))
}

func (b *bench) compareWithEviction(ctx context.Context, rounds int, rows *measure.Rows) error {
	e, err := b.createEtcd(ctx, "single", 3)
	if err != nil {
		return err
	}
	var deletions, evictions []float64
	for round := range rounds + 1 {
		millis, err := b.sampleBothSides(ctx, e)
		if err != nil {
			return err
		}
		if round > 0 { // The first round warms up.
			deletions = append(deletions, measure.Median(millis[disrupt.DeletePod]))
			evictions = append(evictions, measure.Median(millis[disrupt.Evict]))
		}
	}
	rows.Add("deletion of a member's pod", "ms", "eviction", deletions, evictions, deletionGoal)
	return nil
}

// sampleBothSides randomizes the order of each deletion and eviction, so that the previous request biases neither measurement.
func (b *bench) sampleBothSides(ctx context.Context, e etcd) (map[disrupt.Action][]float64, error) {
	sides, millis := []disrupt.Action{disrupt.DeletePod, disrupt.Evict}, map[disrupt.Action][]float64{}
	for range samples {
		for _, i := range rand.Perm(len(sides)) {
			if err := b.awaitIdle(ctx, e); err != nil {
				return nil, err
			}
			answer := disrupt.Send(ctx, b.person, e.request(sides[i], 0))
			if answer.Err != nil {
				return nil, fmt.Errorf("%s: %w", answer.Request, answer.Err)
			}
			millis[sides[i]] = append(millis[sides[i]], answer.Took.Seconds()*1000)
			if err := b.replacePod(ctx, e); err != nil {
				return nil, err
			}
		}
	}
	return millis, nil
}

func (b *bench) deleteInManyEtcds(ctx context.Context, rounds int, rows *measure.Rows) error {
	var etcds []etcd
	var requests []disrupt.Request
	for i := range simultaneous {
		e, err := b.createEtcd(ctx, fmt.Sprint("many", i), 3)
		if err != nil {
			return err
		}
		etcds, requests = append(etcds, e), append(requests, e.request(disrupt.DeletePod, 0))
	}
	var longest time.Duration
	for range rounds {
		for _, e := range etcds {
			if err := b.awaitIdle(ctx, e); err != nil {
				return err
			}
		}
		for _, answer := range disrupt.SendTogether(ctx, b.person, requests) {
			if longest = max(longest, answer.Took); answer.Err != nil {
				return fmt.Errorf("%s: %w", answer.Request, answer.Err)
			}
		}
		for _, e := range etcds {
			if err := b.replacePod(ctx, e); err != nil {
				return err
			}
		}
	}
	rows.AddOnce("20 deletions in 20 Etcds, longest answer", "s", "", longest.Seconds(), answerLimit.Seconds(), 1)
	return nil
}

// deleteInOneEtcd deletes each pod and each PVC of five members twice. Each round has a new Etcd, because PVCs stay Terminating.
func (b *bench) deleteInOneEtcd(ctx context.Context, rounds int, rows *measure.Rows) error {
	var longest time.Duration
	for round := range rounds {
		e, err := b.createEtcd(ctx, fmt.Sprint("one", round), 5)
		if err != nil {
			return err
		}
		if err := b.awaitIdle(ctx, e); err != nil {
			return err
		}
		var requests []disrupt.Request
		for i := range simultaneous / 2 {
			requests = append(requests, e.request(disrupt.DeletePod, i%e.replicas), e.request(disrupt.DeletePVC, i%e.replicas))
		}
		disrupted := map[string]bool{}
		for _, answer := range disrupt.SendTogether(ctx, b.person, requests) {
			if longest = max(longest, answer.Took); answer.Err == nil {
				disrupted[answer.Request.Member] = true
			} else if !answer.IsRefused() {
				return fmt.Errorf("%s: %w", answer.Request, answer.Err)
			}
		}
		measure.Logf("deletions were admitted for %d of %d members", len(disrupted), e.replicas)
	}
	rows.AddOnce("20 deletions in one Etcd, longest answer", "s", "", longest.Seconds(), answerLimit.Seconds(), 1)
	return nil
}
