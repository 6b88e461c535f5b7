package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// newManagerCommand says where the manager runs: this is the command line of a person.
func newManagerCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "manager",
		Short:              "Run the gate (on Linux, in a cluster)",
		DisableFlagParsing: true,
		RunE: func(*cobra.Command, []string) error {
			return errors.New("the manager does not run on Windows: install its image into a cluster")
		},
	}
}

func podCommands() []*cobra.Command { return nil }
