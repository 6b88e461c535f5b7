package external

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/sample"
)

func TestDataSurvivesAMassDeletionAndAWeekOfHourlySnapshots(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates a week of hourly snapshots")
	}
	for name, kind := range map[string]writerKind{"command": command, "resource": resource, "Talos": talos} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSimulation(t, uint64(kind), sample.Key("simulation"), t.TempDir())
				s.policy = s.defaultPolicy()
				defer s.close()
				s.begin(200)
				w := s.sites[0]
				passHours := func(hours, writes int) {
					for range hours {
						s.compact(w)
						s.write(w, writes)
						w.offset.Add(int64(time.Hour))
						w.RequestCycle(0)
						s.pass(12 * time.Second)
					}
				}
				passHours(3, 1) // That is not the last snapshot of a day.
				before := w.run.head
				s.truth.change(func() {
					w.run.head, w.run.index = s.truth.add(state{revision: before.revision + 1, parent: before}), w.run.index+1
				})
				passHours(7*24, 2)
				if _, got, err := s.restore(v1alpha1.RestoreTarget{Revision: before.revision}); got != before {
					t.Errorf("got %v, %v; want %s", got, err, before)
				}
				if listed := len(w.input.Status.Snapshots); listed < 48 || listed > 80 {
					t.Errorf("%d snapshots are left", listed)
				}
			})
		})
	}
}
