// Package status is the command quorate status.
package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/cli-runtime/pkg/genericclioptions"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/admission/doctor"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/operate/report/terminal"
)

const help = `Show the state of an Etcd, a TalosCluster, an ExternalEtcd or the cluster of an
ExternalEtcdBackup on one screen: its members, its space, how much a restore would lose,
what is running, and each problem with its command. Without a name, show one line for each
cluster, problems first.
The annotations that skip a check and the exceptions of AdmissionRules are listed too, each
with the command that removes it.

NAME may begin with its kind, as in etcd/orders or qe/orders. The command reads only the
Kubernetes API, and needs the role quorate-viewer. It says when no manager keeps the status
current. The exit code is 0 whenever the status could be read, also if a cluster has problems.

The line Restore assumes a restore with --latest. It is Unknown if a restore may have to
name its snapshot, for example because the newest one is of an earlier Etcd. A rolling
update becomes a problem once the Etcd has not been Ready for spec.progressDeadlineSeconds
times its number of members. A deleted Etcd is listed as Absent while an EtcdBackup names it.
Exceptions are shown only if you may list AdmissionRules. Remove several in the printed order.

The command makes eleven requests, and one more for each further 500 objects of a kind.
An installation with externalBackupsOnly has no role quorate-viewer. Grant list on
ExternalEtcdBackups, and get on the Lease quorate-controllers.

With -o json or -o yaml, the output has the same fields with and without a name:

  manager          state (Running, Absent or Unknown), lastSeen and message
  deniedKinds      the kinds of cluster that you may not list
  exceptions       rule, the exception's fields, and the command in remove
  clusters         kind, namespace, name, the fields of the console's list, and:
    state          the state as it is printed
    current        whether the state is known to be current
    quorate        True, False or Unknown
    mayFail        the number of voters that may fail, whatever their nodes
    members        name, id, state, role, leader, version and databaseSize
    space          size, inUse and quota of the largest database, in bytes
    restorePoint   backup, time and revision of the newest state, and needsLatest
                   if only recorded changes reach that state
    running        messages about the work in progress
    overrides      object, annotation, fieldManager, since and remove
    problems       object and id, which identify the problem, severity (Critical or
                   Warning), title, conditions, codes, since, message, cause, detail,
                   risk, steps, and inspect, which is a command that changes nothing`

const (
	// requestTimeout is shorter than that of the commands that write, because a read waits for no admission webhook.
	requestTimeout = 15 * time.Second
	// minWidth keeps some room beside the labels on a very narrow terminal.
	minWidth = 40
)

type options struct {
	flags                *genericclioptions.ConfigFlags
	allNamespaces        bool
	installation, output string
	// kind and name are the parts of the argument, if any.
	kind, name string
}

// NewCommand returns the command quorate status.
func NewCommand() *cobra.Command {
	o := options{flags: cli.NewConfigFlags()}
	cmd := &cobra.Command{
		Use:   "status [NAME]",
		Short: "Show the state and the problems of one cluster, or of all clusters",
		Long:  help,
		Example: `  quorate status orders -n shop
  quorate status -A
  quorate status -A -o json | jq -r '.clusters[] | select(.problems != []) | .name'`,
		Args: cli.UsageArgs(cobra.MaximumNArgs(1)),
		RunE: o.run,
	}
	cmd.ValidArgsFunction = cli.CompleteClusters(o.flags,
		&v1alpha1.EtcdList{}, &v1alpha1.TalosClusterList{}, &v1alpha1.ExternalEtcdList{}, &v1alpha1.ExternalEtcdBackupList{})
	cmd.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "List across all namespaces.")
	cmd.Flags().StringVar(&o.installation, "installation", doctor.DefaultNames().Namespace, "Namespace that Quorate is installed in.")
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	o.flags.AddFlags(cmd.Flags())
	return cmd
}

