package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/recorder"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/fakeapi"
)

// ReconcileDirectory reconciles an EtcdBackup with a spec in JSON, and prints its status. The working directory has the store,
// the identity, and the Etcd's data in current.db.
func ReconcileDirectory(ctx context.Context, spec string) error {
	name := metav1.ObjectMeta{Namespace: "shop", Name: "orders", UID: "uid", CreationTimestamp: metav1.Now()}
	b, scheme, worker := &v1alpha1.EtcdBackup{ObjectMeta: name}, runtime.NewScheme(), &snapshot.Worker{}
	identity, readErr := os.ReadFile("identity")
	current, inspectErr := worker.Inspect(ctx, "current.db")
	err := errors.Join(readErr, inspectErr, json.Unmarshal([]byte(spec), &b.Spec), corev1.AddToScheme(scheme), v1alpha1.AddToScheme(scheme))
	if err != nil {
		return err
	}
	b.Spec.EtcdRef.Name, b.Spec.IdentityRef.Name = name.Name, name.Name
	running := v1alpha1.EtcdStatus{ClusterID: etcd.FormatID(idleClusterID), Replicas: 1, Members: []v1alpha1.EtcdMember{{Name: "orders-0"}}}
	api := fakeapi.NewBuilder(scheme).WithStatusSubresource(b).WithObjects(b,
		&v1alpha1.Etcd{ObjectMeta: name, Status: running},
		&corev1.Secret{ObjectMeta: name, Data: map[string][]byte{v1alpha1.KeyIdentity: identity}},
	).Build()

	cluster, key := idleEtcd{current.Revision}, client.ObjectKeyFromObject(b)
	r := &Reconciler{Client: api, Live: api, Events: &events.FakeRecorder{}, Clock: clock.RealClock{}, Inspector: worker, Etcds: cluster}
	r.memberAt = func(name string, _ etcd.Options) recorder.Source {
		return recorder.Source{Name: name, Connect: func(context.Context) (recorder.Member, error) { return cluster, nil }}
	}
	defer r.recordings.end(etcdKind, key)
	for range 3 { // One deletion can allow another in the next reconcile.
		if _, err := r.reconcile(ctx, reconcile.Request{NamespacedName: key}, &v1alpha1.EtcdBackup{}); err != nil {
			return err
		}
	}
	if err := api.Get(ctx, key, b); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(b.Status)
}

const idleClusterID = 0xc100000000000000

// idleEtcd has created one key in each revision, and gets no more writes.
type idleEtcd struct{ revision int64 }

func (idleEtcd) Store(context.Context, *v1alpha1.EtcdBackup) (store.Store, error) {
	return store.NewFolder("store")
}

func (e idleEtcd) Members(context.Context, *v1alpha1.Etcd) ([]stored.Source, error) {
	return []stored.Source{{
		Name:     "orders-0",
		Open:     func(context.Context) (io.ReadCloser, error) { return os.Open("current.db") },
		Standing: func(context.Context) (stored.Standing, error) { return stored.Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (stored.Quorum, error) { return stored.Quorum{Revision: e.revision}, nil },
	}}, nil
}

func (idleEtcd) Close() error                                     { return nil }
func (idleEtcd) AuthStatus(context.Context) (bool, uint64, error) { return false, 0, nil }
func (idleEtcd) GrantedTTL(context.Context, int64) (int64, error) { return 0, nil }
func (idleEtcd) Leases(context.Context) (map[int64]int64, error)  { return nil, nil }

func (e idleEtcd) Usage(context.Context) (etcd.Usage, error) {
	return etcd.Usage{Revision: e.revision, Bytes: 1 << 20}, nil
}

func (e idleEtcd) Position(context.Context) (uint64, int64, error) {
	return idleClusterID, e.revision, nil
}

func (e idleEtcd) Watch(ctx context.Context, _ uint64, next int64, _ int, _ func(int) error) (etcd.Watch, error) {
	return func(each func(etcd.Event) error) (etcd.Response, error) {
		if next > e.revision {
			<-ctx.Done()
			return etcd.Response{}, ctx.Err()
		}
		created := etcd.Event{Key: fmt.Appendf(nil, "/%02d", next), Value: []byte("x"), CreateRevision: next, ModRevision: next, Version: 1}
		next++
		return etcd.Response{Revision: created.ModRevision}, each(created)
	}, nil
}
