package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/offline"
	"github.com/quorate/quorate/internal/restore/running"
)

const talosOfflineHelp = `Restore the etcd of a Talos cluster without the Kubernetes API. All writes after the
snapshot are lost.

` + erasedHelp + `

The command itself wipes the control plane nodes and recovers etcd through the Talos API.
It needs only the Talos secrets bundle and a store.
It prints a plan, and asks for confirmation and for the name of the cluster first.

If the store has the marker of an unfinished restore, the command resumes that restore.
Otherwise it starts a new one, which requires --node-endpoint and the data to restore:

  --recover-quorum             the most up-to-date member that still has its disk
  --latest, --time, --revision a state from the backup
  --snapshot                   a snapshot from the backup
  --file                       a file from talosctl etcd snapshot, or a member's database

--recover-quorum and --file need no backup: an empty directory can be the store.

No node is wiped before its etcd data is in a safety snapshot. Without a quorum, that
data is copied from the disks. Use --without-disk for each disk that cannot be copied,
and --without for each control plane node that will stay powered off. With -o json, the
result has safety_snapshot and disk_snapshots, and safety_snapshot_warning if writes may
be missing.

` + cli.CredentialSourcesHelp + `

Exit codes:

  0  the plan was printed, etcd was restored, or the restore was given up with --abandon
  1  the restore was blocked or declined, or it paused or failed
  2  usage error`

const talosOfflineExample = `  # Recover a lost quorum from a surviving member, without a backup
  mkdir recovery
  quorate restore talos-offline --bundle secrets.yaml --store recovery --recover-quorum \
    --node-endpoint 192.0.2.11 --node-endpoint 192.0.2.12 --node-endpoint 192.0.2.13

  # Restore a cluster that has lost its etcd
  quorate restore talos-offline --bundle secrets.yaml \
    --store s3://backups/prod --s3-endpoint https://s3.example.com \
    --latest \
    --node-endpoint 192.0.2.11 --node-endpoint 192.0.2.12 --node-endpoint 192.0.2.13

  # Resume an unfinished restore, without a node that does not come back
  quorate restore talos-offline --bundle secrets.yaml --store s3://backups/prod --without 192.0.2.13`

func newTalosOfflineCommand(version string) *cobra.Command {
	o := newOptions(version)
	cmd := &cobra.Command{
		Use:     "talos-offline",
		Short:   "Restore a Talos cluster whose Kubernetes API is down, or resume a restore",
		Long:    talosOfflineHelp,
		Example: talosOfflineExample,
		Args:    cli.UsageArgs(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.checkAndRun(cmd, options.runRecover) },
	}
	o.addFlags(cmd, "bundle", "store", "s3-endpoint", "s3-host-style", "s3-region", "s3-ca", "s3-server-side-encryption", "s3-kms-key-id",
		"azure-endpoint", "azure-ca", "node-endpoint", "without", "adopt-marker", "allow-unsigned", "scratch",
		"without-undo", "write-stop-deadline", "allow-application-data-loss", "recover-quorum", "survivor", "file", "trust-file",
		"without-disk", "abandon", "allow-outdated")
	cmd.Flag("snapshot").Usage = "Name of the snapshot to restore or, with --time, --revision or --latest, to start from. " +
		"Not needed to resume a restore."
	return cmd
}

type recoverOptions struct {
	version, bundle string
	scratch         string
	store           cli.StoreFlags
	nodes, without  []string
	adoptMarker     bool

	recoverQuorum, allowOutdated, trustFile, abandon bool
	survivor, file                                   string
	withoutDisks                                     []string
}

