//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

func TestRestoreWithADeadNodeStopsNothing(t *testing.T) {
	e := ordersIn(t, "dead-node")
	node := member(t, e, 2).Spec.NodeName
	t.Cleanup(func() { kubectlLater(t, "uncordon", node) })
	moveAwayFrom(t, []string{node})
	snapshot := backUpContinuously(t, e)
	cutPower(t, node)
	must(t, cluster.UntilStable(within(t, limit), "the node to be not ready", func(ctx context.Context) error {
		return e.Mentions(ctx, "node "+node+" is not ready")
	}))

	message := wantHarmlessPause(t, e, snapshot, time.Minute)
	const command = "quorate restore etcd orders "
	_, arguments, _ := strings.Cut(message, command)
	if !strings.Contains(arguments, "--without orders-2") {
		t.Fatalf("the message has no command that excludes the member: %s", message)
	}
	typeLine(t, command+arguments)
	wantSnapshotRestored(t, e)
}

// The quota leaves no room for a pod that stages the data or checks the store.
func TestRestoreFromAnUnreachableStoreStopsNothing(t *testing.T) {
	e := ordersIn(t, "unreachable-store")
	kubectl(t, "-n", e.Namespace, "create", "quota", "members", "--hard=pods=3")
	kubectl(t, "-n", e.Namespace, "wait", "--for=jsonpath={.status.used.pods}=3", "quota/members")
	snapshot := backUpContinuously(t, e)
	admitAll := admitOnlyQuorateToStore(t)
	typeLine(t, "quorate backup now weekly -n "+e.Namespace) // The manager still reaches the store.
	kubectl(t, "-n", e.Namespace, "patch", "etcd/orders", "--type=merge", "-p", `{"spec":{"progressDeadlineSeconds":30}}`)

	if message := wantHarmlessPause(t, e, snapshot, 90*time.Second); !strings.Contains(message, " store") {
		t.Errorf("the message does not name the store: %s", message)
	}
	admitAll()
	kubectl(t, "-n", e.Namespace, "patch", "etcd/orders", "--type=merge", "-p", `{"spec":{"progressDeadlineSeconds":null}}`)
	typeLine(t, "quorate restore etcd orders -n "+e.Namespace+" --snapshot "+snapshot+" --override --follow")
	wantSnapshotRestored(t, e)
}

// ordersIn creates an Etcd of three members in a new namespace.
func ordersIn(t *testing.T, namespace string) realnode.Etcd {
	t.Helper()
	installed(t)
	newNamespace(t, namespace, nil)
	kubectlInput(t, manifest(t, "orders", 3), "-n", namespace, "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: namespace, Name: "orders"}
	must(t, e.WaitSettled(within(t, limit), 3))
	return e
}

const beforeSnapshot, afterSnapshot = "before the snapshot", "after the snapshot"

// backUpContinuously starts a store and a recording. It returns a snapshot that lacks the last write.
func backUpContinuously(t *testing.T, e realnode.Etcd) (snapshot string) {
	t.Helper()
	startStore(t)
	vault := &corev1.Secret{}
	must(t, shared.Client.Get(t.Context(), client.ObjectKey{Namespace: "default", Name: "vault"}, vault))
	vault.ObjectMeta = metav1.ObjectMeta{Namespace: e.Namespace, Name: vault.Name}
	must(t, shared.Client.Create(t.Context(), vault))
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	_, err = c.Put(within(t, time.Minute), beforeSnapshot, "")
	must(t, err)
	kubectlInput(t, `apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: weekly}
spec: {etcdRef: {name: orders}, schedule: "@weekly", continuous: {interval: 5s}, `+store+`}`, "-n", e.Namespace, "apply", "-f", "-")
	kubectl(t, "-n", e.Namespace, "wait", "--for=condition=Recording", "--timeout=3m", "etcdbackup/weekly")
	snapshot = kubectl(t, "-n", e.Namespace, "get", "etcdbackup/weekly", "-o", "jsonpath={.status.snapshots[0].name}")
	_, err = c.Put(within(t, time.Minute), afterSnapshot, "")
	must(t, err)
	return snapshot
}

// admitOnlyQuorateToStore drops the packets of other pods on the store's node, as a NetworkPolicy would.
func admitOnlyQuorateToStore(t *testing.T) (admitAll func()) {
	t.Helper()
	server := pods(t, "default", client.MatchingLabels{"app": "store"})[0]
	rules := [][]string{{"-j", "DROP"}}
	for _, pod := range pods(t, "quorate-system", client.MatchingLabels{"app.kubernetes.io/component": "manager"}) {
		rules = append(rules, []string{"-s", pod.Status.PodIP, "-j", "ACCEPT"})
	}
	change := func(verb string) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for _, rule := range rules {
			_, err := shared.Exec(ctx, server.Spec.NodeName, slices.Concat([]string{"iptables", verb, "FORWARD", "-d", server.Status.PodIP}, rule)...)
			must(t, err)
		}
	}
	change("-I")
	admitAll = sync.OnceFunc(func() { change("-D") })
	t.Cleanup(admitAll)
	return admitAll
}

