package screen

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var data, progress bytes.Buffer
		stdout, stderr := New(&data), New(&progress)
		began := time.Now()
		pass := func(d time.Duration) { <-time.After(d); synctest.Wait() }
		stop := Heartbeat(stdout, stderr)
		pass(1500 * time.Millisecond)
		fmt.Fprintln(stdout, "the plan")
		pass(7500 * time.Millisecond)
		fmt.Fprint(stderr, "Go on? ")
		pass(time.Minute)
		Answered(stderr)
		pass(4 * time.Second)
		Describe(stderr, "copying: 1 GiB")
		pass(5 * time.Second)
		stop()
		pass(time.Minute)

		beat := func(after time.Duration) string {
			return fmt.Sprintf("%s Still working after %s.\n", began.Add(after).Format(time.TimeOnly), after.Round(time.Second))
		}
		if want := beat(4500*time.Millisecond) + beat(7500*time.Millisecond) + "Go on? " + beat(72*time.Second) +
			began.Add(75*time.Second).Format(time.TimeOnly) + " Quorate is copying: 1 GiB.\n" + beat(78*time.Second); progress.String() != want || data.String() != "the plan\n" {
			t.Errorf("got %q and\n%s\nwant\n%s", &data, &progress, want)
		}
	})
}
