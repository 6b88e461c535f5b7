package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/format"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/export"
)

const exportHelp = `Print the Kubernetes objects in a snapshot as YAML for kubectl apply, in the order in
which to apply them. The command applies nothing. -n is the namespace of the backup;
--from-namespace selects the objects.

Secrets and the other objects that the --include flags name are left out by default.
Standard error says how many, and warns of what to check before you apply the output.
An object must match all the flags that select objects. Other operators' one-time
resources are not left out, and may run again. A Secret or a PVC does not need
--include-owned, unless it is the PVC of a pod's ephemeral volume.

UIDs, resource versions, timestamps, managed fields and owner references are removed, and
so is the status, except in a custom resource without a status subresource. A Job loses
its generated selector, and a pod its ephemeral containers and its scheduled node. Values
that other controllers have allocated are kept without a warning. A service account token
is valid only for the ServiceAccount's old UID, so create its Secret again.

Objects that are encrypted at rest need --encryption-config or --bundle. For a
TalosEtcdBackup, the secrets bundle of its TalosCluster is used. aescbc, aesgcm and
secretbox are supported. OpenShift's own kinds, such as Routes, cannot be decoded.

` + sourceHelp + `

Exit codes:

  0  every selected object was exported or left out
  1  an object could not be decrypted or decoded, or nothing was exported
  2  usage error`

// categories are the objects that export leaves out, in the order of its report.
var categories = []struct {
	export.Category
	one, many, help string
}{
	{export.Secrets, "Secret", "Secrets", "Export Secrets, decrypted. --kind secret implies it."},
	{export.Owned, "object that a controller owns", "objects that a controller owns", "Export objects that a controller owns, such as the pods of a Deployment."},
	{export.Generated, "object that Kubernetes maintains", "objects that Kubernetes maintains", "Export objects that Kubernetes maintains, such as Events, Leases and service account tokens."},
	{export.Finished, "object that would run again", "objects that would run again", "Export finished Jobs and pods, and Quorate's operations. They run again when they are applied."},
}

type exportOptions struct {
	export.Options
	source                     source
	selector, encryptionConfig string
}

func newExportCommand(o *options) *cobra.Command {
	var e exportOptions
	cmd := &cobra.Command{
		Use:   "export (BACKUP | --file FILE)",
		Short: "Print Kubernetes objects from a snapshot as YAML",
		Long:  exportHelp,
		Example: `  quorate backup export hourly -n factory --time 20m --from-namespace shop --include-secrets > shop.yaml
  quorate backup export hourly -n factory --kind deployment,service -l app=web
  quorate backup export --file snapshot.db --encryption-config encryption.yaml --kind secret --name database`,
		RunE: func(cmd *cobra.Command, args []string) error { return o.export(cmd, args, e) },
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&e.Namespaces, "from-namespace", nil, "Export these Namespaces and the objects in them.")
	flags.StringSliceVar(&e.Kinds, "kind", nil, "Export these kinds or resources, such as Deployment, svc or widgets.example.com.")
	flags.StringSliceVar(&e.Names, "name", nil, "Export the objects with these names.")
	flags.StringVarP(&e.selector, "selector", "l", "", "Export the objects that match this label selector.")
	flags.StringVar(&e.encryptionConfig, "encryption-config", "", "File with the API server's EncryptionConfiguration.")
	flags.StringVar(&o.offline.bundle, "bundle", "", "File with the Talos secrets bundle, from talosctl gen secrets.")
	flags.StringVar(&e.Prefix, "etcd-prefix", export.DefaultPrefix, "The API server's --etcd-prefix. OpenShift's two prefixes are found without it, and are read together.")
	for _, c := range categories {
		flags.Bool("include-"+string(c.Category), false, c.help)
	}
	e.source.addFlags(cmd)
	o.flags.AddFlags(flags)
	return cmd
}

func (o *options) export(cmd *cobra.Command, args []string, e exportOptions) (err error) {
	if err := e.complete(cmd, &o.offline); err != nil {
		return cli.UsageError(err)
	}
	var result *export.Result
	err = o.read(cmd, e.source, args, func(ctx context.Context, f *opened) error {
		keys, err := o.keysOfCluster(ctx, f.backup)
		if err != nil {
			return err
		}
		e.Keys = append(e.Keys, keys...)
		result, err = export.Export(func(prefix string, visit func(string, []byte)) error {
			for r, err := range f.records(ctx, snapshot.Query{Prefix: prefix}) {
				if err != nil {
					return err
				}
				visit(string(r.Key), r.Value)
			}
			return nil
		}, e.Options)
		return err
	})
	if err != nil {
		return err
	}
	// The decrypted snapshot is gone by now, however long the reader of the output takes.
	if err := result.Print(screen.Bare(cmd.OutOrStdout())); err != nil {
		return err
	}
	return reportExport(cmd.ErrOrStderr(), result)
}

