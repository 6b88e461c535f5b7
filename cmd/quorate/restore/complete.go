package restore

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

// addCompletion offers the clusters of one kind, and the backups and snapshots of the named cluster.
// It leaves out --confirm, because typing the name is the confirmation.
func (o *options) addCompletion(cmd *cobra.Command, clusterKind, backupKind client.ObjectList) {
	listBackups := func(ctx context.Context, args []string) ([]v1alpha1.Backup, error) {
		cluster := cmp.Or(args...)
		all, err := cli.List[v1alpha1.Backup](ctx, o.flags, backupKind)
		return slices.DeleteFunc(all, func(b v1alpha1.Backup) bool { return cluster != "" && b.BackupSpec().ClusterRef.Name != cluster }), err
	}
	cmd.ValidArgsFunction = cli.CompleteClusters(o.flags, clusterKind)
	_ = cmd.RegisterFlagCompletionFunc("backup", cli.Complete(func(ctx context.Context, args []string) (names []string, _ error) {
		backups, err := listBackups(ctx, args)
		for _, b := range backups {
			names = append(names, b.GetName())
		}
		return names, err
	}))
	_ = cmd.RegisterFlagCompletionFunc("snapshot", cli.Complete(func(ctx context.Context, args []string) ([]string, error) {
		backups, err := listBackups(ctx, args)
		if name := o.livePart.backup; name != "" {
			backups = slices.DeleteFunc(backups, func(b v1alpha1.Backup) bool { return b.GetName() != name })
		}
		return cli.SnapshotNames(backups...), err
	}))
}
