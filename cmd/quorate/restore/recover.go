package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/cmd/quorate/operation"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/recovercluster"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/store"
)

type recoverOptions struct {
	version                string
	bundle, store          string
	endpoint, region, ca   string
	nodes, without         []string
	adoptMarker, hostStyle bool
}

func (o *recoverOptions) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&o.bundle, "bundle", "", "file of the Talos secrets bundle, for --recover-cluster")
	flags.StringVar(&o.store, "store", "", "where the backups are: s3://bucket/prefix, or a folder, for --recover-cluster")
	flags.StringVar(&o.endpoint, "s3-endpoint", "", "URL of the object store; default: AWS's own of the region")
	flags.BoolVar(&o.hostStyle, "s3-host-style", false, "name the bucket in the host of --s3-endpoint, not in the path")
	flags.StringVar(&o.region, "s3-region", v1alpha1.DefaultRegion, "region of the object store")
	flags.StringVar(&o.ca, "s3-ca", "", "file of the certificates that the object store's is signed by; default: the system's")
	flags.StringArrayVar(&o.without, "without", nil, "leave a control plane out that does not come back, by its name or its endpoint, once for each; it must stay off until it is wiped. For --recover-cluster; with --etcd, a member that is lost for good")
	flags.BoolVar(&o.adoptMarker, "adopt-marker", false, "go on with a restore whose marker is not signed for this store, as one that an older Quorate began; you vouch for its plan. For --recover-cluster")
	flags.StringArrayVar(&o.nodes, "node-endpoint", nil, "machine API of a control plane, once for each; etcd is recovered on the first. Not needed where a restore goes on")
}

const s3Scheme = "s3://"

var (
	errNoBundle = errors.New("which cluster? Give the file of its Talos secrets bundle with --bundle")
	errNoStore  = errors.New("where are the backups? Give --store s3://bucket/prefix, or a folder")
)

func (o *recoverOptions) check() error {
	switch {
	case o.bundle == "":
		return errNoBundle
	case o.store == "" || o.store == s3Scheme:
		return errNoStore
	}
	return nil
}

// at is where the objects are; nil if they are in a folder.
func (o *recoverOptions) at() *restoring.StoreSettings {
	at, ok := strings.CutPrefix(o.store, s3Scheme)
	if !ok {
		return nil
	}
	bucket, prefix, _ := strings.Cut(at, "/")
	return &restoring.StoreSettings{Endpoint: o.endpoint, Region: o.region, Bucket: bucket, Prefix: strings.Trim(prefix, "/")}
}

// open is the store that the flags and the environment name.
func (o *recoverOptions) open() (store.Store, error) {
	at := o.at()
	if at == nil {
		return folderAt(o.store)
	}
	options := store.Options{Endpoint: at.Endpoint, HostStyle: o.hostStyle, Region: at.Region, Bucket: at.Bucket, Prefix: at.Prefix,
		AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN")}
	if o.ca != "" {
		ca, err := os.ReadFile(o.ca)
		if err != nil {
			return nil, fmt.Errorf("read the object store's authorities: %w", err)
		}
		options.CA = ca
	}
	return store.NewS3(options)
}

// folderAt is a folder that is there: one that was mistyped would be made, and be empty.
func folderAt(dir string) (store.Store, error) {
	if is, err := os.Stat(dir); err != nil || !is.IsDir() {
		return nil, cli.UsageError(fmt.Errorf("there is no folder %s. Give the one that has the backups, or --store %sbucket/prefix", dir, s3Scheme))
	}
	return store.NewFolder(dir)
}

func runRecover(cmd *cobra.Command, o recoverOptions, said liveOptions, p *cli.Person, output string) (err error) {
	if err := o.check(); err != nil {
		return cli.UsageError(err)
	}
	r, end, err := o.recovery(said, p)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, end()) }()
	return recoverCluster(cmd.Context(), r, said, p, cmd.OutOrStdout(), output)
}

// recovery reads the bundle and reaches everything. end erases the snapshot in plain.
func (o *recoverOptions) recovery(said liveOptions, p *cli.Person) (r *recovercluster.Recovery, end func() error, err error) {
	data, err := os.ReadFile(o.bundle)
	if err != nil {
		return nil, nil, fmt.Errorf("read the secrets bundle: %w", err)
	}
	secrets, err := restore.ParseSecrets(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", o.bundle, err)
	}
	at, err := o.open()
	if err != nil {
		return nil, nil, err
	}
	dir, err := os.MkdirTemp("", "quorate-restore-")
	if err != nil {
		return nil, nil, fmt.Errorf("make a folder for the snapshot: %w", err)
	}
	folder, err := restore.OpenFolder(filepath.Join(dir, "job"), filepath.Join(dir, "keys"))
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	nodes := &restore.Talos{Bundle: secrets.Bundle}
	r = &recovercluster.Recovery{
		Store: at, At: o.at(), Key: secrets.Key, Authorities: secrets.Authorities,
		Nodes: nodes, Etcd: nodes, Folder: folder, Snapshot: said.snapshot, Endpoints: o.nodes, Without: o.without, AdoptMarker: o.adoptMarker,
		WithoutUndo: said.withoutUndo, AllowUnsigned: said.allowUnsigned, Members: nodes, ClusterID: secrets.Bundle.ClusterID(),
		Requester: requesterHere(), Quorate: o.version, Now: time.Now, Report: recoverReport(p.Out), Preparing: preparingTo(p.Out),
	}
	return r, func() error { return errors.Join(nodes.Close(), os.RemoveAll(dir)) }, nil
}

