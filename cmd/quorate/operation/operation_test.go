package operation

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

func everything() []client.Object {
	other := rewind()
	other.Namespace, other.Name, other.Status = "mill", "another", v1alpha1.TalosOperationStatus{}
	free := heldMachine()
	free.Name, free.Annotations = "cp-4", nil
	return []client.Object{rewind(), heldOperation(), heldMachine(), free, heldEtcd(), other}
}

const (
	afterOperation = "the etcd of TalosCluster prod is restored from etcd-20300102T140405Z.snapshot.age of TalosEtcdBackup nightly; all writes after that snapshot are lost, and the Kubernetes API is down during the restore."
	afterMachine   = "the deletion continues: Node rack4 is drained, its etcd member a3 is removed from TalosCluster prod, and the TalosMachine is deleted."
	afterEtcd      = "members beyond spec.replicas 1 are removed with their PVCs (orders-1, orders-2)."
)

// Operations and all that is held are listed with what runs on release.
func TestOperationList(t *testing.T) {
	w := newOperationWorld(t, everything()...)
	w.gives(newListCommand, cli.ExitOK, `OBJECT                 CLUSTER  PHASE    STEP        AGE  MESSAGE
talosoperation/rewind  prod     Running  Recovering  5m   etcd starts on cp-1.
talosoperation/older   prod     Held     -           26h  When released: `+afterOperation+`
talosmachine/cp-3      prod     Held     -           90d  When released: `+afterMachine+`
etcd/orders            -        Held     -           3h   When released: `+afterEtcd+"\n", "")
	code, out, _ := w.run(newListCommand, "-A")
	if code != cli.ExitOK || !strings.Contains(out, "\nmill       talosoperation/another  prod     Pending  -           5m   -\n") {
		t.Errorf("in all namespaces: %d\n%s", code, out)
	}
	code, out, _ = w.run(newListCommand, "-o", "json")
	var found operate.Findings
	if err := json.Unmarshal([]byte(out), &found); err != nil || code != cli.ExitOK || len(found.Operations) != 2 || len(found.Held) != 3 || found.Held[2].Epoch != "7" || found.Held[2].Then != afterEtcd {
		t.Errorf("as data: %d, %v\n%s", code, err, out)
	}
	newOperationWorld(t).gives(newListCommand, cli.ExitOK, "", "No operations or held objects found.\n")
}

func TestOperationGet(t *testing.T) {
	op := rewind()
	op.Status.Conditions = []metav1.Condition{{Type: "Reconciling", Status: "True", Reason: "InProgress", Message: "etcd starts on cp-1.", LastTransitionTime: op.CreationTimestamp}}
	w := newOperationWorld(t, op, heldEtcd())
	const table = `Operation    factory/rewind
Kind         etcd-restore
Cluster      prod
Phase        Running
Step         Recovering
Message      etcd starts on cp-1.
Snapshot     etcd-20300102T140405Z.snapshot.age
Backup       nightly
Target       cp-1
Snapshot of  2030-01-02T14:30:00Z

CONDITION    STATUS  REASON      SINCE  MESSAGE
Reconciling  True    InProgress  5m     etcd starts on cp-1.
`
	w.gives(newGetCommand, cli.ExitOK, table, "", "rewind")
	w.gives(newGetCommand, cli.ExitOK, table, "", "talosoperation/rewind")
	code, out, _ := w.run(newGetCommand, "rewind", "-o", "yaml")
	if code != cli.ExitOK || !strings.HasPrefix(out, "apiVersion: quorate.dev/v1alpha1\nkind: TalosOperation\n") {
		t.Errorf("as data: %d\n%s", code, out)
	}
	w.gives(newGetCommand, cli.ExitUsage, "", "etcd/orders is not a TalosOperation or an EtcdOperation\n", "etcd/orders")
	w.gives(newGetCommand, cli.ExitUsage, "", "\"pod/orders-0\": expected the NAME of an operation, or KIND/NAME where KIND is etcdoperation, talosoperation, talosmachine or etcd\n", "pod/orders-0")
	w.gives(newGetCommand, cli.ExitFailed, "", "get talosoperation/none in factory: talosoperations.quorate.dev \"none\" not found\n", "none")
}

// What runs then is said first, and nothing is released without a yes.
func TestOperationRelease(t *testing.T) {
	w := newOperationWorld(t, everything()...)
	const machine = "talosmachine/cp-3 in factory is held after a restore (epoch 7). When released: " + afterMachine + "\n"
	for _, answer := range []string{"", "\n", "n\n", "yesterday\n"} {
		w.stdin = answer
		end := "declined; nothing was changed\n"
		if answer == "" {
			end = "\nno answer on standard input; nothing was changed. Use --yes to skip the prompt\n"
		}
		w.gives(newReleaseCommand, cli.ExitFailed, "", machine+"Release it? [y/N] "+end, "talosmachine/cp-3")
	}
	if w.annotations(&v1alpha1.TalosMachine{}, "cp-3")[v1alpha1.AnnotationHeldByRestore] != "7" {
		t.Error("it was released without a yes")
	}
	w.stdin = "Y\n"
	w.gives(newReleaseCommand, cli.ExitOK, "talosmachine/cp-3 released\n", machine+"Release it? [y/N] ", "tm/cp-3")
	w.gives(newReleaseCommand, cli.ExitFailed, "", "talosmachine/cp-3 in factory: the object is neither held nor paused, so there is nothing to release\n", "machine/cp-3")
	w.gives(newReleaseCommand, cli.ExitOK, "etcd/orders released\n", "etcd/orders in factory is held after a restore (epoch 7). When released: "+afterEtcd+"\n", "etcd/orders", "--yes")
	if _, held := w.annotations(&v1alpha1.Etcd{}, "orders")[v1alpha1.AnnotationHeldByRestore]; held {
		t.Error("the Etcd is still held")
	}
	w.gives(newReleaseCommand, cli.ExitOK, "talosoperation/older released\n", "talosoperation/older in factory is held after a restore (epoch 7). When released: "+afterOperation+"\n", "older", "-y")
	if got := w.annotations(&v1alpha1.TalosOperation{}, "older"); got[v1alpha1.AnnotationRelease] != "7" || got[v1alpha1.AnnotationHeldByRestore] != "7" {
		t.Errorf("annotations %v", got)
	}
	w.gives(newReleaseCommand, cli.ExitFailed, "", "talosoperation/older in factory: the operation is already released, and the controller has not resumed it yet\n", "older", "-y")
}

