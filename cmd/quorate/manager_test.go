package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/quorate/quorate/cmd/quorate/internal/manager"
)

func TestEmptyRestoreNoProxyConfirmsTheRoute(t *testing.T) {
	for _, row := range []struct {
		args, noProxy string
		isConfirmed   bool
	}{
		{"", "", false},
		{"--restore-no-proxy=", "", true},
		{"--restore-no-proxy=.svc", ".svc", true},
		{"--restore-no-proxy=* --restore-no-proxy=", "", true}, // The chart's extraArgs follow its own arguments.
	} {
		o, flags := manager.Defaults(), pflag.NewFlagSet("manager", pflag.ContinueOnError)
		managerFlags(flags, &o)
		if err := flags.Parse(strings.Fields(row.args)); err != nil {
			t.Fatal(err)
		}
		if o.RestoreNoProxy != row.noProxy || o.RestoreRouteConfirmed != row.isConfirmed {
			t.Errorf("%q gives %q and confirmed=%t, want %+v", row.args, o.RestoreNoProxy, o.RestoreRouteConfirmed, row)
		}
	}
}
