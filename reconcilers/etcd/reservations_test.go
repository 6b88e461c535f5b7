package etcd

import (
	"errors"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/reservation"
	"github.com/quorate/quorate/internal/testing/edits"
)

func (l *life) record() (*reservation.Book, *reservation.Record, reservation.Present) {
	l.t.Helper()
	book, present := &reservation.Book{Live: l.apiStore, Writer: l.apiStore}, reservation.Present{}
	record, err := book.Read(l.t.Context(), client.ObjectKeyFromObject(l.etcd()))
	if err != nil {
		l.t.Fatal(err)
	}
	for _, object := range all[client.Object](l.apiStore) {
		present[object.GetUID()] = object.GetDeletionTimestamp().IsZero()
	}
	return book, record, present
}

// admitDeletion reserves the deletion of a member's pod or PVC as the webhook does, and deletes nothing.
func (l *life) admitDeletion(ordinal int, action reservation.Action) {
	l.t.Helper()
	wanted := reservation.Entry{Member: l.pod(ordinal).Name, Action: action, UID: l.pod(ordinal).UID}
	if action == reservation.DeletePVC {
		wanted.UID = l.claim(ordinal).UID
	}
	book, record, present := l.record()
	if err := book.Reserve(l.t.Context(), l.etcd(), record, []reservation.Entry{wanted}, present, l.clock.Now()); err != nil {
		l.t.Fatal(err)
	}
}

func (l *life) reservations() []cel.Reservation {
	_, record, present := l.record()
	return record.Open(present, l.clock.Now())
}

func lifeWithoutPDB(t *testing.T) *life {
	l := settledLife(t, 3)
	l.edit(func(spec *v1alpha1.EtcdSpec) { spec.PodDisruptionBudget = v1alpha1.BudgetDisabled })
	l.pass()
	delete(l.apiStore.objects, keyOf(&policyv1.PodDisruptionBudget{}, "main")) // The store has only marked it as deleted.
	return l
}

func TestScaleInWaitsForAnAdmittedDeletion(t *testing.T) {
	l := settledLife(t, 3)
	l.admitDeletion(0, reservation.DeletePod)
	l.mustChange(newGate(t), edits.Replicas(1))
	l.passFor(time.Minute)
	if len(l.members()) != 3 {
		l.fatal("a member was removed although the quorum of the other two is about to be lost")
	}
	l.wantStatus("Waiting to remove member main-", "The deletion of pod main-0 was admitted")
	l.wantNewVolumes() // The reservation expires.
}

func TestScaleInReservesItsRemoval(t *testing.T) {
	l := settledLife(t, 5)
	l.admitDeletion(0, reservation.DeletePod) // Five members can spare it.
	l.mustChange(newGate(t), edits.Replicas(3))
	for i := 0; len(l.members()) == 5; i++ {
		if l.pass(); i > 4 {
			l.fatal("no member was removed")
		}
	}
	if open := l.reservations(); len(open) != 2 {
		t.Errorf("got the reservations %v, want the deletion and the removal", open)
	}
}

func TestRollingUpdateWithoutPDBWaitsForAnAdmittedDeletion(t *testing.T) {
	l := lifeWithoutPDB(t)
	l.admitDeletion(2, reservation.DeletePVC)
	isUnchanged := l.unchanged(0, 1, 2)
	l.mustChange(newGate(t), edits.Label("example.com/team"))
	l.passFor(time.Minute)
	isUnchanged()
	l.wantStatus("Waiting to restart pod main-", "The deletion of the PVC of main-2 was admitted")
	l.wantNewVolumes()
}

func TestRollingUpdateWithoutPDBWaitsForTheReplacementOfADeletedPVC(t *testing.T) {
	l := lifeWithoutPDB(t)
	l.mustDelete(l.claim(0))
	l.mustChange(newGate(t), edits.Label("example.com/team"))
	stop := reservation.Stop{Etcd: l.etcd(), Members: l.members(), Member: l.seat(1).ID, Action: reservation.Restart, IsEviction: true}
	stop.Pods, stop.LosingVolumes = map[uint64]string{l.seat(0).ID: "main-0", l.seat(1).ID: "main-1"}, []string{"main-0"}
	book, _, _ := l.record()
	if got, err := book.ReserveStop(t.Context(), stop, l.clock.Now()); got != "PVC data-main-0 is Terminating." || err != nil {
		t.Errorf("got the obstacle %q and the error %v, want the Terminating PVC", got, err)
	}
	l.wantNewVolumes()
}

func TestEvictionWithoutPDBWaitsForADeletedPersistentVolume(t *testing.T) {
	l := lifeWithoutPDB(t)
	book, _, _ := l.record()
	stop := reservation.Stop{Etcd: l.etcd(), Members: l.members(), Member: l.seat(1).ID, Action: reservation.Restart, IsEviction: true}
	stop.Pods = map[uint64]string{l.seat(0).ID: "main-0", l.seat(1).ID: "main-1"}
	for phase, known := range map[corev1.PersistentVolumeClaimPhase][]string{corev1.ClaimBound: {"main-0"}, corev1.ClaimLost: nil} {
		l.claim(0).Status.Phase, stop.LosingVolumes = phase, known
		const want = "The PersistentVolume of PVC data-main-0 was deleted."
		if got, err := book.ReserveStop(t.Context(), stop, l.clock.Now()); got != want || err != nil {
			t.Errorf("with a %s PVC, got the obstacle %q and the error %v, want %q", phase, got, err, want)
		}
	}
}