func (o *recoverOptions) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.survivor, "survivor", "",
		"With --recover-quorum, the name or endpoint of the node to recover from. Needed only if the command asks you to choose.")
	flags.StringVar(&o.file, "file", "", "Restore a file from talosctl etcd snapshot, or a copy of /var/lib/etcd/member/snap/db.")
	flags.BoolVar(&o.trustFile, "trust-file", false, "Restore the --file even if it cannot be shown to be this cluster's.")
	flags.StringArrayVar(&o.withoutDisks, "without-disk", nil,
		"Name or endpoint of a control plane node to wipe without a copy of its etcd data. Can be repeated.")
	flags.BoolVar(&o.abandon, "abandon", false, "Give up the unfinished restore, so that another one can start. Changes no node.")
	flags.StringVar(&o.bundle, "bundle", "", "Path to the Talos secrets bundle. Required.")
	flags.StringVar(&o.scratch, "scratch", "",
		"Directory for temporary files, which are unencrypted. Defaults to the system's temporary directory.")
	o.store.AddFlags(flags, "Required.")
	flags.StringVar((*string)(&o.store.Encryption), "s3-server-side-encryption", "", "Server-side encryption to request for new objects: AES256 or aws:kms.")
	flags.StringVar(&o.store.KMSKeyID, "s3-kms-key-id", "", "ID, alias or ARN of the KMS key for new objects. Implies --s3-server-side-encryption aws:kms.")
	flags.StringArrayVar(&o.without, "without", nil, "Name or endpoint of a control plane node to exclude from the restore. The node must stay powered off until it is wiped. Can be repeated.")
	flags.BoolVar(&o.adoptMarker, "adopt-marker", false, "Resume a restore whose marker is not signed for this store, such as one started by an older Quorate. Use it only if you trust the printed plan.")
	flags.StringArrayVar(&o.nodes, "node-endpoint", nil, "Talos API endpoint of a control plane node. Repeat for each node; etcd is recovered on the first. Not needed to resume a restore.")
}

var errNoBundle = errors.New("--bundle is required: pass the path to the cluster's Talos secrets bundle")

func (o *recoverOptions) check(said liveOptions) error {
	choices := []bool{o.recoverQuorum, o.file != "", o.abandon, said.snapshot != "" || said.target != nil}
	switch {
	case o.bundle == "":
		return errNoBundle
	case len(slices.DeleteFunc(choices, func(isChosen bool) bool { return !isChosen })) > 1:
		return errors.New("specify only one of --recover-quorum, --file, --abandon, and a snapshot or target")
	case o.survivor != "" && !o.recoverQuorum:
		return errors.New("--survivor requires --recover-quorum")
	case o.trustFile && o.file == "":
		return errors.New("--trust-file requires --file")
	}
	return o.store.Check()
}

func (o options) runRecover(cmd *cobra.Command, p *cli.Person) (err error) {
	o.recoverPart.recoverQuorum, o.recoverPart.allowOutdated = o.recoverQuorum, o.allowOutdated
	if err := o.recoverPart.check(o.livePart); err != nil {
		return cli.UsageError(err)
	}
	r, end, err := o.recoverPart.recovery(o.livePart, p)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()
	return recoverCluster(cmd.Context(), r, o.livePart, p, cmd.OutOrStdout(), o.output)
}

// recovery reads the bundle and reaches everything. end erases the snapshot in plain.
func (o *recoverOptions) recovery(said liveOptions, p *cli.Person) (r *offline.Recovery, end func() error, err error) {
	data, err := os.ReadFile(o.bundle)
	if err != nil {
		return nil, nil, fmt.Errorf("read the secrets bundle: %w", err)
	}
	secrets, err := restore.ParseSecrets(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", o.bundle, err)
	}
	at, err := o.store.Open()
	if err != nil {
		return nil, nil, err
	}
	dir, remove, err := disk.TempDir(cmp.Or(o.scratch, os.TempDir()), "quorate-restore-")
	if err != nil {
		return nil, nil, fmt.Errorf("create a temporary directory for the snapshot: %w; choose another with --scratch", err)
	}
	folder, err := restore.OpenFolder(filepath.Join(dir, "job"), filepath.Join(dir, "keys"))
	if err != nil {
		return nil, nil, errors.Join(err, remove())
	}
	nodes := &restore.Talos{Bundle: secrets.Bundle}
	r = &offline.Recovery{
		Store: at, At: o.store.Settings(), Key: secrets.Key, Authorities: secrets.Authorities,
		Offline: restoring.Recovery{Store: o.store.Location, Endpoint: cmp.Or(o.store.AzureEndpoint, o.store.Endpoint), Region: o.store.Region, HostStyle: o.store.HostStyle, ServerSideEncryption: o.store.Encryption, KMSKeyID: o.store.KMSKeyID},
		Nodes:   nodes, Etcd: nodes, Folder: folder, Snapshot: said.snapshot, Target: said.target, Endpoints: o.nodes, Without: o.without, AdoptMarker: o.adoptMarker,
		WithoutUndo: said.withoutUndo, AllowUnsigned: said.allowUnsigned, Members: nodes, ClusterID: secrets.Bundle.ClusterID(),
		WriteStopDeadlineSeconds: int32(said.writeStopDeadline.Seconds()), AllowApplicationDataLoss: said.allowApplicationDataLoss,
		RecoverQuorum: o.recoverQuorum, Survivor: o.survivor, File: o.file, TrustFile: o.trustFile, Abandon: o.abandon,
		WithoutDisks: o.withoutDisks, AllowOutdated: o.allowOutdated,

		Requester: requesterHere(), Quorate: o.version, Now: time.Now, Report: recoverReport(p.Out), Preparing: preparingTo(p.Out),
	}
	return r, func() error { return errors.Join(nodes.Close(), remove()) }, nil
}

