//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/test/harness/world/script"
)

// longestOutage is from the loss of the volumes to the next acknowledged write.
const longestOutage = 5 * time.Minute

func (s *stage) recovery() []script.Section {
	const command = "kubectl quorate restore etcd orders --recover-quorum --override --follow"
	return []script.Section{
		{
			Title: "Two of three volumes are destroyed", Line: "There is no backup, and Quorate never starts a recovery automatically.",
			Steps: []script.Step{
				{Name: "the status reports the lost volumes", Before: []script.Action{s.writes(), s.volumesFail()}, Command: "kubectl get etcd orders", Want: says("False", "VolumesLost")},
				{
					Name: "the error shows the recovery command", Command: "kubectl get etcd orders -o jsonpath={.status.lastErrors[0].description}",
					Want: says("orders-0, orders-2 is lost", "--recover-quorum"),
				},
			},
		},
		{
			Title: "Recover quorum", Line: "One command prints a plan, asks you to type the Etcd's name, and recovers the cluster.",
			Steps: []script.Step{
				{Name: "recover", Command: command, Input: "y\norders\n", Want: says("orders-1  Raft log up to term", "completed")},
				{Name: "three healthy members", Before: []script.Action{s.healthy(3), s.writesAgain(), s.complete()}, Command: "kubectl get etcd orders", Want: says(quorate(3))},
			},
		},
	}
}

// volumesFail takes one member after the other, so each acknowledged write has reached the survivor.
func (s *stage) volumesFail() script.Action {
	return happening{"the nodes of orders-0 and orders-2 lose power, and come back with empty volumes", func(ctx context.Context) error {
		if err := s.moreWrites(ctx); err != nil {
			return err
		}
		if err := s.etcd.DestroyVolumes(ctx, "orders-0", "orders-2"); err != nil {
			return err
		}
		if err := s.cluster.WaitAfterPowerCut(ctx); err != nil {
			return err
		}
		return s.until(ctx, "the status to report the lost volumes", func(e *v1alpha1.Etcd) bool {
			return guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRecoverQuorum}).Blocked == ""
		})
	}}
}

func (s *stage) moreWrites(ctx context.Context) error {
	want := s.writer.Acknowledged() + 200
	return s.until(ctx, "more writes", func(*v1alpha1.Etcd) bool { return s.writer.Acknowledged() >= want })
}

func (s *stage) writesAgain() script.Action {
	return happening{"the application resumes writing without a restart", func(ctx context.Context) error {
		if err := s.moreWrites(ctx); err != nil {
			return err
		}
		outage := s.writer.LongestPause()
		fmt.Printf("  Writes were unavailable for %s. The application has written %d keys.\n", outage.Round(time.Second), s.writer.Acknowledged())
		if outage > longestOutage {
			return fmt.Errorf("the outage lasted longer than %s", longestOutage)
		}
		return nil
	}}
}
