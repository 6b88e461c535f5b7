package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

// addCompletion offers the backups as a command's first argument, and that backup's snapshots for the flags that name one.
func (o *options) addCompletion(cmd *cobra.Command) {
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 1 && cmd.Name() == "import": // The second argument is a file.
			return nil, cobra.ShellCompDirectiveDefault
		case len(args) > 0 || !o.needsKubernetes(cmd):
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return cli.Complete(func(ctx context.Context, _ []string) ([]string, error) { return o.backupNames(ctx, typed) })(cmd, args, typed)
	}
	snapshots := cli.Complete(func(ctx context.Context, args []string) ([]string, error) {
		if len(args) == 0 || !o.needsKubernetes(cmd) {
			return nil, nil
		}
		namespace, err := o.connect()
		if err != nil {
			return nil, err
		}
		backups, err := o.backups(ctx, namespace, args, false)
		return cli.SnapshotNames(backups...), err
	})
	for _, flag := range []string{"snapshot", "to-snapshot"} {
		_ = cmd.RegisterFlagCompletionFunc(flag, snapshots) // It fails if the command has no such flag.
	}
}

func (o *options) needsKubernetes(cmd *cobra.Command) bool {
	return !o.offline.isSet() && !cmd.Flags().Changed("file")
}

// backupNames returns KIND/NAME for a name that several kinds have, or if the user has typed a kind.
func (o *options) backupNames(ctx context.Context, typed string) (names []string, _ error) {
	namespace, err := o.connect()
	if err != nil {
		return nil, err
	}
	backups, err := o.backups(ctx, namespace, nil, false)
	count := map[string]int{}
	for _, b := range backups {
		count[b.GetName()]++
	}
	for _, b := range backups {
		name := b.GetName()
		if count[name] > 1 || strings.Contains(typed, "/") {
			name = strings.ToLower(operate.KindOf(b)) + "/" + name
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return names, err
}