// recovered is the outcome as data.
type recovered struct {
	Plan       *offline.Plan   `json:"plan"`
	Outcome    running.Outcome `json:"outcome,omitempty"`
	Why        string          `json:"why,omitempty"`
	ExtraWipes int             `json:"extra_wipes,omitempty"`
	// LeftOut says of each machine that was left out what a person has to do with it.
	LeftOut []string `json:"left_out,omitempty"`
	// SafetySnapshot names the snapshot that undoes the restore. The warning says why it may lack writes.
	SafetySnapshot        string `json:"safety_snapshot,omitempty"`
	SafetySnapshotWarning string `json:"safety_snapshot_warning,omitempty"`
	// DiskSnapshots has the safety snapshot of each disk that was stored, by the node's endpoint.
	DiskSnapshots map[string]string `json:"disk_snapshots,omitempty"`
	// RemainingSteps are the user's, if no controller finishes the restore.
	RemainingSteps []string `json:"remaining_steps,omitempty"`
}

// requesterHere is who the marker names.
func requesterHere() string {
	name := "somebody"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, err := os.Hostname()
	if err != nil {
		host = "an unnamed host"
	}
	return name + " on " + host + ", by quorate restore talos-offline"
}

// recoverReport shows the job as an operation is shown.
func recoverReport(w io.Writer) func(running.Progress) {
	shown := operation.NewProgress(w, time.Now)
	began := metav1.Now()
	return func(at running.Progress) {
		shown.Show(&v1alpha1.TalosOperation{
			ObjectMeta: metav1.ObjectMeta{Name: "talos-offline", CreationTimestamp: began},
			Spec:       v1alpha1.TalosOperationSpec{EtcdRestore: &v1alpha1.EtcdRestoreSpec{}},
			Status:     v1alpha1.TalosOperationStatus{Phase: v1alpha1.PhaseRunning, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: at.Step, Message: at.Note}},
		}, "")
	}
}

// preparingTo has a line for each step of preparing, while nothing is changed yet.
func preparingTo(w io.Writer) func(string) {
	return func(what string) {
		screen.Waiting(w, "Preparing: "+what)
		fmt.Fprintf(w, "%s Preparing: %s\n", time.Now().Format(time.TimeOnly), what)
	}
}

// recoverCluster shows the plan, asks, and works.
func recoverCluster(ctx context.Context, r *offline.Recovery, said liveOptions, p *cli.Person, stdout io.Writer, output string) error {
	screen.Waiting(p.Out, "Waiting for the object store and the Talos nodes")
	plan, err := r.Prepare(ctx)
	if errors.Is(err, offline.ErrIncomplete) {
		return cli.UsageError(err)
	}
	if err != nil {
		return err
	}
	w := stdout
	if output != "table" {
		w = p.Out
	}
	if err := plan.WriteText(w); err != nil {
		return err
	}
	if said.planOnly {
		if output == "table" {
			return nil
		}
		return cli.PrintData(stdout, recovered{Plan: plan}, output)
	}
	question := "Recover etcd"
	if plan.Abandons {
		question = "Give up the restore"
	}
	if err := p.Confirm(cli.Confirmation{
		Question: fmt.Sprintf("\n%s of cluster %s?", question, plan.Cluster), NameRequest: "Type the cluster name to confirm: ",
		Name: plan.Cluster, IsAgreed: said.yes, GivenName: said.confirm,
	}); err != nil {
		return err
	}
	result, err := r.Run(ctx, plan)
	if ctx.Err() != nil {
		return fmt.Errorf("the restore was interrupted. If it had already written its marker to the store, run the same command again to resume it: %w", errors.Join(ctx.Err(), err))
	}
	if err != nil && result.Outcome != running.Done {
		return err
	}
	return errors.Join(tellRecovered(stdout, plan, result, output), err)
}