// createRestore bypasses the command line, whose plan might refuse the restore before the controller sees it.
func createRestore(t *testing.T, e realnode.Etcd, snapshot string) *v1alpha1.EtcdOperation {
	t.Helper()
	op := &v1alpha1.EtcdOperation{
		ObjectMeta: metav1.ObjectMeta{Namespace: e.Namespace, GenerateName: "restore-"},
		Spec: v1alpha1.EtcdOperationSpec{
			Kind: v1alpha1.OperationRestore, EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Confirm: e.Name, ClusterID: clusterIDOf(t, e),
			Restore: &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "weekly"}, Snapshot: v1alpha1.SnapshotName(snapshot)},
		},
	}
	must(t, shared.Client.Create(t.Context(), op))
	return op
}

// wantHarmlessPause starts a restore that must be Paused in time, while the same pods serve a writer
// that never waits for more than a second. It returns the operation's message.
func wantHarmlessPause(t *testing.T, e realnode.Etcd, snapshot string, timeout time.Duration) string {
	t.Helper()
	serving, err := e.ServingPods(t.Context())
	must(t, err)
	w, err := e.Write(t.Context())
	must(t, err)
	goesOn(t, w, 20)
	w.LongestPause() // The time to connect does not count.
	op := createRestore(t, e, snapshot)
	must(t, cluster.UntilStable(within(t, timeout), "the operation to end", func(ctx context.Context) error {
		if err := shared.Client.Get(ctx, client.ObjectKeyFromObject(op), op); err != nil || op.Ended() || op.Status.Step != "" {
			return err
		}
		return fmt.Errorf("%w: %s", errNotYet, op.Status.Message)
	}))
	if op.Status.Phase != v1alpha1.PhasePaused || op.Status.Step != "" {
		t.Fatalf("the operation is %s at step %q, want it Paused before any step: %s", op.Status.Phase, op.Status.Step, op.Status.Message)
	}
	goesOn(t, w, 200)
	pause, failure := w.LongestPause(), w.LastFailure()
	must(t, w.Stop())
	must(t, w.Check(within(t, time.Minute)))
	t.Logf("the longest pause in %d writes was %s, and the operation says: %s", w.Acknowledged(), pause, op.Status.Message)
	if pause > time.Second {
		t.Errorf("the writer paused for more than a second; its last failure was %q", failure)
	}
	if now, err := e.ServingPods(t.Context()); err != nil || !maps.Equal(now, serving) {
		t.Errorf("the serving pods were %v, and are %v (%v)", serving, now, err)
	}
	return op.Status.Message
}

// wantSnapshotRestored waits for a new cluster with the snapshot of backUpContinuously, whose members have not crashed.
func wantSnapshotRestored(t *testing.T, e realnode.Etcd) {
	t.Helper()
	kubectl(t, "-n", e.Namespace, "wait", "--for=jsonpath={.status.lineage.revision}", "--timeout=4m", "etcd/"+e.Name)
	must(t, e.WaitSettled(within(t, limit), 3))
	c, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, c.Close()) }()
	got, err := c.Get(within(t, time.Minute), "", clientv3.WithPrefix(), clientv3.WithLimit(3))
	must(t, err)
	if got.Count != 1 || string(got.Kvs[0].Key) != beforeSnapshot {
		t.Errorf("want only the snapshot's key, got %d keys, starting with %v", got.Count, got.Kvs)
	}
	for _, pod := range members(t, e) {
		for _, container := range pod.Status.ContainerStatuses {
			if container.RestartCount > 0 {
				t.Errorf("container %s of %s has crashed: %v", container.Name, pod.Name, container.LastTerminationState.Terminated)
			}
		}
	}
}