func TestRefusedRestartRenewsNoReservation(t *testing.T) {
	l := lifeWithoutPDB(t)
	l.apiStore.stopErr = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("refused by a policy"))
	l.mustChange(newGate(t), edits.Label("example.com/team"))
	l.passFor(2 * reservation.Lifetime)
	if open := l.reservations(); len(open) > 0 {
		t.Errorf("got the reservations %v, want none", open)
	}
	l.wantStatus("refused by a policy")
	l.apiStore.stopErr = nil
	l.wantNewVolumes()
}

func TestFailingLeaseDoesNotKeepDrainsHeld(t *testing.T) {
	l := settledLife(t, 5)
	l.apiStore.leaseErr = errors.New("refused by a policy")
	l.mustChange(newGate(t), edits.Replicas(3))
	for range 10 {
		l.passFor(reservation.Lifetime / 4)
	}
	if open := l.reservations(); len(open) > 0 || len(l.members()) != 5 {
		t.Errorf("got the reservations %v and %d members, want none and 5", open, len(l.members()))
	}
}

func TestStopCountsOnAnUnreadyPodOnlyIfItsEtcdHasRunForLong(t *testing.T) {
	l := settledLife(t, 3)
	pod, now := l.pod(2), l.clock.Now().Add(24*time.Hour)
	runningFor := func(age time.Duration) corev1.ContainerState {
		return corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now.Add(-age))}}
	}
	stop := reservation.Stop{Etcd: l.etcd(), Members: l.members(), Member: l.seat(0).ID, Action: reservation.Restart}
	stop.Pods = map[uint64]string{l.seat(0).ID: "main-0", l.seat(1).ID: "main-1", l.seat(2).ID: "main-2"}
	book, _, _ := l.record()
	const notReady = "Pod main-2 is stopping or not ready."
	for _, tt := range []struct {
		name         string
		etcd         corev1.ContainerState
		isAgentReady bool
		want         string
	}{
		{"has just crashed", corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 2}}, true, notReady},
		{"has just started", runningFor(time.Second), false, notReady},
		{"has just started and serves", runningFor(time.Second), true, ""},
		{"has run for long", runningFor(time.Hour), false, ""},
	} {
		pod.Status.Conditions = nil
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "etcd", State: tt.etcd}, {Name: "guard", Ready: tt.isAgentReady}}
		if got, err := book.ReserveStop(t.Context(), stop, now); got != tt.want || err != nil {
			t.Errorf("if etcd %s, got the obstacle %q and the error %v, want %q", tt.name, got, err, tt.want)
		}
	}
}

func TestRepairAndHibernationIgnoreReservations(t *testing.T) {
	l := settledLife(t, 3)
	l.admitDeletion(0, reservation.DeletePod)
	l.diskOf(1).stale = true
	l.passFor(reservation.Lifetime - 15*time.Second)
	if l.events("Restarting pod main-1") == 0 {
		l.fatal("the restart of a crashing member has waited for a reservation")
	}

	l = settledLife(t, 3)
	l.admitDeletion(0, reservation.DeletePod)
	l.mustChange(newGate(t), edits.Replicas(0))
	l.passFor(time.Minute)
	if len(all[*corev1.Pod](l.apiStore)) > 0 {
		l.fatal("hibernation has waited for a reservation")
	}
}

func TestNothingIsReservedWithoutProtection(t *testing.T) {
	l := settledLife(t, 3)
	l.r.ReserveDisruptions = false
	l.mustChange(newGate(t), edits.Replicas(1))
	l.wantNewVolumes()
	if leases := all[*coordinationv1.Lease](l.apiStore); len(leases) > 0 {
		t.Errorf("got the Leases %v, want none", leases)
	}
}

func TestPDBPaysForADeletedPVCOnce(t *testing.T) {
	l := settledLife(t, 5)
	l.edit(func(spec *v1alpha1.EtcdSpec) { spec.Paused = true }) // The member is not replaced, and the PDB must still follow.
	l.admitDeletion(0, reservation.DeletePVC)
	l.mustDelete(l.claim(0))
	minAvailable := func() int { return one[*policyv1.PodDisruptionBudget](l.apiStore, "main").Spec.MinAvailable.IntValue() }
	if l.pass(); minAvailable() != 3 {
		t.Errorf("the PDB keeps %d pods beside the reservation, want 3", minAvailable())
	}
	if l.passFor(75 * time.Second); minAvailable() != 4 {
		t.Errorf("the PDB keeps %d pods shortly before the reservation expires, want 4", minAvailable())
	}
	l.mustDelete(l.pod(0))
	l.kubernetes() // The pod and the PVC go before the next reconcile.
	l.kubernetes()
	l.r.memories.Clear() // The manager restarts meanwhile.
	if l.passFor(time.Minute); minAvailable() != 3 {
		t.Errorf("the PDB keeps %d pods after the PVC has gone, want 3", minAvailable())
	}
}
