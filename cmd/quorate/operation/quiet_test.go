package operation

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/progress"
)

func TestTransferIsLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	p := NewProgress(&log, time.Now)
	for _, step := range []string{"downloading the snapshot", "copying the database"} {
		for done := range int64(20) {
			p.Stream("Running Seeding: " + progress.Report{Step: step, Done: done << 26, Total: 2 << 30, Elapsed: time.Duration(done) * time.Second}.String() + ".")
		}
	}
	p.Stream("1 of 3 members have joined")
	p.Stream("2 of 3 members have joined")
	if strings.Count(log.String(), "\n") != 4 {
		t.Errorf("want a line for each step:\n%s", &log)
	}
}

func TestTerminalHasOneLineOfProgress(t *testing.T) {
	var terminal bytes.Buffer
	now := time.Now()
	p := NewProgress(&terminal, func() time.Time { return now })
	p.redraw = true
	p.Stream("Running Stopping")
	now = now.Add(9 * time.Second)
	p.Stream("Running Seeding")
	if want := "Running Stopping (0s)\n\x1b[1A\x1b[JRunning Seeding (9s)\n"; terminal.String() != want {
		t.Errorf("got %q, want %q", &terminal, want)
	}
}
