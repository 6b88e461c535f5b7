// Package released holds a small program for each exported package, written for the release at
// commit 8b7e0f1. They pass there unchanged, and must go on doing so here: do not adapt them.
package released

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/cel/parity"
	"github.com/quorate/quorate/cel/rules"
	"github.com/quorate/quorate/cel/suite"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/manifests"
	"github.com/quorate/quorate/reconcilers/backup"
	"github.com/quorate/quorate/reconcilers/cluster"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/reconcilers/machine"
	"github.com/quorate/quorate/reconcilers/restore"
	"github.com/quorate/quorate/webhooks"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func Example_cel() {
	engine := must(cel.New(must(cel.Load(rules.FS, ".")), must(manifests.LoadCRDs())))
	verdict := engine.Judge(ctx, &cel.Request{Operation: cel.Create, Resource: "talosclusters", Object: map[string]any{
		"spec": map[string]any{"controlPlane": map[string]any{"count": int64(2)}},
	}})
	fmt.Println(verdict.Outcome, verdict.Findings[0].Rule)
	// Output: deny control-plane-count
}

func Example_suite() {
	targets := must(suite.Find(suite.HostFS{}, []string{"../../../cel/suite/testdata/widgets"}))
	report := must(suite.Run(ctx, suite.HostFS{}, targets, suite.Options{}))
	fmt.Println(report.Summary.Passed > 0, report.Failed())
	// Output: true false
}

func Example_parity() {
	catalogue, crds := must(cel.Load(rules.FS, ".")), must(manifests.LoadCRDs())
	report := must(parity.Run(ctx, parity.Config{Catalogue: catalogue, Workers: 1, Layers: map[cel.Layer]cel.Layered{
		cel.LayerCRD: must(cel.NewCRDLayer(catalogue, crds)), cel.LayerWebhook: parity.Webhook(must(cel.New(catalogue, crds)), "controller"),
	}}, must(parity.NewGenerator(crds, "controller", 1)).Pairs(100, nil)))
	fmt.Println(report.Pairs, report.Mismatched)
	// Output: 100 0
}

func Example_guard() {
	members := []guard.Member{{ID: 1, Started: true, Healthy: true}, {ID: 2, Started: true, Healthy: true}, {ID: 3, Started: true}}
	fmt.Println(guard.MayRemove(members, 1).Safe, guard.MayRemove(members, 3).Safe)
	// Output: false true
}

func Example_restoring() {
	nodes := []restoring.Node{{Machine: "cp-1", Role: v1alpha1.MachineControlPlane}, {Machine: "cp-2", Role: v1alpha1.MachineControlPlane}}
	state := restoring.State{Step: v1alpha1.StepWiping, Since: time.Now(), Nodes: nodes, Target: restoring.Target(nodes, "cp-1")}
	seen := restoring.Observation{Nodes: map[string]restoring.Seen{"cp-1": {Mute: "refused"}, "cp-2": {Mute: "refused"}}}
	fmt.Println(state.Target, len(restoring.Next(state, seen, time.Now(), restoring.Limits{}.Filled()).Acts))
	// Output: cp-2 0
}

func Example_rejoin() {
	fmt.Println(rejoin.Judge(rejoin.Facts{Disk: rejoin.ReadDisk("."), Live: rejoin.Live{Denied: true}}).Action)
	// Output: refuse
}

func Example_certs() {
	now := time.Now()
	founded := certs.Authority{Current: must(certs.FoundCA(now, now.Add(time.Hour)))}
	fmt.Println(certs.Decide(certs.Authority{}, certs.Live{}, now, certs.DefaultPolicy()), certs.Decide(founded, certs.Live{}, now, certs.DefaultPolicy()))
	// Output: begin rest
}

func Example_webhooks() {
	resources := must(webhooks.ResourcesOf(must(manifests.LoadCRDs())))
	_, err := webhooks.New(webhooks.Options{Resources: resources})
	fmt.Println(len(resources) >= 5, errors.Is(err, webhooks.ErrIncomplete))
	// Output: true true
}

// open is a program's own gate and lock.
type open struct{}

func (open) Wait(context.Context, string, string) (string, error) { return "", nil }
func (open) Check(context.Context) error                          { return nil }
func (open) Release(context.Context) error                        { return nil }

func Example_reconcilers() {
	name, gone := metav1.ObjectMeta{Namespace: "plant", Name: "main"}, v1alpha1.LocalRef{Name: "gone"}
	b := &v1alpha1.TalosEtcdBackup{ObjectMeta: name, Spec: v1alpha1.TalosEtcdBackupSpec{ClusterRef: gone}}
	m := &v1alpha1.TalosMachine{ObjectMeta: name, Spec: v1alpha1.TalosMachineSpec{ClusterRef: gone, Approved: true}}
	op := &v1alpha1.TalosOperation{ObjectMeta: name, Spec: v1alpha1.TalosOperationSpec{
		Kind: v1alpha1.OperationEtcdRestore, ClusterRef: gone, EtcdRestore: &v1alpha1.EtcdRestoreSpec{BackupRef: gone},
	}}
	api := fake.NewClientBuilder().WithScheme(must(etcd.Scheme())).WithObjects(b, m, op).WithStatusSubresource(b, m, op).Build()
	recorder, now, key := &events.FakeRecorder{}, clock.RealClock{}, client.ObjectKeyFromObject(b)
	for _, r := range []reconcile.Reconciler{
		&etcd.Reconciler{Client: api, Live: api, Gate: open{}},
		&cluster.Reconciler{Client: api, Live: api, Gate: open{},
			Lock: func(context.Context, types.NamespacedName, string) (cluster.Hold, error) { return open{}, nil }},
		&backup.Reconciler{Client: api, Live: api, Events: recorder, Clock: now, Stores: backup.StoresBy(api)},
		&machine.Reconciler{Client: api, Live: api, Events: recorder, Clock: now, Gate: open{},
			Lock: func(context.Context, types.NamespacedName, string) (machine.Hold, error) { return open{}, nil }},
		&restore.Reconciler{Client: api, Live: api, Events: recorder, Clock: now,
			Lock: func(context.Context, types.NamespacedName, string) (restore.Hold, error) { return open{}, nil }},
	} {
		must(r.Reconcile(ctx, reconcile.Request{NamespacedName: key}))
	}
	err := errors.Join(api.Get(ctx, key, b), api.Get(ctx, key, m), api.Get(ctx, key, op))
	fmt.Println(b.Status.Conditions[0].Reason, m.Finalizers, op.Status.Phase, restore.JobState{}.Running, err)
	// Output: ClusterNotFound [quorate.dev/machine] Paused false <nil>
}
