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
	const neither = " is neither a time in RFC 3339 format, such as 2030-01-02T15:04:05Z, nor how long ago that was, such as 20m or 1h30m"
	for line, want := range map[string]string{
		"":                                    "<nil>",
		"--latest=false":                      "<nil>",
		"--latest":                            "the latest state",
		"--revision=48100":                    "revision 48100",
		"--time=2030-01-02T16:00:00.75+01:00": "the state at 2030-01-02T15:00:00Z",
		"--time=2030-01-02T16:00:00Z":         "--time 2030-01-02T16:00:00Z is in the future: it is 2030-01-02T15:04:05Z now. Check the time zone",
		"--time=2030-01-02T15:00:00":          "--time 2030-01-02T15:00:00 has no time zone. Write 2030-01-02T15:00:00Z for UTC, or add an offset such as +01:00",
		"--time=20m":                          "the state at 2030-01-02T14:44:05Z",
		"--time=-20m":                         `--time "-20m"` + neither,
		"--time=0":                            `--time "0"` + neither,
		"--time=":                             `--time ""` + neither,
		"--revision=0":                        "--revision must be at least 1",
		"--revision=7 --latest":               "use only one of --time, --revision and --latest",
		"--revision=7 --time=yesterday":       "use only one of --time, --revision and --latest",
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
