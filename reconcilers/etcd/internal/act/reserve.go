package act

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ErrDisrupted means that a healthy voter was not stopped or removed, because the quorum cannot spare it beside the
// disruptions of others. The status names those already, so a step can return the error, and the later steps still run.
var ErrDisrupted = fmt.Errorf("another member is being disrupted: %w", cycle.ErrSkip)

// maxAttempts allows for the disruption controller, which rewrites the PDB's status after each change of a pod.
const maxAttempts = 5

// needsReservation is true only for a healthy voter of a cluster that has a quorum and can spare a voter. Repairs of unhealthy
// members, restores, recoveries, hibernation and the deletion of the Etcd therefore never wait for a reservation.
func (a *Actor) needsReservation(m guard.Member) bool {
	s := a.state
	if a.clients.Reservations == nil || s.View == nil || a.mayStopAll ||
		s.Etcd.Status.Recovery != nil || s.Replicas() == 0 || s.DeletedAt() != nil {
		return false
	}
	count := guard.CountOf(s.View.Members)
	return m.Started && m.Healthy && !m.Learner && count.Quorate() && count.Voters >= 3
}

func (a *Actor) reserveRestart(ctx context.Context, pod *corev1.Pod, isEviction bool) error {
	ordinal, own := a.state.Names.Ordinal(pod.Name)
	m, _ := a.state.Member(ordinal)
	if !own || !pod.DeletionTimestamp.IsZero() {
		return nil
	}
	// A member behind a ready pod may have missed only one check, or be out of only the manager's reach.
	m.Healthy = m.Healthy || a.state.IsDownButReady(pod)
	return a.reserve(ctx, m, "restart pod "+pod.Name, reservation.Stop{Action: reservation.Restart, IsEviction: isEviction})
}

// reserve reports the obstacle, and returns ErrDisrupted, unless the member may be stopped now.
func (a *Actor) reserve(ctx context.Context, m guard.Member, action string, stop reservation.Stop) error {
	if !a.needsReservation(m) {
		return nil
	}
	s := a.state
	stop.Etcd, stop.Members, stop.Member, stop.Pods = s.Etcd, slices.Clone(s.View.Members), m.ID, podsByID(s)
	for i := range stop.Members {
		if stop.Members[i].ID == m.ID {
			stop.Members[i] = m
		}
	}
	for _, ordinal := range s.VotersLosingVolumes() {
		stop.LosingVolumes = append(stop.LosingVolumes, s.Names.Pod(ordinal))
	}
	obstacle, err := "", reservation.ErrConflict
	for attempt := 0; attempt < maxAttempts && errors.Is(err, reservation.ErrConflict); attempt++ {
		obstacle, err = a.clients.Reservations.ReserveStop(ctx, stop, s.Clock.Now())
	}
	switch {
	case errors.Is(err, reservation.ErrConflict):
		obstacle = "Other disruptions are being reserved."
	case err != nil:
		return fmt.Errorf("reserve the disruption of member %s: %w", m.Label(), err)
	case obstacle == "":
		return nil
	}
	a.out.Await(fmt.Sprintf("Waiting to %s, because the quorum cannot spare another member. %s", action, obstacle))
	return ErrDisrupted
}

// ReserveEvictions keeps others from counting on pods that Kubernetes is going to evict.
func (a *Actor) ReserveEvictions(ctx context.Context, pods []*corev1.Pod) error {
	s, present := a.state, reservation.Present{}
	if a.clients.Reservations == nil || len(pods) == 0 {
		return nil
	}
	for _, pod := range s.Pods {
		present[pod.UID] = pod.DeletionTimestamp.IsZero()
	}
	for _, pvc := range s.PVCs {
		present[pvc.UID] = pvc.DeletionTimestamp.IsZero()
	}
	err := reservation.ErrConflict
	for attempt := 0; attempt < maxAttempts && errors.Is(err, reservation.ErrConflict); attempt++ {
		err = a.clients.Reservations.ReserveEvictions(ctx, s.Etcd, pods, present, s.Clock.Now())
	}
	return err
}

func podsByID(s *state.Observed) map[uint64]string {
	pods := map[uint64]string{}
	for i := range render.MaxOrdinals {
		if m, listed := s.Member(i); listed {
			pods[m.ID] = s.Names.Pod(i)
		}
	}
	return pods
}
