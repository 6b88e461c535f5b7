// Package cli has what the commands share: exit codes, flags, output and prompts.
package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/operate"
)

// Exit codes, the same for every command.
const (
	ExitOK        = 0
	ExitFailed    = 1 // the command was refused or failed
	ExitUsage     = 2
	ExitThreshold = 3 // coverage or the mutation score is below the requested minimum
)

// ExitError is an error with an exit code of its own.
type ExitError struct {
	Code int
	Err  error
}

func (e *ExitError) Error() string { return e.Err.Error() }

func (e *ExitError) Unwrap() error { return e.Err }

// UsageError marks an error as an invalid command line.
func UsageError(err error) error { return &ExitError{Code: ExitUsage, Err: err} }

// ShowHelp is the RunE of a command that only has subcommands.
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

// NewConfigFlags returns kubectl's connection flags. The clients do not print the API server's warnings, because
// each command decides how to show them.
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

// RESTConfig loads the client configuration that the flags select.
func RESTConfig(flags *genericclioptions.ConfigFlags) (*rest.Config, error) {
	config, err := flags.ToRESTConfig()
	if err != nil {
		return nil, fmt.Errorf("load the kubeconfig: %w", err)
	}
	return config, nil
}

// Connect returns a client and the namespace that the flags select. It sends no request.
func Connect(flags *genericclioptions.ConfigFlags) (client.Client, string, error) {
	namespace, _, err := flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return nil, "", fmt.Errorf("determine the namespace: %w", err)
	}
	config, err := RESTConfig(flags)
	if err != nil {
		return nil, "", err
	}
	api, err := operate.NewClient(config)
	return api, namespace, err
}
