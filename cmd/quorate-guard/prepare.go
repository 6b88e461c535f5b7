package main

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/internal/member/agent"
)

const prepareHelp = `Check that the member may start, and write the etcd configuration. This command
runs as an init container.

A new member that passes the check and is within the number of replicas adds itself
as a learner. A refusal is written as one line to stderr and to the termination
message, and has its own exit code (see quorate-guard --help).`

// defaultPatience lets a pod show up as one that waits, before it is tried anew.
const defaultPatience = 5 * time.Minute

const defaultEtcdConfig = "/etc/etcd/etcd.yaml"

func newPrepareCommand() *cobra.Command {
	var c common
	var etcdConfig, message string
	var patience time.Duration
	cmd := &cobra.Command{
		Use: "prepare", Short: "Check that the member may start, and write the etcd configuration", Long: prepareHelp, Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			a, err := c.agent(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			a.EtcdConfig, a.Patience = etcdConfig, patience
			a.Replaced = strings.FieldsFunc(os.Getenv(agent.ReplacedVariable), func(r rune) bool { return r == ',' })
			a.ReportDisk(cmd.Context())
			if err := a.Prepare(cmd.Context()); err != nil {
				return errors.Join(err, terminate(message, agent.TerminationMessage(err)))
			}
			if warning := a.SuccessMessage(); warning != "" {
				_ = terminate(message, warning) // The log has the warning too, and the member must start.
			}
			return nil
		},
	}
	c.register(cmd.Flags())
	cmd.Flags().StringVar(&etcdConfig, "etcd-config", defaultEtcdConfig, "path to write the etcd configuration to")
	cmd.Flags().StringVar(&message, "termination-message", "/dev/termination-log", "file to write the reason for a failure to, if the file exists")
	cmd.Flags().DurationVar(&patience, "patience", defaultPatience, "how long to retry transient failures")
	return cmd
}

// terminate writes the reason where the kubelet looks for it. Elsewhere there is
// no such file.
func terminate(path, reason string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = file.WriteString(reason)
	return errors.Join(err, file.Close())
}
