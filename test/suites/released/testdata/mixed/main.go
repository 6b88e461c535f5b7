// This program has the parts of release 7e6178c2 that use a store. The whole release would take minutes longer to compile.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"time"

	commands "github.com/quorate/quorate/cmd/quorate/backup"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/worker"
	"github.com/quorate/quorate/reconcilers/backup"
)

func main() {
	if os.Args[1] == snapshot.Role {
		os.Exit(worker.Serve(os.Stdin, os.Stdout))
	}
	if err := run(os.Args[1], os.Args[2:]); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func run(command string, args []string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	switch command {
	case "reconcile":
		return backup.ReconcileDirectory(ctx, args[0])
	case "seed":
		return runSeed(ctx, args[0], args[1])
	}
	cmd := commands.NewCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(args)
	return cmd.ExecuteContext(ctx)
}

func runSeed(ctx context.Context, encodedJob, dataDir string) error {
	var job seed.Job
	if err := json.Unmarshal([]byte(encodedJob), &job); err != nil {
		return err
	}
	if job.Stage != nil { // Only a failure ends a staging.
		report := seed.NewStager(job, dataDir).Run(ctx, "identity", slog.Default())
		return fmt.Errorf("%s: %s", report.State, report.Message)
	}
	_, err := job.Run(ctx, dataDir, "identity", slog.Default())
	return err
}
