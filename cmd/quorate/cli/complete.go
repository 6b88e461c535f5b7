package cli

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
)

// completionTimeout is how long a key press may block the shell.
const completionTimeout = 3 * time.Second

// Complete offers the names that find returns for the preceding arguments, in that order. It offers nothing if find
// fails or takes too long.
func Complete(find func(ctx context.Context, args []string) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
		defer cancel()
		found := make(chan []string, 1)
		go func() { // API discovery and a kubeconfig's credential plugin ignore the context.
			defer close(found)
			if all, err := find(ctx, args); err == nil {
				found <- all
			}
		}()
		select {
		case names = <-found:
		case <-ctx.Done():
		}
		return names, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
	}
}

// CompleteClusters offers the names of the objects of these kinds as the first argument.
func CompleteClusters(flags *genericclioptions.ConfigFlags, kinds ...client.ObjectList) cobra.CompletionFunc {
	return Complete(func(ctx context.Context, args []string) (names []string, _ error) {
		if len(args) > 0 {
			return nil, nil
		}
		clusters, err := List[client.Object](ctx, flags, kinds...)
		for _, cluster := range clusters {
			names = append(names, cluster.GetName())
		}
		slices.Sort(names)
		return slices.Compact(names), err
	})
}

// List returns the objects in the namespace that the flags select. It skips a kind that is not installed, or that
// the user may not list. The items of every kind must implement T.
func List[T runtime.Object](ctx context.Context, flags *genericclioptions.ConfigFlags, kinds ...client.ObjectList) (all []T, _ error) {
	kube, namespace, err := Connect(flags)
	if err != nil {
		return nil, err
	}
	for _, list := range kinds {
		err := kube.List(ctx, list, client.InNamespace(namespace))
		if err == nil {
			err = meta.EachListItem(list, func(item runtime.Object) error {
				all = append(all, item.(T))
				return nil
			})
		}
		if err != nil && !operate.IsKindUnavailable(err) {
			return nil, err
		}
	}
	return all, nil
}

// SnapshotNames returns the snapshots in the status of the backups, newest first.
func SnapshotNames(backups ...v1alpha1.Backup) (names []string) {
	for _, s := range operate.Snapshots(backups...) {
		if _, isValid := snapshot.ParseName(s.Name); isValid { // The CRD allows any text, which a shell might expand.
			names = append(names, s.Name)
		}
	}
	slices.Sort(names)
	slices.Reverse(names)
	return slices.Compact(names)
}
