package replacing

import (
	"testing"
	"time"
)

// The exploration's clock has few values, and its operations never count their restarts.
func TestNextAtItsLimits(t *testing.T) {
	frozen := func(f *Facts, elapsed time.Duration, safety Safety) {
		f.Writes, f.WriteStop.HasDeadline, f.WriteStop.Elapsed, f.Safety = WritesRejected, true, elapsed, safety
	}
	for name, c := range map[string]struct {
		set        func(*Facts, time.Duration)
		limit      time.Duration
		before, at Action
	}{
		"restarts": {func(f *Facts, n time.Duration) { f.Restarts = int(n) }, 3, RequestFirstPart, Pause},
		"a stalled check": {func(f *Facts, d time.Duration) {
			f.Results[CheckRoom] = Result{Verdict: Stalled, StalledFor: d}
		}, 10 * time.Minute, Wait, Pause},
		"a lost answer during the write stop": {func(f *Facts, d time.Duration) {
			frozen(f, 0, Safety{Request: SecondPart})
			f.Results[CheckNodes] = Result{Verdict: Stalled, StalledFor: d}
		}, 30 * time.Second, Wait, WithdrawRequest},
		"the last changes": {func(f *Facts, d time.Duration) {
			frozen(f, d, Safety{Request: SecondPart})
		}, 90 * time.Second, Wait, RequestWholeSnapshot},
		"the time to replace the cluster": {func(f *Facts, d time.Duration) {
			frozen(f, d, Safety{Request: SecondPart, Answer: Saved})
		}, 4*time.Minute + 1, RecordStopping, Pause},
		"the time for a whole snapshot": {func(f *Facts, d time.Duration) {
			f.Safety = Safety{Request: FirstPart, Answer: PartsFailed, Age: d}
		}, 4*time.Minute + 1, RecordDeadline, Pause},
		"no member list, although the quorum is not known to be lost": {func(f *Facts, d time.Duration) {
			f.Writes, f.IsServing, f.UnlistedFor, f.Safety = WritesUnknown, false, d, Safety{Request: SnapshotWithoutQuorum, Answer: Saved}
		}, 10 * time.Minute, Wait, Pause},
	} {
		for value, want := range map[time.Duration]Action{c.limit - 1: c.before, c.limit: c.at} {
			f := &Facts{
				Job: Restore, WithUndo: true, Staging: StagingSkipped, Writes: WritesAccepted, IsServing: true,
				ProgressDeadline: 10 * time.Minute, WriteStop: WriteStop{Limit: 5 * time.Minute, Needed: time.Minute},
			}
			for _, a := range preparations(f) {
				f.Results[a].Verdict = Done
			}
			c.set(f, value)
			if got := Next(f).Action; got != want {
				t.Errorf("%s at %v: got %s, want %s", name, value, actionNames[got], actionNames[want])
			}
		}
	}
}
