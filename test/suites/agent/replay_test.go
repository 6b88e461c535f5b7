package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// etcd 3.6 takes a snapshot in the middle of a replay if the snapshot count has fallen, or if the log has an earlier
// cluster version. At the next start, Raft would ignore the membership changes after that snapshot.
func TestReplayLosesNoMember(t *testing.T) {
	t.Run("lower snapshot count", func(t *testing.T) {
		s := scaledOutLate(t, "3.6")
		s.config.Etcd["snapshot-count"] = 200
		s.publish()
		s.restartFirst()
		s.restartFirst()
		s.wantBothVoters()
	})
	t.Run("earlier cluster version", func(t *testing.T) {
		s := scaledOutLate(t, "3.5")
		s.use("3.6")
		s.upgrade()
		s.restartFirst()
		s.restartFirst()
		s.wantBothVoters()
	})
	// An earlier release of Quorate, or a restart of the container, has let etcd take the wrong snapshot.
	t.Run("wrong snapshot on disk", func(t *testing.T) {
		s := scaledOutLate(t, "3.5")
		s.use("3.6")
		t.Setenv(agent.ReleaseVariable, "")
		s.upgrade()
		s.restartFirst()
		s.pods[0].again() // With the wrong voters, the member may never become ready.
		must(t, cluster.Until(t.Context(), "etcd to forget the second member", func(context.Context) error {
			if !strings.Contains(s.pods[0].Log(), "membership: ID exists") {
				return errors.New("etcd has rejected no replayed change, and may no longer have the fault")
			}
			return nil
		}))
		s.use("3.6")
		s.restartFirst()
		s.wantBothVoters()
	})
}

// scaledOutLate returns two voters, of which the second was added after the part of the log that Raft replays first.
func scaledOutLate(t *testing.T, minor string) *set {
	s := newSet(t, 2, 1)
	s.use(minor)
	s.config.Etcd["log-level"] = "info"
	s.form()
	client := s.client(s.pods[0])
	for range 300 { // Raft replays 1 MiB at a time.
		_, err := client.Put(t.Context(), "key", strings.Repeat("x", 8<<10))
		must(t, err)
	}
	s.scale(2)
	s.ready(s.pods...)
	s.voters(s.pods...)
	return s
}

// use selects the release of etcd for the pods that start from now on.
func (s *set) use(minor string) {
	releases, err := etcdcluster.Releases(s.t.Context(), minor, os.Stderr)
	must(s.t, err)
	s.t.Setenv(agent.ReleaseVariable, releases[0].Version)
	s.Release = releases[0]
}

// upgrade restarts both pods, and waits for the new cluster version.
func (s *set) upgrade() {
	s.pods[1].again()
	s.ready(s.pods...)
	s.restartFirst()
	client := s.client(s.pods[0])
	must(s.t, cluster.Until(s.t.Context(), "the conversion", func(ctx context.Context) error {
		status, err := client.Status(ctx, client.Endpoints()[0])
		if err == nil && !strings.HasPrefix(status.StorageVersion, "3.6") {
			err = fmt.Errorf("the storage version is %q", status.StorageVersion)
		}
		return err
	}))
	// A defragmentation commits the database, so that a kill does not lose the new version.
	_, err := client.Defragment(s.t.Context(), client.Endpoints()[0])
	must(s.t, err)
}

func (s *set) restartFirst() {
	s.pods[0].again()
	s.ready(s.pods...)
	must(s.t, s.Healthy(s.t.Context()))
}

// wantBothVoters reads the first member's log, because the member list has both members in any case.
func (s *set) wantBothVoters() {
	s.t.Helper()
	log := s.pods[0].Log()
	voters, _, _ := strings.Cut(log[strings.LastIndex(log, "voters=("):], ")")
	if len(strings.Fields(voters)) != 2 {
		s.t.Fatalf("Raft has %s), want two", voters)
	}
}
