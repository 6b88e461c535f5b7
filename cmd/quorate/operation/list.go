package operation

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
)

func newListCommand(o *options) *cobra.Command {
	all := false
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List operations and the objects that are held after a restore",
		Example: `  quorate operation list -n factory
  quorate operation list -A -o json | jq -r '.held[] | "\(.kind) \(.name): \(.then)"'`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.list(cmd, all) },
	}
	cmd.Flags().BoolVarP(&all, "all-namespaces", "A", false, "List across all namespaces.")
	cli.AddOutputFlag(cmd, &o.output, cli.ListFormats)
	o.addFlags(cmd)
	return cmd
}

func (o *options) list(cmd *cobra.Command, all bool) error {
	if err := cli.CheckOutput(o.output, cli.ListFormats); err != nil {
		return err
	}
	namespace, err := o.connect()
	if err != nil {
		return err
	}
	if all {
		namespace = ""
	}
	found, err := operate.Find(cmd.Context(), o.client, namespace)
	if err != nil {
		return err
	}
	// A restore that has just ended may still be shown by its backup.
	underWay := ""
	if !slices.ContainsFunc(found.Operations, func(op v1alpha1.TalosOperation) bool { return operate.Step(&op) != "" && !endedLongAgo(&op, o.now()) }) {
		underWay = operate.RestoreInProgress(cmd.Context(), o.client, namespace)
	}
	if underWay != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), underWay)
	}
	if o.output != "table" {
		return cli.PrintData(cmd.OutOrStdout(), found, o.output)
	}
	if len(found.Operations)+len(found.EtcdOperations)+len(found.Held) == 0 {
		if underWay == "" {
			fmt.Fprintln(cmd.ErrOrStderr(), "No operations or held objects found.")
		}
		return nil
	}
	return writeFindings(cmd.OutOrStdout(), found, all, o.now())
}

// endedLongAgo reports whether an operation was completed so long ago that its backup has noticed.
func endedLongAgo(op *v1alpha1.TalosOperation, now time.Time) bool {
	c := meta.FindStatusCondition(op.Status.Conditions, v1alpha1.ConditionReady)
	return op.Status.Phase == v1alpha1.PhaseCompleted && c != nil && now.Sub(c.LastTransitionTime.Time) > 2*time.Minute
}

// writeFindings prints a line for each operation, and one for each other thing that is held.
func writeFindings(w io.Writer, f operate.Findings, namespaces bool, now time.Time) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(namespace string, columns ...string) {
		if namespaces {
			fmt.Fprintf(t, "%s\t", namespace)
		}
		for i, c := range columns {
			if i > 0 {
				fmt.Fprint(t, "\t")
			}
			fmt.Fprint(t, cmp.Or(screen.Line(c), "-"))
		}
		fmt.Fprintln(t)
	}
	line("NAMESPACE", "OBJECT", "CLUSTER", "PHASE", "STEP", "AGE", "MESSAGE")
	age := func(since time.Time) string { return duration.HumanDuration(now.Sub(since)) }
	for i := range f.Operations {
		op := &f.Operations[i]
		message := withTarget(cmp.Or(op.Spec.EtcdRestore, &v1alpha1.EtcdRestoreSpec{}).Target, operate.Message(op))
		line(op.Namespace, subject{"TalosOperation", op.Name}.String(), op.Spec.ClusterRef.Name, operate.Phase(op), operate.Step(op), age(op.CreationTimestamp.Time), message)
	}
	for _, op := range f.EtcdOperations {
		message := withTarget(cmp.Or(op.Spec.Restore, &v1alpha1.SnapshotChoice{}).Target, op.Status.Message)
		line(op.Namespace, subject{"EtcdOperation", op.Name}.String(), op.Spec.EtcdRef.Name, operate.EtcdPhase(&op), string(op.Status.Step), age(op.CreationTimestamp.Time), message)
	}
	for _, h := range f.Held {
		if h.Kind != "TalosOperation" {
			line(h.Namespace, subject{h.Kind, h.Name}.String(), h.Cluster, string(v1alpha1.PhaseHeld), "", age(h.Created), "When released: "+h.Then)
		}
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the table: %w", err)
	}
	return nil
}

// withTarget names a restore's target before its message, because scripts rely on the table's columns.
func withTarget(t *v1alpha1.RestoreTarget, message string) string {
	if t == nil {
		return message
	}
	return strings.TrimSpace(fmt.Sprintf("Target: %s. %s", t, message))
}
