// Package console tests the console's pages in a real browser, against a real API server with the
// gate. The tests write the statuses. A whole restore is clicked through in package restoreworld.
package console

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/restore/plan"
	"github.com/quorate/quorate/test/harness/browser"
	"github.com/quorate/quorate/test/harness/world"
	"github.com/quorate/quorate/test/harness/world/script"
)

var (
	shared            *world.World
	admin, controller client.Client
)

func TestMain(m *testing.M) {
	var err error
	code := 1
	if shared, err = world.Start(context.Background(), world.Options{}); err == nil {
		if err = errors.Join(connect(&admin, world.Admin), connect(&controller, world.Controller)); err == nil {
			code = m.Run()
		}
		err = errors.Join(err, shared.Stop())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func connect(kube *client.Client, actor string) error {
	access, err := shared.Access(actor)
	if err == nil {
		*kube, err = operate.NewClient(access.Config)
	}
	return err
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scene is a namespace of a test's own.
type scene struct {
	t         testing.TB
	namespace string
}

func newScene(t testing.TB, namespace string) scene {
	_, err := shared.Client().CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, metav1.CreateOptions{})
	must(t, err)
	return scene{t, namespace}
}

func (s scene) console(actor string) *browser.Console {
	access, err := shared.Access(actor)
	must(s.t, err)
	return browser.StartConsole(s.t, shared.Binary, access.Kubeconfig, "-n", s.namespace)
}

func (s scene) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.namespace, Name: name}
}

// has creates an object with its status.
func (s scene) has(o client.Object) {
	s.t.Helper()
	made := o.DeepCopyObject().(client.Object)
	must(s.t, admin.Create(s.t.Context(), made))
	o.SetResourceVersion(made.GetResourceVersion())
	s.reports(o)
}

func (s scene) reports(o client.Object) {
	s.t.Helper()
	must(s.t, controller.Status().Update(s.t.Context(), o))
}

func (s scene) reread(o client.Object) {
	s.t.Helper()
	must(s.t, admin.Get(s.t.Context(), client.ObjectKeyFromObject(o), o))
}

func ago(minutes time.Duration) metav1.Time {
	return metav1.NewTime(time.Now().Add(-minutes * time.Minute))
}

func condition(kind, reason, message string) metav1.Condition {
	return metav1.Condition{Type: kind, Status: metav1.ConditionTrue, Reason: reason, Message: message, LastTransitionTime: ago(25)}
}

// voters are the members of a cluster, and its condition Quorate.
func voters(name string, healthy, all int) (members []v1alpha1.EtcdMember, _ []metav1.Condition) {
	for i := range all {
		members = append(members, v1alpha1.EtcdMember{
			Name: fmt.Sprint(name, "-", i), ID: v1alpha1.HexID(fmt.Sprint("a", i)), Role: v1alpha1.RoleVoter,
			Started: true, Healthy: i < healthy, Leader: i == 0, Version: "3.6.16", DatabaseSize: 612 << 20,
		})
		if i >= healthy {
			members[i].UnhealthySince = ago(25)
		}
	}
	n := guard.Count{Voters: all, Healthy: healthy, Quorum: guard.Quorum(all)}
	quorate := condition(v1alpha1.ConditionQuorate, v1alpha1.ReasonQuorate, n.String()+".")
	if !n.Quorate() {
		quorate.Status, quorate.Reason = metav1.ConditionFalse, v1alpha1.ReasonNoQuorum
	}
	return members, []metav1.Condition{quorate}
}

func (s scene) etcd(name string, healthy, all int) *v1alpha1.Etcd {
	e := &v1alpha1.Etcd{ObjectMeta: s.named(name), Spec: v1alpha1.EtcdSpec{Replicas: new(int32(all))}, Status: v1alpha1.EtcdStatus(script.Idle(int32(all)))}
	e.Status.Members, e.Status.Conditions = voters(name, healthy, all)
	s.has(e)
	return e
}

// growing is an Etcd on its way from 3 members to 5.
func (s scene) growing(name string) *v1alpha1.Etcd {
	e := s.etcd(name, 5, 5)
	members, quorate := voters(name, 3, 3)
	e.Status = v1alpha1.EtcdStatus(script.Busy(v1alpha1.ScaleOut, 3, 5))
	e.Status.Members, e.Status.Conditions = members, append(e.Status.Conditions, quorate...)
	e.Status.Members = append(e.Status.Members, v1alpha1.EtcdMember{Name: name + "-3", ID: "a3", Role: v1alpha1.RoleLearner, Started: true, Healthy: true})
	s.reports(e)
	return e
}

