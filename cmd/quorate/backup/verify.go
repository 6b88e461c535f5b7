package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

var errUnproved = errors.New("a snapshot or the latest state cannot be restored")

// proof is what came of looking at one snapshot.
type proof struct {
	Snapshot string   `json:"snapshot"`
	Good     bool     `json:"good"`
	Revision int64    `json:"revision,omitempty"`
	Keys     int64    `json:"keys,omitempty"`
	Members  []string `json:"members,omitempty"`
	Message  string   `json:"message,omitempty"`
}

type verifyOptions struct {
	all               bool
	snapshot, scratch string
}

func newVerifyCommand(o *options) *cobra.Command {
	var v verifyOptions
	cmd := &cobra.Command{
		Use:   "verify BACKUP",
		Short: "Verify that a snapshot can be restored",
		Long: `Download a snapshot from the object store, decrypt it and open it on this machine, to
verify that it can be restored. Without --snapshot, the newest snapshot is verified, and
the latest state is built as a restore would build it, with the recorded changes.

You need permission to get the backup, the TalosCluster that it references, if any, and
the Secrets of both. The decrypted snapshot is written to a temporary file, which is
deleted afterwards.

Exit codes:

  0  every checked snapshot and, without --snapshot, the latest state can be restored
  1  one of these cannot be restored, or no snapshot was found
  2  usage error`,
		Example: `  quorate backup verify hourly -n factory
  quorate backup verify hourly --snapshot etcd-20300102T150405Z.snapshot.age -n factory -o json`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return o.verify(cmd, args, v) },
	}
	cmd.Flags().StringVar(&v.snapshot, "snapshot", "", "Name of the snapshot to verify. Defaults to the newest snapshot.")
	cmd.Flags().BoolVar(&v.all, "all", false, "Verify every snapshot, newest first.")
	cmd.Flags().StringVar(&v.scratch, "scratch", "", "Directory for the decrypted snapshot. Defaults to the system's temporary directory.")
	o.addFlags(cmd)
	return cmd
}

func (o *options) verify(cmd *cobra.Command, args []string, v verifyOptions) error {
	if v.all && v.snapshot != "" {
		return cli.UsageError(errors.New("--snapshot cannot be combined with --all"))
	}
	ctx, w := cmd.Context(), &workspace{options: o, dir: v.scratch, stderr: cmd.ErrOrStderr()}
	if err := w.connectTo(ctx, args[0]); err != nil {
		return err
	}
	entries, err := w.snapshotsToVerify(ctx, v.snapshot, v.all)
	if err != nil {
		return w.explainUnreachable(err)
	}
	proofs := []proof{}
	for _, e := range entries {
		fmt.Fprintf(cmd.ErrOrStderr(), "Reading %s, %d bytes.\n", e.Name, e.Size)
		screen.Waiting(cmd.ErrOrStderr(), "Waiting for "+e.Name+" to be downloaded and verified")
		proofs = append(proofs, w.prove(ctx, e))
	}
	if v.snapshot == "" && slices.ContainsFunc(entries, func(m snapshot.Meta) bool { return m.Kind().IsTaken() }) {
		proofs = w.proveLatest(ctx, proofs)
	}
	if err := o.printProofs(cmd.OutOrStdout(), proofs); err != nil {
		return err
	}
	if slices.ContainsFunc(proofs, func(p proof) bool { return !p.Good }) {
		return &cli.ExitError{Code: cli.ExitFailed, Err: errUnproved}
	}
	return nil
}

func (o *options) open(ctx context.Context, b v1alpha1.Backup) (store.Store, backup.Keys, error) {
	ctx, cancel := context.WithTimeout(ctx, operate.RequestTimeout)
	defer cancel()
	keys, err := keyring.OfBackup(ctx, o.client, b)
	if err != nil {
		return nil, backup.Keys{}, err
	}
	if b, ok := b.(v1alpha1.BackupWithIdentity); ok {
		s, err := keyring.Personal.FromBackup(ctx, o.client, b)
		return s, keys, err
	}
	s, err := o.stores(ctx, b.(*v1alpha1.TalosEtcdBackup))
	return s, keys, err
}

func (w *workspace) snapshotsToVerify(ctx context.Context, name string, all bool) ([]snapshot.Meta, error) {
	if all {
		return w.repository.SelectAll(ctx)
	}
	p, err := w.choose(ctx, backup.Request{Snapshot: name, AllowOutdated: true}) // proveLatest reports that doubt.
	w.printWarnings(p)
	return []snapshot.Meta{p.Base}, explainForVerify(err)
}

func (w *workspace) prove(ctx context.Context, e snapshot.Meta) proof {
	found, err := w.repository.Inspect(ctx, w.inspector, e)
	if err != nil {
		return proof{Snapshot: e.Name, Message: err.Error()}
	}
	// The database may still list removed members. The metadata has the live ones, which a listing drops.
	if named, err := w.repository.Named(ctx, e.Name); err != nil {
		fmt.Fprintf(w.stderr, "Warning: the members of %s may include removed ones, because its metadata cannot be read: %v\n", e.Name, err)
	} else if len(named.Base.Members) > 0 {
		found.Members = named.Base.Members
	}
	p := proof{Snapshot: e.Name, Good: true, Revision: found.Revision, Keys: found.Keys}
	for _, m := range found.Members {
		p.Members = append(p.Members, m.Name)
	}
	return p
}

func explainForVerify(err error) error {
	if errors.As(err, new(flagsError)) {
		return fmt.Errorf("%w. For verify, leave out --revision", err)
	}
	return err
}

// proveLatest adds a row only for a failure, because scripts read the other rows as snapshots.
func (w *workspace) proveLatest(ctx context.Context, proofs []proof) []proof {
	screen.Waiting(w.stderr, "Waiting for the latest state to be built")
	isVerified := func(name string) bool {
		return slices.ContainsFunc(proofs, func(p proof) bool { return p.Snapshot == name })
	}
	p, err := w.repository.VerifyLatest(ctx, isVerified)
	if err != nil {
		return append(proofs, proof{Snapshot: "latest", Message: explainForVerify(w.explainRefusal(err)).Error()})
	}
	if !p.IsSnapshot() {
		fmt.Fprintf(w.stderr, "The latest state can be restored: %s.\n", p)
	}
	return proofs
}

func (o *options) printProofs(w io.Writer, proofs []proof) error {
	if o.output != "table" {
		return cli.PrintData(w, proofs, o.output)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "SNAPSHOT\tGOOD\tREVISION\tKEYS\tMEMBERS\tMESSAGE")
	for _, p := range proofs {
		if p.Good {
			fmt.Fprintf(t, "%s\tyes\t%d\t%d\t%s\t-\n", p.Snapshot, max(p.Revision, 1), p.Keys, strings.Join(p.Members, ","))
		} else {
			fmt.Fprintf(t, "%s\tno\t-\t-\t-\t%s\n", p.Snapshot, p.Message)
		}
	}
	if err := t.Flush(); err != nil {
		return fmt.Errorf("write the table: %w", err)
	}
	return nil
}
