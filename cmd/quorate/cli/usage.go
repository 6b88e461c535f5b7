package cli

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ConnectionFlags returns the visible flags of a command that it shares with kubectl. A flag with the
// same name and another description, such as --user for an etcd user, is the command's own.
func ConnectionFlags(cmd *cobra.Command) *pflag.FlagSet {
	kubectl, found := pflag.NewFlagSet("kubectl", pflag.ContinueOnError), pflag.NewFlagSet("connection", pflag.ContinueOnError)
	NewConfigFlags().AddFlags(kubectl)
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if shared := kubectl.Lookup(f.Name); shared != nil && shared.Usage == f.Usage && !f.Hidden {
			found.AddFlag(f)
		}
	})
	return found
}

// PrintUsage prints cobra's usage text, with the connection flags in a section of their own.
func PrintUsage(cmd *cobra.Command) error {
	connection := ConnectionFlags(cmd)
	section := connection.FlagUsages()
	connection.VisitAll(func(f *pflag.Flag) { f.Hidden = true })
	defer connection.VisitAll(func(f *pflag.Flag) { f.Hidden = false })
	if err := new(cobra.Command).UsageFunc()(cmd); err != nil || section == "" {
		return err
	}
	_, err := fmt.Fprint(cmd.OutOrStderr(), "\nConnection flags, as in kubectl:\n", section)
	return err
}
