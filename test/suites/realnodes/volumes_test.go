//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// withLocalVolumes ties each member's volume to its node, and returns the volumes as pv/NAME, by ordinal.
func withLocalVolumes(t *testing.T, e realnode.Etcd) []string {
	t.Helper()
	volumes := deleteOnRelease(t, e)
	for i, volume := range volumes {
		must(t, shared.TieVolume(t.Context(), strings.TrimPrefix(volume, "pv/"), member(t, e, i).Spec.NodeName))
	}
	return volumes
}

// awaitOutput waits until a line of kubectl prints exactly this text.
func awaitOutput(t *testing.T, e realnode.Etcd, line, want string) {
	t.Helper()
	must(t, cluster.Until(within(t, limit), fmt.Sprintf("%q from kubectl %s", want, line), func(context.Context) error {
		if result := try(t, e, line); result.Code != 0 || result.Stdout != want {
			return fmt.Errorf("%w: %s%s", errNotYet, result.Stdout, result.Stderr)
		}
		return nil
	}))
}

// typeAdvisedCommand waits for a step whose command contains a text, and runs that command in an empty folder.
func typeAdvisedCommand(t *testing.T, e realnode.Etcd, text string) {
	t.Helper()
	var command string
	must(t, cluster.Until(within(t, 2*time.Minute), "a command with "+text, func(ctx context.Context) error {
		got, err := e.Get(ctx)
		steps := realnode.Steps(got)
		if at := slices.IndexFunc(steps, func(s v1alpha1.ProblemStep) bool { return strings.Contains(s.Command, text) }); at >= 0 {
			command = steps[at].Command
		} else if err == nil {
			err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		return err
	}))
	typeLine(t, "cd "+t.TempDir()+" && "+command)
}

func TestPersistentVolumesAreDeleted(t *testing.T) {
	e := ownEtcd(t, "deleted-volumes")
	w, volumes := written(t, e), withLocalVolumes(t, e)
	all := strings.Join(volumes, " ")
	// Otherwise the first member might be replaced before the next volume is deleted.
	admitted(t, e, `patch etcd/main --type=merge -p {"spec":{"paused":true}}`)
	awaitStatus(t, e, time.Minute, "Paused=True")

	if result := refused(t, e, "delete --wait=false "+all, "member-needed"); strings.Count(result.Stdout, "deleted") != 1 {
		t.Errorf("one volume can be spared, but got: %s", result.Stdout)
	}
	awaitStatus(t, e, time.Minute, "These PersistentVolumes are Terminating")

	skipProtection(t, e, volumes[1])
	admitted(t, e, "delete --wait=false "+volumes[1], "patch "+volumes[1]+` --type=merge -p {"metadata":{"finalizers":null}}`)
	awaitStatus(t, e, time.Minute, "no new pod can mount them: data-main-1")
	awaitOutput(t, e, "get etcd/main -o jsonpath={.status.retainedVolumes[?(@.member=='main-0')].reclaimPolicy}", "Delete")
	awaitOutput(t, e, "get "+volumes[0]+" -o jsonpath={.spec.persistentVolumeReclaimPolicy}", "Retain")
	for _, name := range []string{"main-0", "main-1"} {
		awaitOutput(t, e, "get etcd/main -o jsonpath={.status.members[?(@.name=='"+name+"')].volumeDeleted}", "true")
	}
	if screen := typeLine(t, "quorate status main -n "+e.Namespace+" || true"); !strings.Contains(screen, "Do not delete those pods") {
		t.Error("quorate status does not show the problem")
	}
	for _, object := range []string{"pod/main-2", "pvc/data-main-2"} {
		refused(t, e, "delete --dry-run=server "+object, "member-needed")
	}

	admitted(t, e, `patch etcd/main --type=merge -p {"spec":{"paused":false}}`)
	awaitOutput(t, e, "get --ignore-not-found -o name "+volumes[0], "")
	must(t, awaitCalm(within(t, limit), e))
	awaitOutput(t, e, "get pvc -o jsonpath={..status.phase}", "Bound Bound Bound")
	awaitOutput(t, e, "get etcd/main -o jsonpath={.status.retainedVolumes}{..volumeDeleted}", "")
	for _, volume := range strings.Fields(kubectl(t, "-n", e.Namespace, "get", "pvc", "-o", "jsonpath={..spec.volumeName}")) {
		awaitOutput(t, e, "get pv/"+volume+` -o jsonpath={.metadata.labels.quorate\.dev/member-of}`, "main")
	}
	wantNoOutage(t, w)
}

// No member of a hibernated Etcd can be replaced, so the status says how to get the volumes back.
func TestDeletedPersistentVolumesAreRecreated(t *testing.T) {
	e := ownEtcd(t, "recreated-volumes")
	volumes := withLocalVolumes(t, e)
	w, err := e.Write(t.Context())
	must(t, err)
	goesOn(t, w, 50)
	must(t, w.Stop())
	admitted(t, e, "scale etcd/main --replicas=0")
	awaitOutput(t, e, "get pods -o name", "")
	skipProtection(t, e, volumes...)
	admitted(t, e, "delete --wait=false "+strings.Join(volumes, " "))

	for _, volume := range volumes {
		typeAdvisedCommand(t, e, "kubectl get "+volume)
	}
	awaitOutput(t, e, "get etcd/main -o jsonpath={.status.retainedVolumes}{.status.lastErrors}", "")
	if got := reclaimPolicies(t, volumes); got != "Delete Delete Delete" {
		t.Errorf("the volumes have the reclaim policies %s", got)
	}
	admitted(t, e, "scale etcd/main --replicas=3")
	must(t, awaitCalm(within(t, limit), e))
	must(t, w.Check(within(t, time.Minute)))
}

func TestLocalVolumeOnACordonedNode(t *testing.T) {
	e := ownEtcd(t, "cordoned-volume")
	withLocalVolumes(t, e)
	node := member(t, e, 1).Spec.NodeName
	t.Cleanup(func() { kubectlLater(t, "uncordon", node) })
	admitted(t, e, "cordon "+node, "delete pod main-1")
	awaitStatus(t, e, time.Minute, "its volume is on node "+node+", which is cordoned")
	typeAdvisedCommand(t, e, "uncordon")
	must(t, awaitCalm(within(t, limit), e))
}
