package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
)

func TestEarlierSpellings(t *testing.T) {
	for _, c := range []struct{ command, earlier, flag, value, other string }{
		{"restore etcd", "--to-revision=7", "revision", "7", "8"},
		{"restore talos", "--to-time=2030-01-02T15:04:05Z", "time", "2030-01-02T15:04:05Z", ""},
		{"restore talos-offline", "--to-latest", "latest", "true", "false"},
		{"restore", "--to-latest", "latest", "true", "false"},
		{"backup now", "--wait=false", "follow", "false", "true"},
		{"doctor", "-n=ops", "installation", "ops", "quorate-system"},
		{"doctor", "--namespace=ops", "installation", "ops", "shop"},
		{"policy explain", "--user=alice", "as", "alice", "bob"},
	} {
		t.Run(c.command+" "+c.earlier, func(t *testing.T) {
			var printed strings.Builder
			parse := func(args []string) (*cobra.Command, error) {
				cmd, _, err := newRootCommand().Find(strings.Fields(c.command))
				check(t, err)
				cmd.SetOut(&printed)
				return cmd, cmd.ParseFlags(args)
			}
			same, other := fmt.Sprintf("--%s=%s", c.flag, c.value), fmt.Sprintf("--%s=%s", c.flag, c.other)
			for _, args := range [][]string{{c.earlier}, {c.earlier, same}, {other, same}} {
				cmd, err := parse(args)
				if f := cmd.Flag(c.flag); err != nil || !f.Changed || f.Value.String() != c.value || printed.Len() > 0 {
					t.Errorf("%q: got %q, error %v and output %q", args, f.Value, err, &printed)
				}
			}
			for _, args := range [][]string{{c.earlier, other}, {other, c.earlier}} {
				if _, err := parse(args); err == nil || !strings.HasSuffix(err.Error(), "use only --"+c.flag) {
					t.Errorf("%q: got %v, want a conflict", args, err)
				}
			}
			name, _, _ := strings.Cut(c.earlier, "=")
			if help := quorate(strings.Fields(c.command + " --help")...); help.code != cli.ExitOK || strings.Contains(help.stdout, " "+name) {
				t.Errorf("want a help without %s, got %+v", name, help)
			}
		})
	}
}
