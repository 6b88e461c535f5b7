package agent

import (
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// The snapshot count falls with an upgrade from etcd 3.5, or with the spec. etcd 3.6 then takes a snapshot
// while it replays its WAL, and at the next start Raft ignores the membership changes after that snapshot.
func TestLowerSnapshotCountLosesNoMember(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), "3.6", os.Stderr)
	must(t, err)
	t.Setenv(agent.ReleaseVariable, releases[0].Version)
	s := newSet(t, 2, 1)
	s.Release = releases[0]
	s.config.Etcd["log-level"] = "info"
	s.form()
	first, client := s.pods[0], s.client(s.pods[0])
	for range 300 { // Raft replays 1 MiB at a time.
		_, err := client.Put(t.Context(), "key", strings.Repeat("x", 8<<10))
		must(t, err)
	}
	s.scale(2)
	s.ready(s.pods...)
	s.voters(s.pods...)

	s.config.Etcd["snapshot-count"] = 200
	s.publish()
	for range 2 {
		first.again()
		s.ready(s.pods...)
		must(t, s.Healthy(t.Context()))
	}
	// The member list has both members in any case. Only the log shows whom Raft counts.
	log := first.Log()
	voters, _, _ := strings.Cut(log[strings.LastIndex(log, "voters=("):], ")")
	if len(strings.Fields(voters)) != 2 {
		t.Errorf("Raft has %s), want two", voters)
	}
}
