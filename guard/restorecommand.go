package guard

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

// RestoreCommand writes the command line of quorate restore etcd that requests an operation.
type RestoreCommand struct {
	Namespace string
	Spec      v1alpha1.EtcdOperationSpec
	// Selection has the flags that select the data, if Spec does not.
	Selection []string
}

// Run returns the command that shows the plan, creates the operation once that is confirmed, and follows it.
func (c RestoreCommand) Run() string { return c.endingWith("--override", "--follow") }

// Plan returns the command that only shows the plan.
func (c RestoreCommand) Plan() string { return c.endingWith("--plan") }

func (c RestoreCommand) endingWith(last ...string) string {
	args := []string{"quorate", "restore", "etcd", c.Spec.EtcdRef.Name, "-n", c.Namespace}
	if c.Spec.Restore == nil {
		args = append(args, "--recover-quorum")
		if c.Spec.AllowOutdated {
			args = append(args, "--allow-outdated")
		}
	} else {
		args = slices.Concat(args, restoreFlags(c.Spec.Restore), c.Selection)
	}
	return shell.Command(slices.Concat(args, ExclusionFlags(c.Spec), last)...)
}

func restoreFlags(choice *v1alpha1.SnapshotChoice) (flags []string) {
	if choice.BackupRef.Name != "" {
		flags = []string{"--backup", choice.BackupRef.Name}
	}
	target := ptr.Deref(choice.Target, v1alpha1.RestoreTarget{})
	if name := cmp.Or(choice.Snapshot, target.BaseSnapshot); name != "" {
		flags = append(flags, "--snapshot", string(name))
	}
	switch {
	case target.Latest:
		flags = append(flags, "--latest")
	case target.Time != nil:
		flags = append(flags, "--time", target.Time.UTC().Format(time.RFC3339))
	case target.Revision > 0:
		flags = append(flags, "--revision", strconv.FormatInt(target.Revision, 10))
	}
	if choice.WithoutUndo {
		flags = append(flags, "--without-undo")
	}
	if choice.AllowDisablingAuthentication {
		flags = append(flags, "--allow-disabling-authentication")
	}
	if seconds := choice.WriteStopDeadlineSeconds; seconds > 0 {
		flags = append(flags, "--write-stop-deadline", (time.Duration(seconds) * time.Second).String())
	}
	return flags
}