// complete checks the flags and reads the keys, before a snapshot is downloaded.
func (e *exportOptions) complete(cmd *cobra.Command, offline *offlineOptions) (err error) {
	flags := cmd.Flags()
	if (e.source.file != "" || offline.isSet()) && flags.Changed("namespace") {
		return errors.New("-n is the namespace of a backup; to select objects, use --from-namespace")
	}
	// An unset variable in a script must not select the whole cluster.
	for name, values := range map[string][]string{"from-namespace": e.Namespaces, "kind": e.Kinds, "name": e.Names} {
		if flags.Changed(name) && len(values) == 0 || slices.Contains(values, "") {
			return fmt.Errorf("--%s has an empty value", name)
		}
	}
	if e.Selector, err = labels.Parse(e.selector); err != nil {
		return fmt.Errorf("--selector: %w", err)
	}
	if flags.Changed("selector") && e.Selector.Empty() {
		return errors.New("--selector has an empty value")
	}
	e.Include = map[export.Category]bool{}
	for _, c := range categories {
		if e.Include[c.Category], err = flags.GetBool("include-" + string(c.Category)); err != nil {
			return err
		}
	}
	if err := e.readKeys(e.encryptionConfig, os.ReadFile, export.KeysOfConfiguration); err != nil {
		return fmt.Errorf("--encryption-config: %w", err)
	}
	if err := e.readKeys(offline.bundle, offline.readKeyFile, export.KeysOfBundle); err != nil {
		return fmt.Errorf("--bundle: %w", err)
	}
	return nil
}

func (e *exportOptions) readKeys(path string, read func(string) ([]byte, error), parse func([]byte) (export.Keyring, error)) error {
	if path == "" {
		return nil
	}
	data, err := read(path)
	if err != nil {
		return err
	}
	keys, err := parse(data)
	e.Keys = append(e.Keys, keys...)
	return err
}

// keysOfCluster returns the keys in the secrets bundle of a TalosEtcdBackup's cluster. Other sources have none.
func (o *options) keysOfCluster(ctx context.Context, b v1alpha1.Backup) (export.Keyring, error) {
	talos, ok := b.(*v1alpha1.TalosEtcdBackup)
	if !ok {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, operate.RequestTimeout)
	defer cancel()
	cluster, name := &v1alpha1.TalosCluster{}, client.ObjectKey{Namespace: talos.Namespace, Name: talos.Spec.ClusterRef.Name}
	if err := o.client.Get(ctx, name, cluster); err != nil {
		return nil, fmt.Errorf("get taloscluster/%s in %s: %w", name.Name, name.Namespace, err)
	}
	return controlplane.ReadBundle(ctx, o.client, cluster, export.KeysOfBundle)
}

// maxNamesInWarning keeps a warning about every Service of a cluster readable. Failures name all objects.
const maxNamesInWarning = 10

// reportExport accounts for all selected objects, and returns an error if the output is incomplete.
func reportExport(w io.Writer, r *export.Result) error {
	fmt.Fprintf(w, "Exported %s.\n", format.Count(r.Len(), "object", "objects"))
	for _, c := range categories {
		total, counts := 0, []string{}
		for _, resource := range slices.Sorted(maps.Keys(r.Omitted[c.Category])) {
			n := r.Omitted[c.Category][resource]
			total, counts = total+n, append(counts, fmt.Sprintf("%s: %d", resource, n))
		}
		details := " (" + strings.Join(counts, ", ") + ")"
		if c.Category == export.Secrets {
			details = ""
		}
		if total > 0 {
			fmt.Fprintf(w, "Left out %s%s; see --include-%s.\n", format.Count(total, c.one, c.many), details, c.Category)
		}
	}
	if r.Outside > 0 {
		fmt.Fprintf(w, "Skipped %s outside %s; see quorate backup usage and --etcd-prefix.\n", format.Count(r.Outside, "key", "keys"), strings.Join(r.Prefixes, " and "))
	}
	if len(r.Unmatched) > 0 {
		fmt.Fprintf(w, "Warning: the selection has no object for %s.\n", strings.Join(r.Unmatched, ", "))
	}
	for _, message := range slices.Sorted(maps.Keys(r.Warnings)) {
		names := r.Warnings[message]
		if more := len(names) - maxNamesInWarning; more > 0 {
			names = append(names[:maxNamesInWarning:maxNamesInWarning], fmt.Sprintf("and %d more", more))
		}
		fmt.Fprintf(w, "Warning: %s:\n  %s\n", message, strings.Join(names, "\n  "))
	}
	failed := 0
	for _, message := range slices.Sorted(maps.Keys(r.Failures)) {
		failed += len(r.Failures[message])
		fmt.Fprintf(w, "Not exported: %s:\n  %s\n", message, strings.Join(r.Failures[message], "\n  "))
	}
	switch {
	case failed > 0:
		return fmt.Errorf("%s could not be exported", format.Count(failed, "object", "objects"))
	case r.Len() == 0 && len(r.Omitted) > 0:
		return errors.New("all selected objects were left out")
	case r.Len() == 0:
		return errors.New("no object matches; if the objects were deleted before this snapshot, name an earlier snapshot or use --revision")
	}
	return nil
}