// workersText: the command knows no workers, as it asks no Kubernetes.
const workersText = "The kubelets on worker nodes may still have state from before the restore. The controller restarts them when the Kubernetes API is back. If no controller is running, restart them yourself: talosctl -n WORKER service kubelet restart."

// remainingSteps are what the controller would do after etcd is recovered, or what it would warn of.
var remainingSteps = []string{
	"Restart each worker's kubelet with talosctl -n WORKER service kubelet restart, and then its kube-proxy and CNI pods, " +
		"because they have state from before the restore.",
	"If the cluster has a TalosCluster, recreate it, because it has recorded the previous etcd cluster ID: " +
		"kubectl -n NAMESPACE get taloscluster NAME -o yaml > taloscluster.yaml && " +
		"kubectl annotate -f taloscluster.yaml quorate.dev/allow-delete=true && kubectl replace --force -f taloscluster.yaml. " +
		"If Quorate's webhook is not back yet, that fails after the deletion. Then repeat kubectl apply -f taloscluster.yaml.",
	"Take a new backup. Keep the store and the secrets bundle for as long as you may need a safety snapshot.",
}

func tellRecovered(w io.Writer, plan *offline.Plan, result running.Result, output string) (err error) {
	m := result.Marker
	told := recovered{
		Plan: plan, Outcome: result.Outcome, Why: result.Why, ExtraWipes: m.ExtraWipes, LeftOut: m.LeftOutText(),
		SafetySnapshot: m.Pinned.Undo, SafetySnapshotWarning: m.Pinned.UndoWarning, DiskSnapshots: map[string]string{},
	}
	for _, d := range m.Disks {
		if d.Snapshot != "" {
			told.DiskSnapshots[d.Address] = d.Snapshot
		}
	}
	if result.Outcome == running.Done && plan.RetiresMarker {
		told.RemainingSteps = remainingSteps
	}
	hasEnded := result.Outcome == running.Done || result.Outcome == offline.Abandoned
	if output != "table" {
		err = cli.PrintData(w, told, output)
	} else if hasEnded {
		_, err = fmt.Fprintln(w, strings.Join(told.lines(), "\n"))
	}
	if err != nil || hasEnded {
		return err
	}
	return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("the restore did not complete (%s): %s", strings.ToLower(string(result.Outcome)), result.Why)}
}

// lines describe a restore that is done or given up.
func (r recovered) lines() []string {
	done := fmt.Sprintf("etcd of cluster %s is recovered and its members have rejoined (extra wipes: %d).", r.Plan.Cluster, r.ExtraWipes)
	lines := []string{done + " The controller finishes the restore when the Kubernetes API is back: see quorate operation list.",
		workersText}
	if r.Outcome == offline.Abandoned {
		lines = []string{fmt.Sprintf("The restore of cluster %s is given up. You can start another one.", r.Plan.Cluster), r.Why}
	} else if r.Plan.RetiresMarker {
		lines = []string{done + " No controller finishes this restore, so these steps remain when the Kubernetes API is back:"}
		for i, step := range r.RemainingSteps {
			lines = append(lines, fmt.Sprintf("  %d. %s", i+1, step))
		}
	}
	undo := "No safety snapshot was taken."
	if r.SafetySnapshot != "" {
		undo = strings.TrimSpace(fmt.Sprintf("The data from before the restore is in safety snapshot %s. %s", r.SafetySnapshot,
			r.SafetySnapshotWarning))
	}
	lines = append(lines, undo)
	for _, node := range slices.Sorted(maps.Keys(r.DiskSnapshots)) {
		if name := r.DiskSnapshots[node]; name != r.SafetySnapshot {
			lines = append(lines, fmt.Sprintf("The data that was on the disk of %s is in safety snapshot %s.", node, name))
		}
	}
	lines = append(append(lines, r.LeftOut...), r.Plan.Afterwards)
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}
