// Package cli is what the commands share: exit codes, flags, output and questions.
package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/operate"
)

// Exit codes, the same for every command.
const (
	ExitOK        = 0
	ExitFailed    = 1 // refused, or a failure
	ExitUsage     = 2
	ExitThreshold = 3 // coverage or mutation below what was asked for
)

// ExitError is an error with an exit code of its own.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string { return e.Err.Error() }

func (e *ExitError) Unwrap() error { return e.Err }

// UsageError gives an error the exit code of a wrong command line.
func UsageError(err error) error { return &ExitError{Code: ExitUsage, Err: err} }

// ShowHelp is what a command does that only has subcommands.
func ShowHelp(cmd *cobra.Command, _ []string) error { return cmd.Help() }

// UsageArgs makes a wrong number of arguments a usage error.
func UsageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return UsageError(err)
		}
		return nil
	}
}

// ExitCode returns the exit code for a command's error.
func ExitCode(err error) int {
	var coded *ExitError
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &coded):
		return coded.Code
	}
	return ExitFailed
}

// NewConfigFlags gives kubectl's flags for finding a cluster and an identity.
// Server warnings are the commands' own business.
func NewConfigFlags() *genericclioptions.ConfigFlags {
	return genericclioptions.NewConfigFlags(true).WithWrapConfigFn(func(c *rest.Config) *rest.Config {
		if c.Timeout == 0 {
			c.Timeout = operate.RequestTimeout
		}
		c.WarningHandler = rest.NoWarnings{}
		kube.LeaveHanging(c)
		return c
	})
}

// RESTConfig finds the cluster that the flags name.
func RESTConfig(flags *genericclioptions.ConfigFlags) (*rest.Config, error) {
	config, err := flags.ToRESTConfig()
	if err != nil {
		return nil, fmt.Errorf("load the kubeconfig: %w", err)
	}
	return config, nil
}
