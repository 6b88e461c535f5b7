//go:build !windows

package main

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/seed"
)

// podCommands returns the hidden commands that the controller runs in pods.
func podCommands() []*cobra.Command {
	return []*cobra.Command{{
		Use:    seed.Role + " DATA-DIR IDENTITY-FILE RESULT-FILE",
		Short:  "Build the data of a restored or recovered Etcd on a member's volume",
		Hidden: true,
		Args:   cli.UsageArgs(cobra.ExactArgs(3)),
		RunE: func(cmd *cobra.Command, args []string) error {
			var job seed.Job
			if err := json.Unmarshal([]byte(os.Getenv(seed.JobVariable)), &job); err != nil {
				return fmt.Errorf("read %s: %w", seed.JobVariable, err)
			}
			log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
			result, err := job.Run(agent.ReportProgress(cmd.Context(), log), args[0], args[1], log)
			if err != nil {
				return err
			}
			data, err := json.Marshal(result)
			if err != nil {
				return err
			}
			return os.WriteFile(args[2], data, 0o600)
		},
	}}
}
