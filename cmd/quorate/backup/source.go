package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

const sourceHelp = `Without --snapshot, --revision or --time, the latest state is read: the newest snapshot and the
changes that a continuous backup has recorded since. --snapshot alone leaves those changes out.

` + accessHelp

const accessHelp = `You need permission to get the backup, the TalosCluster that it references, if any, and the
Secrets of both, and this machine must be able to reach the object store. The snapshot is
decrypted into a private temporary directory, which is deleted afterwards.

With --file instead of BACKUP, a local snapshot is read, and no cluster is needed.`

// source selects a state of etcd: in a backup or in a file, at the last revision or at an earlier one.
type source struct {
	backup, snapshot, file string
	scratch                string
	// At most one of revision, time and latest is set. The names of their flags begin with flagPrefix.
	revision   int64
	time       *string
	latest     bool
	flagPrefix string
}

func (s *source) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.file, "file", "", "Read this snapshot file instead of a backup. It may be compressed, or be a member's database file.")
	cmd.Flags().StringVar(&s.snapshot, "snapshot", "",
		"Name of the snapshot to read or, with --time, --revision or --latest, to start from.")
	s.addScratchFlag(cmd)
	addSkipHashCheckFlag(cmd)
	s.addTargetFlags(cmd, "", "Read")
}

func (s *source) addTargetFlags(cmd *cobra.Command, prefix, verb string) {
	s.flagPrefix = prefix
	cmd.Flags().Int64Var(&s.revision, prefix+"revision", 0, verb+" the state at this etcd revision.")
	const atTime = " the state at this `time`, such as 2030-01-02T15:04:05Z, or 20m for twenty minutes ago. Requires a continuous backup."
	cmd.Flags().Func(prefix+"time", verb+atTime, func(value string) error {
		s.time = &value
		return nil
	})
	cmd.Flags().BoolVar(&s.latest, prefix+"latest", false, verb+" the newest state in the object store, including the changes that a continuous backup has recorded.")
}

func (s *source) addScratchFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.scratch, "scratch", "", "Directory for temporary files, which are unencrypted. Defaults to the system's temporary directory.")
}

// setArgs takes the argument BACKUP, or none with --file.
func (s *source) setArgs(args []string) error {
	switch {
	case s.revision < 0:
		return cli.UsageError(fmt.Errorf("invalid revision %d; revisions begin at 1", s.revision))
	case s.revision > 0 && (s.time != nil || s.latest), s.time != nil && s.latest:
		return cli.UsageError(fmt.Errorf("use only one of --%[1]srevision, --%[1]stime and --%[1]slatest", s.flagPrefix))
	case s.file != "" && s.time != nil:
		return cli.UsageError(fmt.Errorf("a snapshot file has no times; use --%srevision, which quorate backup history shows", s.flagPrefix))
	case s.file != "" && len(args) > 0:
		return cli.UsageError(fmt.Errorf("unexpected argument %q: --file replaces BACKUP", args[0]))
	case s.snapshot != "" && s.file != "":
		return cli.UsageError(fmt.Errorf("--%ssnapshot cannot be combined with --file", s.flagPrefix))
	case s.file != "":
		return nil
	case len(args) == 0:
		return cli.UsageError(errors.New("name a backup, or pass a snapshot file with --file"))
	case len(args) > 1:
		return cli.UsageError(fmt.Errorf("unexpected argument %q: --snapshot selects a snapshot, and --store replaces BACKUP", args[1]))
	}
	s.backup = args[0]
	if filepath.Ext(s.backup) == ".db" && isFile(s.backup) {
		return cli.UsageError(fmt.Errorf("%s is a file; pass it with --file", s.backup))
	}
	return nil
}

// isAtEnd reports whether the source is simply the last revision of a snapshot.
func (s *source) isAtEnd() bool { return s.revision == 0 && s.time == nil && !s.latest }

// target is nil if the source isAtEnd.
func (s *source) target(now time.Time) (target *v1alpha1.RestoreTarget, err error) {
	if !s.isAtEnd() {
		target = &v1alpha1.RestoreTarget{Revision: s.revision, Latest: s.latest, BaseSnapshot: v1alpha1.SnapshotName(s.snapshot)}
	}
	if s.time != nil {
		target.Time = &metav1.Time{}
		target.Time.Time, err = cli.ParseTime("--"+s.flagPrefix+"time", *s.time, now)
	}
	return target, err
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
