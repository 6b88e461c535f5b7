package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// newManagerCommand says where the manager runs: this is the command line of a person.
func newManagerCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "manager",
		Short:              "Run the controllers and the admission webhook (not available on Windows)",
		DisableFlagParsing: true,
		RunE: func(*cobra.Command, []string) error {
			return errors.New("the manager does not run on Windows: deploy its image to a Kubernetes cluster")
		},
	}
}

func podCommands() []*cobra.Command { return nil }
