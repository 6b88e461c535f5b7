package diagnose

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// migrationSource returns an Etcd of three healthy voters, which three others have joined.
func migrationSource() *state.Observed {
	e := &v1alpha1.Etcd{
		ObjectMeta: metav1.ObjectMeta{Name: "main"},
		Spec:       v1alpha1.EtcdSpec{Replicas: new(int32(3)), Etcd: &v1alpha1.EtcdConfig{}},
	}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, View: &etcdclient.View{}}
	for i := range 6 {
		m := guard.Member{ID: uint64(i + 1), Name: fmt.Sprint("foreign-", i), Started: true, Healthy: true}
		if i < 3 {
			slot := render.Slot(s.Names, i)
			m.Name, m.PeerURLs = slot.Name, slot.PeerURLs
			s.Pods = append(s.Pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: s.Names.Pod(i)}})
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

// A source replaces no member, so the command would only cost the shared cluster a voter.
func TestReplacementIsNotAdvisedToAMigrationSource(t *testing.T) {
	const command = "pvc/data-main-0 pod/main-0"
	for _, tt := range []struct {
		name   string
		advise func(*state.Observed, int) string
		usual  string
	}{
		{"another class", howToReplace, command},
		{"wrong voters", votersRemedy, command},
		{"a Terminating PVC", func(s *state.Observed, _ int) string { return TerminatingPVCs(s) }, "Quorate replaces these members"},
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
