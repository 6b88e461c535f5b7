package main

import (
	"errors"

	"github.com/spf13/cobra"
)

// newManagerCommand only explains that the manager does not run on Windows, where the binary is just a client.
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
