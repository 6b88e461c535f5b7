package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// migrationSource returns an Etcd of three healthy voters, which three others have joined.
func migrationSource() *state.Observed {
	e := &v1alpha1.Etcd{
		ObjectMeta: metav1.ObjectMeta{Name: "main"},
		Spec:       v1alpha1.EtcdSpec{Replicas: new(int32(3)), Etcd: &v1alpha1.EtcdConfig{}},
	}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, View: &etcdclient.View{}, Clock: clocktesting.NewFakeClock(time.Now())}
	s.Set = &appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Replicas: e.Spec.Replicas}}
	ready := corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}
	for i := range 6 {
		m := guard.Member{ID: uint64(i + 1), Name: fmt.Sprint("foreign-", i), Started: true, Healthy: true}
		if i < 3 {
			slot := render.Slot(s.Names, i)
			m.Name, m.PeerURLs = slot.Name, slot.PeerURLs
			s.Pods = append(s.Pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: s.Names.Pod(i)}, Status: ready})
		}
		s.View.Members = append(s.View.Members, m)
	}
	return s
}

// Four of six voters would remain, but admission also requires a majority of the Etcd's own three.
func TestRestartIsNotAdvisedIfASharedClusterNeedsTheMember(t *testing.T) {
	s := migrationSource()
	if hold := restartHold(s, 0); hold != "" {
		t.Errorf("got %q while all voters are healthy, want no hold", hold)
	}
	s.View.Members[2].Healthy = false
	if hold := restartHold(s, 0); !strings.Contains(hold, "shared cluster") {
		t.Errorf("got %q while main-2 is down, want a hold that names the shared cluster", hold)
	}
	if hold := restartHold(s, 2); hold != "" {
		t.Errorf("got %q for the member that is down, want no hold", hold)
	}
}

// The member that was restarted before is healthy at once, but admission counts it only when its pod is ready.
func TestRestartIsNotAdvisedWhileAnotherVoterIsUnavailable(t *testing.T) {
	for name, harm := range map[string]func(*state.Observed){
		"an unready pod":    func(s *state.Observed) { s.Pods[0].Status.Conditions = nil },
		"a Terminating pod": func(s *state.Observed) { s.Pods[0].DeletionTimestamp = new(s.Now()) },
		"a Terminating PVC": func(s *state.Observed) {
			s.PVCs = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: s.Names.PVC(0), DeletionTimestamp: new(s.Now())}}}
			s.PVCs[0].Status.Phase = corev1.ClaimBound
		},
	} {
		for _, voters := range []int{3, 6} {
			s := migrationSource()
			s.View.Members = s.View.Members[:voters]
			harm(s)
			if hold := restartHold(s, 1); !strings.Contains(hold, "main-0") {
				t.Errorf("%s among %d voters: got %q, want a hold that names main-0", name, voters, hold)
			}
			if hold := restartHold(s, 0); hold != "" {
				t.Errorf("%s among %d voters: got %q for that member itself, want no hold", name, voters, hold)
			}
			s.Pods[1].Status.Conditions = nil
			if hold := restartHold(s, 1); hold != "" {
				t.Errorf("%s among %d voters: got %q for an unready pod, want no hold", name, voters, hold)
			}
		}
	}
}

func describeSteps(s steps) string { return conditions.Describe(v1alpha1.Problem{Steps: s}) }

// copiedVolumeRemedy returns the remedy for a pod whose agent has refused its volume.
func copiedVolumeRemedy(s *state.Observed, ordinal int) string {
	pod := s.Pod(ordinal)
	exit := &corev1.ContainerStateTerminated{ExitCode: 1, Message: string(agent.CauseCopiedVolume) + ": the disk is of another member"}
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{
		{Name: render.PrepareContainer, State: corev1.ContainerState{Terminated: exit}},
	}
	return describeSteps(PodProblem(s, pod).Steps)
}