func (o *options) run(cmd *cobra.Command, args []string) error {
	if err := cmp.Or(cli.CheckOutput(o.output, cli.ListFormats), o.parseName(args)); err != nil {
		return err
	}
	namespace, _, err := o.flags.ToRawKubeConfigLoader().Namespace()
	if err != nil {
		return fmt.Errorf("determine the namespace: %w", err)
	}
	where := "namespace " + namespace + ". To search all namespaces, pass -A"
	if o.allNamespaces {
		namespace, where = "", "any namespace"
	}
	status, err := o.read(cmd, namespace)
	if err != nil {
		return err
	}
	if len(status.DeniedKinds) > 0 && (o.name == "" || len(status.Clusters) == 0) {
		printNote(cmd, report.DescribeDenied(status.DeniedKinds))
	}
	switch {
	case len(status.Clusters) == 0 && o.name != "":
		return fmt.Errorf("found no %s named %q in %s", cmp.Or(o.kind, anyKind), o.name, where)
	case o.output != "table":
		return cli.PrintData(cmd.OutOrStdout(), status, o.output)
	case len(status.Clusters) == 0:
		printNote(cmd, "Found no "+anyKind+" in "+where+".")
		printExceptions(cmd, status)
		remindOfClusterFlags(cmd, len(status.Exceptions) > 0)
		return nil
	case o.name == "":
		return o.printList(cmd, status)
	}
	var screens []string
	for _, c := range status.Clusters {
		screens = append(screens, terminal.Screen(c, status.Manager, widthOf(cmd.OutOrStdout())))
	}
	text := strings.Join(screens, "\n") + terminal.Exceptions(status.Exceptions, widthOf(cmd.OutOrStdout()))
	_, err = io.WriteString(cmd.OutOrStdout(), text)
	hasCommands := slices.ContainsFunc(status.Clusters, func(c report.Cluster) bool {
		return len(c.Problems)+len(c.Overrides)+len(c.Work) > 0
	})
	remindOfClusterFlags(cmd, hasCommands || status.Manager.Step.Command != "" || len(status.Exceptions) > 0)
	return err
}

const anyKind = "Etcd, TalosCluster, ExternalEtcd or ExternalEtcdBackup"

func (o *options) parseName(args []string) error {
	if len(args) == 0 {
		return nil
	}
	o.name = args[0]
	if prefix, name, found := strings.Cut(o.name, "/"); found {
		if o.kind = cli.ParseKind(prefix, "Etcd", "TalosCluster", "ExternalEtcd", "ExternalEtcdBackup"); o.kind != "" {
			o.name = name
		}
	}
	if o.name == "" || strings.Contains(o.name, "/") {
		return cli.UsageError(fmt.Errorf("%q is not NAME or KIND/NAME, where KIND is %s. Pass a namespace with -n", args[0], anyKind))
	}
	return nil
}

func (o *options) read(cmd *cobra.Command, namespace string) (report.Status, error) {
	config, err := cli.RESTConfig(o.flags)
	if err != nil {
		return report.Status{}, err
	}
	if !cmd.Flags().Changed("request-timeout") {
		config.Timeout = requestTimeout
	}
	kube, err := operate.NewClient(config)
	if err != nil {
		return report.Status{}, err
	}
	in := report.Inventory{Name: o.name, Installation: o.installation}
	switch err := in.ReadAll(cmd.Context(), kube, namespace); {
	case apierrors.IsForbidden(err):
		return report.Status{}, fmt.Errorf("%w. Pass -n with a namespace in which you have the role quorate-viewer", err)
	case operate.IsUnavailable(err), apierrors.IsTooManyRequests(err), errors.Is(err, context.DeadlineExceeded):
		return report.Status{}, fmt.Errorf("the Kubernetes API at %s is unavailable: %w\n%s",
			config.Host, operate.UnwrapURLError(err), outageAdvice)
	case err != nil:
		return report.Status{}, fmt.Errorf("list the clusters: %w", err)
	}
	status := report.StatusOf(&in, report.ReadManager(cmd.Context(), kube, o.installation))
	status.Clusters = slices.DeleteFunc(status.Clusters, func(c report.Cluster) bool { return o.kind != "" && c.Kind != o.kind })
	if status.Exceptions, err = report.ReadExceptions(cmd.Context(), kube, namespace); err != nil {
		printNote(cmd, "Cannot "+err.Error())
	}
	return status, cmd.Context().Err()
}

