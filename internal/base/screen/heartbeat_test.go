package screen

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func pass(d time.Duration) { <-time.After(d); synctest.Wait() }

func TestHeartbeatInALog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var data, progress bytes.Buffer
		stdout, stderr := New(&data), New(&progress)
		stop := Heartbeat(stdout, stderr)
		pass(29 * time.Second)
		fmt.Fprintln(stdout, "the plan")
		fmt.Fprint(stderr, "Go on? ")
		pass(time.Hour)
		Answered(stderr)
		began := time.Now()
		pass(59 * time.Second)
		Describe(stderr, "copying: 1 GiB")
		pass(19 * time.Minute)
		stop()
		pass(time.Hour)

		want := "Go on? "
		for _, seconds := range []time.Duration{30, 60, 120, 240, 480, 780, 1080} {
			text := "Waiting for the Kubernetes API"
			if seconds == 60 {
				text = "Quorate is copying: 1 GiB"
			}
			want += fmt.Sprintf("%s %s (%s)\n", began.Add(seconds*time.Second).Format(time.TimeOnly), text, seconds*time.Second)
		}
		if progress.String() != want || data.String() != "the plan\n" {
			t.Errorf("got %q and\n%.900s\nwant\n%s", &data, &progress, want)
		}
	})
}

func TestHeartbeatOnATerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal bytes.Buffer
		s := New(&terminal)
		stop := startHeartbeat(s, s, 30)
		Waiting(s, "Waiting for\n\x1b[2J and much more than fits.")
		pass(4 * time.Second)
		fmt.Fprintln(s, "done")
		stop()
		const beat = "\x1b[KWaiting for ␛[2J and muc (%ds)\r"
		if want := fmt.Sprintf(beat+beat+beat+"\x1b[Kdone\n", 3, 3, 4); terminal.String() != want {
			t.Errorf("got %q, want %q", &terminal, want)
		}
	})
}
