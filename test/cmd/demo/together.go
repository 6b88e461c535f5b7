package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

// deleteTogether runs one kubectl for each of the three pods, all at once.
func (m *members) deleteTogether(ctx context.Context) error {
	if err := m.awaitReadyPods(ctx, 3); err != nil {
		return err
	}
	var results [3]cluster.Result
	var errs [3]error
	var commands sync.WaitGroup
	for i := range results {
		commands.Go(func() {
			results[i], errs[i] = m.world.Kubectl(ctx, world.Alice, "", "-n", plantNamespace, "delete", "pod", "--wait=false", podName(i))
		})
	}
	commands.Wait()
	admitted, refused := 0, 0
	for _, result := range results {
		m.say(strings.TrimSpace(result.Stdout + result.Stderr))
		if result.Code == 0 {
			admitted++
		} else if slices.Equal(script.RulesIn(result.Stderr), []string{"member-needed"}) {
			refused++
		}
	}
	var wrong error
	if admitted != 1 || refused != 2 {
		wrong = fmt.Errorf("%d were admitted, and %d refused by that rule", admitted, refused)
	}
	return errors.Join(wrong, errors.Join(errs[:]...), m.awaitReadyPods(ctx, 3), m.settled(ctx, 3))
}

func podName(ordinal int) string { return fmt.Sprint(plantName, "-", ordinal) }

// awaitReadyPods reads the pods, because the Etcd's status can be ahead of their readiness, or older than a deletion.
func (m *members) awaitReadyPods(ctx context.Context, count int) error {
	return cluster.UntilStable(ctx, fmt.Sprintf("%d ready pods", count), func(ctx context.Context) error {
		for i := range count {
			pod, err := m.client.CoreV1().Pods(plantNamespace).Get(ctx, podName(i), metav1.GetOptions{})
			if err != nil {
				return err
			}
			if pod.DeletionTimestamp != nil || !conditions.IsPodReady(pod) {
				return fmt.Errorf("%s: %w", pod.Name, errNotYet)
			}
		}
		return nil
	})
}
