//go:build !windows

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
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
			if job.Stage != nil {
				return stage(cmd.Context(), seed.NewStager(job, args[0]), args[1], args[2], log)
			}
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

// stage runs until the pod is deleted, or until the job fails and writes its last report to resultFile.
func stage(ctx context.Context, stager *seed.Stager, identityFile, resultFile string, log *slog.Logger) error {
	if err := seed.LowerPriority(); err != nil {
		log.Info("cannot lower the priority", "because", err)
	}
	agent.ReportStaging(ctx, stager.Report, log)
	report := stager.Run(ctx, identityFile, log)
	if report.State == staged.Complete {
		return nil
	}
	data, err := json.Marshal(report)
	return errors.Join(errors.New(report.Message), err, os.WriteFile(resultFile, data, 0o600))
}
