package backup

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestCommandsKeepWhatEachWouldKeepAlone(t *testing.T) {
	daily := Policy{Schedule: "@daily", Retention: 2, Keep: v1alpha1.KeepPolicy{Weekly: 3}}
	hourly := Policy{Schedule: "@hourly", Retention: 5}
	run := func(c *Catalog, p Policy, overridesRetention bool, now time.Time) {
		e := verifiedAt(now)
		e.Writer = p.Writer("node")
		c.Add(e)
		c.NoteOtherCommands("node", p, overridesRetention)
		for _, pruned := range c.PlanPrune(p, Holds{}, now).Snapshots {
			c.Taken = slices.DeleteFunc(c.Taken, func(e Entry) bool { return e.Name == pruned.Name })
		}
	}
	var shared Catalog
	alone := map[Policy]*Catalog{daily: {}, hourly: {}}
	for hour := range 30 * 24 {
		p, now := hourly, start.Add(time.Duration(hour)*time.Hour)
		if hour%24 == 0 {
			p = daily
		}
		run(&shared, p, false, now)
		run(alone[p], p, false, now)
		want := slices.Concat(alone[daily].Taken, alone[hourly].Taken)
		if len(shared.Taken) != len(want) || slices.ContainsFunc(want, func(e Entry) bool { return !shared.HasName(e.Name) }) {
			t.Fatalf("after %d hours, the %d snapshots are not the %d of two separate stores", hour, len(shared.Taken), len(want))
		}
	}
	run(&shared, hourly, true, start.Add(30*day))
	if len(shared.Taken) != 5 {
		t.Errorf("an overriding retention of 5 keeps %d snapshots", len(shared.Taken))
	}
}

func TestCommandsHaveTheirOwnWindowAndSchedule(t *testing.T) {
	unit, cron := Policy{Retention: 1, Continuous: &v1alpha1.ContinuousBackup{}}, Policy{Retention: 1}
	c := Catalog{Taken: []Entry{verifiedAt(start), verifiedAt(start.Add(-time.Hour))}}
	c.Taken[0].Writer, c.Taken[1].Writer = cron.Writer("node"), unit.Writer("node")
	for overridesRetention, want := range map[bool]time.Time{false: start.Add(-day), true: start} {
		c.NoteOtherCommands("node", cron, overridesRetention)
		if got := c.Cutoff(cron, start); !got.Equal(want) {
			t.Errorf("override %t: the changes stay from %s, want %s", overridesRetention, got, want)
		}
	}
	c.NoteOtherCommands("node", unit, false)
	if got := c.LastScheduled(start); !got.Equal(c.Taken[1].Time) {
		t.Errorf("the unit's schedule continues from %s", got)
	}
}

func TestCommandRecognizesWhatItStoredUnderTheOldDefaults(t *testing.T) {
	p := Policy{Schedule: "@hourly", Retention: 48}
	p.SetKeep(nil)
	c := Catalog{Taken: []Entry{verifiedAt(start), verifiedAt(start.Add(-time.Hour))}}
	const signed = "--schedule='@hourly' --retention=48 --keep-daily=%d --keep-weekly=0 --keep-monthly=0"
	for days := range c.Taken {
		c.Taken[days].Writer = &snapshot.Writer{ID: "node", Policy: fmt.Sprintf(signed, days)}
	}
	if c.NoteOtherCommands("node", p, false); c.Taken[0].IsOfOtherWriter || !c.Taken[1].IsOfOtherWriter {
		t.Errorf("got %+v, want only the snapshot with --keep-daily=1 to be another command's", c.Taken)
	}
}