// A paused restore goes on where it stopped, unless it never began.
func TestPausedOperationRelease(t *testing.T) {
	paused := rewind()
	paused.Status.Phase, paused.Status.FailureReason = v1alpha1.PhasePaused, "etcd was not recovered within 1h0m0s."
	unbegun := rewind()
	unbegun.Name, unbegun.Status = "unbegun", v1alpha1.TalosOperationStatus{Phase: v1alpha1.PhasePaused, FailureReason: "The snapshot is cut off."}
	running := rewind()
	running.Name = "running"
	w := newOperationWorld(t, paused, unbegun, running)
	const said = "talosoperation/rewind in factory is paused: etcd was not recovered within 1h0m0s. When released: the operation resumes at step Recovering.\n"
	w.stdin = "n\n"
	w.gives(newReleaseCommand, cli.ExitFailed, "", said+"Release it? [y/N] declined; nothing was changed\n", "rewind")
	if _, asked := w.annotations(&v1alpha1.TalosOperation{}, "rewind")[v1alpha1.AnnotationRelease]; asked {
		t.Error("it was released without a yes")
	}
	w.gives(newReleaseCommand, cli.ExitOK, "talosoperation/rewind released\n", said, "rewind", "-y")
	if got := w.annotations(&v1alpha1.TalosOperation{}, "rewind"); got[v1alpha1.AnnotationRelease] != "retry" {
		t.Errorf("annotations %v", got)
	}
	w.gives(newReleaseCommand, cli.ExitFailed, "", "talosoperation/rewind in factory: the operation is already released, and the controller has not resumed it yet\n", "rewind", "-y")
	w.gives(newReleaseCommand, cli.ExitFailed, "", "talosoperation/unbegun in factory: the operation was paused before it changed anything and cannot be resumed. Fix the problem reported in its status, then delete the operation and create it again\n", "unbegun", "-y")
	w.gives(newReleaseCommand, cli.ExitFailed, "", "talosoperation/running in factory: the object is neither held nor paused, so there is nothing to release\n", "running", "-y")
}

// What runs on release depends on what the object is about.
func TestAfterwards(t *testing.T) {
	worker := heldMachine()
	worker.Spec.Role, worker.Status.NodeName = v1alpha1.MachineWorker, ""
	stays := heldMachine()
	stays.DeletionTimestamp = nil
	etcd := func(change func(*v1alpha1.Etcd)) *v1alpha1.Etcd {
		e := heldEtcd()
		change(e)
		return e
	}
	for _, c := range []struct {
		of   client.Object
		want string
	}{
		{worker, "the deletion continues: Node cp-3 is drained, and the TalosMachine is deleted."},
		{stays, "nothing happens, because the TalosMachine is not being deleted."},
		{etcd(func(e *v1alpha1.Etcd) { e.DeletionTimestamp = new(metav1.NewTime(operationNow)) }), "the deletion continues: the Etcd's members leave any shared cluster and its pods are deleted; its PVCs are kept."},
		{etcd(func(e *v1alpha1.Etcd) { e.Spec.Replicas = ptr.To[int32](0) }), "the Etcd hibernates, because spec.replicas is 0: its pods are deleted and its PVCs are kept."},
		{etcd(func(e *v1alpha1.Etcd) { e.Spec.Replicas = ptr.To[int32](3) }), "the controller reconciles the Etcd to its spec (3 members), and may remove, replace or restart members."},
	} {
		if got := operate.ReleaseEffect(c.of); got != c.want {
			t.Errorf("got  %q\nwant %q", got, c.want)
		}
	}
}

func TestOperationCompletion(t *testing.T) {
	paused := rewind()
	paused.Name, paused.Status.Phase, paused.CreationTimestamp = "stopped", v1alpha1.PhasePaused, metav1.NewTime(operationNow.Add(-48*time.Hour))
	w := newOperationWorld(t, append(everything(), paused)...)
	for held, want := range map[bool]string{false: "rewind older stopped", true: "talosoperation/stopped talosoperation/older talosmachine/cp-3 etcd/orders"} {
		o := newOptions()
		o.client = w.api
		*o.flags.Namespace = "factory"
		cmd := newListCommand(o)
		cmd.SetContext(t.Context())
		if got, _ := o.complete(held)(cmd, nil, ""); strings.Join(got, " ") != want {
			t.Errorf("held %t: %q, want %q", held, got, want)
		}
	}
}

var errBroken = errors.New("connection refused")
