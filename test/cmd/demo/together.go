package main

import (
	"context"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/world"
)

// deleteTogether sends the three deletions from one client. Three kubectl processes can start too far apart to race.
func (s *story) deleteTogether(ctx context.Context) error {
	alice, err := s.world.Access(world.Alice)
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(alice.Config)
	if err != nil {
		return err
	}
	if err := s.awaitReadyPods(ctx, plantName, 3); err != nil {
		return err
	}
	var requests []disrupt.Request
	for i := range 3 {
		requests = append(requests, disrupt.Request{Action: disrupt.DeletePod, Namespace: plantNamespace, Member: podName(plantName, i)})
	}
	admitted, refused := 0, 0
	for _, answer := range disrupt.SendTogether(ctx, client, requests) {
		if answer.Err == nil {
			admitted++
			s.say(answer.String())
			continue
		}
		if answer.IsRefused() {
			refused++
		}
		s.say(fmt.Sprintf("%s: %v", answer.Request, answer.Err))
	}
	var wrong error
	if admitted != 1 || refused != 2 {
		wrong = fmt.Errorf("%d were admitted, and %d refused by that rule", admitted, refused)
	}
	return errors.Join(wrong, s.awaitReadyPods(ctx, plantName, 3), s.awaitVoters(ctx, 3))
}

func podName(statefulSet string, ordinal int) string { return fmt.Sprint(statefulSet, "-", ordinal) }

// awaitReadyPods reads the pods, because the Etcd's status can be ahead of their readiness, or older than a deletion.
func (s *story) awaitReadyPods(ctx context.Context, statefulSet string, count int) error {
	return cluster.UntilStable(ctx, fmt.Sprintf("%d ready pods", count), func(ctx context.Context) error {
		for i := range count {
			pod, err := s.client.CoreV1().Pods(plantNamespace).Get(ctx, podName(statefulSet, i), metav1.GetOptions{})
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
