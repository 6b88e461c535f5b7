package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// showEvents shows the new Events of the Etcd, with the seconds since the story began.
func (s *story) showEvents(ctx context.Context) error {
	list, err := s.client.EventsV1().Events(plantNamespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list events: %w", err)
	}
	slices.SortStableFunc(list.Items, func(a, b eventsv1.Event) int {
		return cmp.Compare(a.EventTime.UnixMicro(), b.EventTime.UnixMicro())
	})
	for _, e := range list.Items {
		if e.Regarding.Kind != "Etcd" || s.shownEvents[string(e.UID)] {
			continue
		}
		s.shownEvents[string(e.UID)] = true
		s.say(fmt.Sprintf("  %6.1f s  %-22s %s", e.EventTime.Sub(s.began).Seconds(), e.Reason, e.Note))
	}
	return nil
}