const outageAdvice = `
The state of the clusters is unknown. The running members of an Etcd do not need the API.
If only one control plane node or the load balancer is down, ask another node:
  quorate status -A --server https://NODE:6443
If a Talos restore is in progress, the outage is expected. To follow the restore, run:
  quorate operation watch talosoperation/NAME -n NAMESPACE
If the control plane's etcd is lost, restore it without the API. For Talos, see:
  quorate restore talos-offline --help
For kubeadm and other control planes, see:
  quorate backup save --help`

func (o *options) printList(cmd *cobra.Command, status report.Status) error {
	if _, err := io.WriteString(cmd.OutOrStdout(), terminal.List(status.Clusters, o.allNamespaces)); err != nil {
		return err
	}
	if first := status.Clusters[0]; len(first.Problems) > 0 {
		printStep(cmd, "To see the first cluster's problems, run", commandFor(cmd, first))
	}
	if i := slices.IndexFunc(status.Clusters, func(c report.Cluster) bool { return len(c.Overrides) > 0 }); i >= 0 {
		printStep(cmd, "To see a cluster's overrides, run", commandFor(cmd, status.Clusters[i]))
	}
	if status.Manager.State != report.ManagerRunning {
		printStep(cmd, status.Manager.Step.Text, status.Manager.Step.Command)
	}
	printExceptions(cmd, status)
	remindOfClusterFlags(cmd, status.Manager.Step.Command != "" || len(status.Exceptions) > 0)
	return nil
}

// printExceptions keeps them out of the standard output, where each line is a cluster.
func printExceptions(cmd *cobra.Command, status report.Status) {
	fmt.Fprint(cmd.ErrOrStderr(), terminal.Exceptions(status.Exceptions, widthOf(cmd.ErrOrStderr())))
}

// clusterFlags select the Kubernetes cluster. The flags for credentials are never printed.
var clusterFlags = []string{"kubeconfig", "context", "cluster", "server"}

func changedFlags(cmd *cobra.Command, names ...string) (args []string) {
	for _, name := range names {
		if flag := cmd.Flag(name); flag.Changed {
			args = append(args, "--"+name+"="+flag.Value.String())
		}
	}
	return args
}

func commandFor(cmd *cobra.Command, c report.Cluster) string {
	args := []string{"quorate", "status", c.Name, "-n", c.Namespace}
	return shell.Command(slices.Concat(args, changedFlags(cmd, clusterFlags...), changedFlags(cmd, "installation"))...)
}

// remindOfClusterFlags follows a text with commands, which would run in the current context. That cluster may have the same names.
func remindOfClusterFlags(cmd *cobra.Command, hasCommands bool) {
	if flags := changedFlags(cmd, clusterFlags...); len(flags) > 0 && hasCommands {
		printNote(cmd, "Add "+shell.Command(flags...)+" to each command that uses Kubernetes.")
	}
}

func printNote(cmd *cobra.Command, text string) { printStep(cmd, text, "") }

func printStep(cmd *cobra.Command, text, command string) {
	rows := terminal.Wrap(v1alpha1.ProblemStep{Text: text, Command: command}, widthOf(cmd.ErrOrStderr()))
	fmt.Fprintln(cmd.ErrOrStderr(), strings.Join(rows, "\n"))
}

func widthOf(w io.Writer) int {
	return max(minWidth, min(cmp.Or(screen.Width(w), terminal.Width), terminal.Width))
}
