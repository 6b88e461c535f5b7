package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

func TestTargetFlags(t *testing.T) {
	now := time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	for line, want := range map[string]string{
		"":                                       "<nil>",
		"--to-latest=false":                      "<nil>",
		"--to-latest":                            "the latest state",
		"--to-revision=48100":                    "revision 48100",
		"--to-time=2030-01-02T16:00:00.75+01:00": "the state at 2030-01-02T15:00:00Z",
		"--to-time=2030-01-02T16:00:00Z":         "--to-time 2030-01-02T16:00:00Z is in the future: it is 2030-01-02T15:04:05Z now. Check the time zone",
		"--to-time=2030-01-02T15:00:00":          "--to-time 2030-01-02T15:00:00 has no time zone. Write 2030-01-02T15:00:00Z for UTC, or add an offset such as +01:00",
		"--to-time=":                             `--to-time "" is not a time in RFC 3339 format, such as 2030-01-02T15:04:05Z or 2030-01-02T16:04:05+01:00`,
		"--to-revision=0":                        "--to-revision must be at least 1",
		"--to-revision=7 --to-latest":            "use only one of --to-time, --to-revision and --to-latest",
		"--to-revision=7 --to-time=yesterday":    "use only one of --to-time, --to-revision and --to-latest",
	} {
		var f TargetFlags
		flags := pflag.NewFlagSet("restore", pflag.ContinueOnError)
		f.AddFlags(flags)
		if err := flags.Parse(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		target, err := f.Target(now)
		got := fmt.Sprint(target)
		if err != nil {
			got = err.Error()
		}
		if got != want || err != nil && ExitCode(err) != ExitUsage {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