// talos is a cluster of three control planes, with an hourly backup whose last snapshot is so many
// minutes old.
func (s scene) talos(name string, healthy int, backedUp time.Duration) (*v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup) {
	ref := v1alpha1.LocalRef{Name: name}
	c := &v1alpha1.TalosCluster{ObjectMeta: s.named(name), Spec: v1alpha1.TalosClusterSpec{
		Endpoint: "https://k8s.example.com:6443", ControlPlane: v1alpha1.ControlPlaneSpec{Count: 3}, SecretsBundleRef: ref,
	}}
	c.Status.Members, c.Status.Conditions = voters(name, healthy, 3)
	s.has(c)
	for i := range 3 {
		s.machine(name, fmt.Sprint(name, "-", i), v1alpha1.MachineControlPlane, i < healthy)
	}
	b := &v1alpha1.TalosEtcdBackup{ObjectMeta: s.named(name + "-hourly"), Spec: v1alpha1.TalosEtcdBackupSpec{
		ClusterRef: ref, Schedule: "@hourly", ObjectStore: v1alpha1.ObjectStore{Endpoint: "https://127.0.0.1:1", Bucket: "backups", Prefix: name, CredentialsRef: ref},
	}}
	for i := range time.Duration(48) {
		at := ago(backedUp + 60*i)
		b.Status.Snapshots = append(b.Status.Snapshots, v1alpha1.Snapshot{
			Name: "etcd-" + at.UTC().Format("20060102T150405Z") + ".snapshot.age", Time: at, Size: 151 << 20, Revision: 48_213_480 - 17_000*int64(i), Verified: &at, Signed: true,
		})
	}
	s.has(b)
	return c, b
}

// machine is on the API server's own address, so that nothing else is asked for an operation.
func (s scene) machine(cluster, name string, role v1alpha1.MachineRole, answers bool) *v1alpha1.TalosMachine {
	host := shared.Client().CoreV1().RESTClient().Get().URL().Hostname()
	m := &v1alpha1.TalosMachine{ObjectMeta: s.named(name), Spec: v1alpha1.TalosMachineSpec{ClusterRef: v1alpha1.LocalRef{Name: cluster}, Role: role, Endpoint: host, Approved: true}}
	m.Status.Conditions = []metav1.Condition{condition(v1alpha1.ConditionReady, v1alpha1.ReasonAsAsked, "")}
	if !answers {
		m.Status.Conditions[0].Status, m.Status.Conditions[0].Reason = metav1.ConditionFalse, v1alpha1.ReasonMachineUnreachable
	}
	s.has(m)
	return m
}

// paused is a restore that has stopped while it wiped.
func (s scene) paused(b *v1alpha1.TalosEtcdBackup, why string) *v1alpha1.TalosOperation {
	name := b.Spec.ClusterRef.Name
	op := operate.NewRestore(plan.Request{}, &plan.Plan{Namespace: s.namespace, Cluster: name, ConfirmName: name, Backup: b.Name, Snapshot: b.Status.Snapshots[0].Name}, time.Now())
	op.Status = v1alpha1.TalosOperationStatus{Phase: v1alpha1.PhasePaused, FailureReason: why, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: v1alpha1.StepWiping}}
	op.Status.Conditions = []metav1.Condition{condition(v1alpha1.ConditionStalled, v1alpha1.ReasonRestorePaused, why)}
	s.has(op)
	return op
}

func (s scene) event(o client.Object, message string) {
	must(s.t, admin.Create(s.t.Context(), &corev1.Event{
		ObjectMeta: s.named(o.GetName()), Message: message, Type: corev1.EventTypeWarning,
		InvolvedObject: corev1.ObjectReference{APIVersion: v1alpha1.GroupVersion.String(), Kind: operate.KindOf(o), Namespace: s.namespace, Name: o.GetName(), UID: o.GetUID()},
	}))
}

func (s scene) hold(o client.Object, restore string) {
	gate.Hold(o, restore)
	must(s.t, controller.Update(s.t.Context(), o))
}