// recovered is the outcome as data.
type recovered struct {
	Plan       *recovercluster.Plan `json:"plan"`
	Outcome    running.Outcome      `json:"outcome,omitempty"`
	Why        string               `json:"why,omitempty"`
	ExtraWipes int                  `json:"extra_wipes,omitempty"`
	// LeftOut says of each machine that was left out what a person has to do with it.
	LeftOut []string `json:"left_out,omitempty"`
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
	return name + " on " + host + ", by quorate restore --recover-cluster"
}

// recoverReport shows the job as an operation is shown.
func recoverReport(w io.Writer) func(running.Progress) {
	shown := operation.NewProgress(w, time.Now)
	began := metav1.Now()
	return func(at running.Progress) {
		shown.Show(&v1alpha1.TalosOperation{
			ObjectMeta: metav1.ObjectMeta{Name: "recover-cluster", CreationTimestamp: began},
			Spec:       v1alpha1.TalosOperationSpec{EtcdRestore: &v1alpha1.EtcdRestoreSpec{}},
			Status:     v1alpha1.TalosOperationStatus{Phase: v1alpha1.PhaseRunning, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: at.Step, Message: at.Note}},
		}, "")
	}
}

// preparingTo has a line for each step of preparing, while nothing is changed yet.
func preparingTo(w io.Writer) func(string) {
	return func(what string) { fmt.Fprintf(w, "%s Preparing: %s\n", time.Now().Format(time.TimeOnly), what) }
}

// recoverCluster shows the plan, asks, and works.
func recoverCluster(ctx context.Context, r *recovercluster.Recovery, said liveOptions, p *cli.Person, stdout io.Writer, output string) error {
	plan, err := r.Prepare(ctx)
	if errors.Is(err, recovercluster.ErrIncomplete) {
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
	if !said.yes {
		if err := p.Agree(fmt.Sprintf("\nRecover etcd of cluster %s?", plan.Cluster)); err != nil {
			return err
		}
	}
	if err := p.Confirm(plan.Cluster, said.confirm, "The cluster's name, to be sure: "); err != nil {
		return err
	}
	result, err := r.Run(ctx, plan)
	if ctx.Err() != nil {
		return fmt.Errorf("the restore was stopped. If the store has its marker by now, the same command goes on with it: %w", errors.Join(ctx.Err(), err))
	}
	if err != nil {
		return err
	}
	return tellRecovered(stdout, plan, result, output)
}

// workersText: the command knows no workers, as it asks no Kubernetes.
const workersText = "Workers were not touched, and their kubelets may hold what was before. The controller restarts them once the API answers; where no controller runs, do so: talosctl -n WORKER service kubelet restart."

func tellRecovered(w io.Writer, plan *recovercluster.Plan, result running.Result, output string) error {
	var err error
	switch {
	case output != "table":
		err = cli.PrintData(w, recovered{plan, result.Outcome, result.Why, result.Marker.ExtraWipes, result.Marker.LeftOutText()}, output)
	case result.Outcome == running.Done:
		_, err = fmt.Fprintf(w, "etcd of cluster %s is recovered and complete, after %d extra wipes. Once the API answers, the controller does the rest: see quorate operation list.\n", plan.Cluster, result.Marker.ExtraWipes)
		if _, more := fmt.Fprintln(w, workersText); more != nil {
			err = errors.Join(err, more)
		}
		if undo := result.Marker.Pinned.Undo; undo != "" {
			_, more := fmt.Fprintf(w, "What it was before is in snapshot %s.\n", undo)
			err = errors.Join(err, more)
		}
		texts := result.Marker.LeftOutText()
		if plan.Afterwards != "" {
			texts = append(texts, plan.Afterwards)
		}
		for _, text := range texts {
			_, more := fmt.Fprintln(w, text)
			err = errors.Join(err, more)
		}
	}
	if err != nil || result.Outcome == running.Done {
		return err
	}
	return &cli.ExitError{Code: cli.ExitFailed, Err: fmt.Errorf("the restore is not done (%s): %s", strings.ToLower(string(result.Outcome)), result.Why)}
}