func TestRestartHoldAsksForNoSecondChoice(t *testing.T) {
	s := migrationSource()
	s.Etcd.Status.Repair.DataDisputed = true
	s.Etcd.Status.Repair.DataGroups = []v1alpha1.DataGroup{{Members: []v1alpha1.HexID{"a"}}, {Members: []v1alpha1.HexID{"b"}}}
	_, choice, _ := strings.Cut(guard.TrustCommand(s.Etcd, "a"), v1alpha1.AnnotationTrustMember+"=")
	s.Etcd.Annotations = map[string]string{v1alpha1.AnnotationTrustMember: choice}
	if got, want := restartHold(s, 0), "Do not stop the member until all members have the same data"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDeletionIsNotAdvisedDuringADispute(t *testing.T) {
	remedies := map[string]func(*state.Observed, int) string{"another class": howToReplace, "a copied volume": copiedVolumeRemedy}
	for name, advise := range remedies {
		s := migrationSource()
		s.View.Members, s.Etcd.Spec.Replicas = s.View.Members[:2], new(int32(2))
		s.Etcd.Status.Repair.DataDisputed = true
		if advice := advise(s, 0); !strings.Contains(advice, "Choose the data to keep first") {
			t.Errorf("%s: got %q, want the advice to end the dispute", name, advice)
		}
		s.View = nil
		// The condition Quorate includes this advice, so the advice cannot refer to that condition.
		if advice := advise(s, 0); !strings.HasSuffix(advice, "it may have the only good copy.") {
			t.Errorf("%s: got %q without a quorum, want only the advice to keep the PVC", name, advice)
		}
	}
}

func TestMigrationSourceGetsRemediesUntilItsMembersLeave(t *testing.T) {
	s := migrationSource()
	remedy := copiedVolumeRemedy(s, 0)
	s.View.Members[0].Healthy = false
	if got := conditions.Describe(Unhealthy(s)); !strings.Contains(got, remedy) {
		t.Errorf("got %q for a listed member, want the remedy %q", got, remedy)
	}
	s.View.Members = s.View.Members[1:]
	if got := conditions.Describe(Unhealthy(s)); strings.Contains(got, remedy) {
		t.Errorf("got %q for a member that has left, want no remedy", got)
	}
}

// The downgrade's restarts wait for the replacement, and no member can join during a downgrade.
func TestTerminatingPVCAsksToCancelADowngrade(t *testing.T) {
	s := migrationSource()
	s.View.Members, s.Etcd.Status.Downgrade = s.View.Members[:3], "3.5"
	if got := conditions.Describe(DeletedVolumes(s, false)); !strings.Contains(got, "Cancel the downgrade") {
		t.Errorf("got %q, want the advice to cancel the downgrade", got)
	}
}

// A source replaces no member, so the command would only cost the shared cluster a voter.
func TestReplacementIsNotAdvisedToAMigrationSource(t *testing.T) {
	const command = "pvc/data-main-0 pod/main-0"
	for _, tt := range []struct {
		name   string
		advise func(*state.Observed, int) string
		usual  string
	}{
		{"another class", howToReplace, command},
		{"wrong voters", func(s *state.Observed, i int) string { return describeSteps(votersRemedy(s, i)) }, command},
		{"a damaged disk", func(s *state.Observed, i int) string { return describeSteps(CrashingMember(s, i).Steps) }, command},
		{"a copied volume", copiedVolumeRemedy, command},
		{"a Terminating PVC", func(s *state.Observed, _ int) string { return conditions.Describe(DeletedVolumes(s, false)) },
			"Quorate replaces these members"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := migrationSource()
			// The other members may also have been added by hand, so there may be no migration to end.
			advice := tt.advise(s, 0)
			if strings.Contains(advice, tt.usual) || !strings.Contains(advice, "migration") || !strings.Contains(advice, "etcdctl member remove") {
				t.Errorf("got %q beside foreign members, want both ways to end that state instead of %q", advice, tt.usual)
			}
			s.View.Members = s.View.Members[:3]
			if advice := tt.advise(s, 0); !strings.Contains(advice, tt.usual) {
				t.Errorf("got %q without foreign members, want %q", advice, tt.usual)
			}
		})
	}
}
