//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/test/benchmarks/database"
	"github.com/quorate/quorate/test/benchmarks/measure"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

// managed is an Etcd with an EtcdBackup of the same name, which has one generated snapshot.
type managed struct {
	members
	store      store.Store
	snapshot   string
	operations int
}

func (p *product) newManaged(name string) *managed { return &managed{members: p.newMembers(name)} }

func (m *managed) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name}
}

func (m *managed) storeFields() string {
	return strings.Replace(realnode.StoreFields, "bucket:", "prefix: "+m.Name+", bucket:", 1)
}

// unchecked stands in for the worker while the first snapshot is stored.
type unchecked struct{}

func (unchecked) Inspect(_ context.Context, path string) (found snapshot.Inspection, _ error) {
	file, err := os.Open(path)
	if err != nil {
		return found, err
	}
	found.Size, found.Sum, err = snapshot.Check(file)
	return found, errors.Join(err, file.Close())
}

func (m *managed) storeSnapshot(ctx context.Context, mib, keys int) (err error) {
	measure.Logf("creating a database of %d MiB with %d keys …", mib, keys)
	if m.store, err = store.New((&s3.Server{Endpoint: "http://" + m.door.Addr().String()}).Options(m.Name)); err != nil {
		return err
	}
	path, now := filepath.Join(m.nodes.Dir(), m.Name+".snapshot"), time.Now()
	defer os.Remove(path)
	if err := database.WriteSnapshot(path, mib, keys); err != nil {
		return err
	}
	key, err := snapshot.ParseKey([]byte(m.identity.String()))
	if err != nil {
		return err
	}
	m.snapshot = snapshot.SnapshotName(now)
	described := snapshot.Meta{Name: m.snapshot, Time: now.Truncate(time.Second), Namespace: m.Namespace, Cluster: m.Name, KeyFingerprint: key.Fingerprint()}
	_, err = stored.Taking{Store: m.store, Key: key, Inspector: unchecked{}, Now: time.Now}.Take(ctx, described, []stored.Source{{
		Open:     func(context.Context) (io.ReadCloser, error) { return os.Open(path) },
		Standing: func(context.Context) (stored.Standing, error) { return stored.Standing{Leader: 1}, nil },
		Quorum:   func(context.Context) (stored.Quorum, error) { return stored.Quorum{}, nil },
	}})
	return err
}

// begin creates three members from a new snapshot.
func (m *managed) begin(ctx context.Context, mib, keys int, settings string) error {
	if err := m.storeSnapshot(ctx, mib, keys); err != nil {
		return err
	}
	if err := m.create(ctx, fmt.Sprintf("restoreFrom: {snapshot: %s, %s}, %s", m.snapshot, m.storeFields(), settings)); err != nil {
		return err
	}
	return m.createBackup(ctx)
}

// beginEmpty creates three empty members, and a snapshot to restore.
func (m *managed) beginEmpty(ctx context.Context, mib, keys int) error {
	var both errgroup.Group
	both.Go(func() error { return m.storeSnapshot(ctx, mib, keys) })
	both.Go(func() error { return m.create(ctx, "") })
	if err := both.Wait(); err != nil {
		return err
	}
	return m.createBackup(ctx)
}

func (m *managed) create(ctx context.Context, settings string) error {
	m.created = true
	err := m.nodes.Apply(ctx, fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: %s}
spec: {replicas: 3, storage: {size: 20Gi}, etcd: {version: %s, quota: 9Gi, insecure: true, %s}}`, m.Name, m.version, settings))
	if err != nil {
		return err
	}
	return m.settle(ctx)
}

func (m *managed) createBackup(ctx context.Context) error {
	err := m.nodes.Apply(ctx, fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata: {name: %[1]s}
spec: {etcdRef: {name: %[1]s}, schedule: %[2]q, %[3]s}`, m.Name, rarely, m.storeFields()))
	if err != nil {
		return err
	}
	backup := &v1alpha1.EtcdBackup{ObjectMeta: m.meta()}
	if err := awaitListed(ctx, m.nodes.Client, backup, m.snapshot); err != nil {
		return err
	}
	return follow(ctx, m.nodes.Client, backup, func(b *v1alpha1.EtcdBackup) string {
		if len(b.Status.AllSnapshots()) < 2 {
			return "waiting for the first snapshot, which would slow down the measurement"
		}
		return ""
	})
}

func (m *managed) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return m.WaitSettled(ctx, 3)
}

// end deletes the Etcd and frees its disk space.
func (m *managed) end(ctx context.Context) error {
	if !m.created {
		return nil
	}
	err := m.remove(ctx, "etcdbackup/"+m.Name, "etcd/"+m.Name)
	if m.store != nil {
		err = errors.Join(err, deleteObjects(ctx, m.store))
	}
	return err
}

// restore measures a restore of the snapshot, and then deletes the replaced data and the restore's snapshots.
func (m *managed) restore(ctx context.Context, withUndo bool) (restoreTimes, error) {
	name := fmt.Sprintf("restore of %s by Quorate, safety snapshot: %t", m.Name, withUndo)
	times, err := m.measureRestore(ctx, name, func(ctx context.Context) error {
		return m.operate(ctx, v1alpha1.OperationRestore, &v1alpha1.SnapshotChoice{
			BackupRef: v1alpha1.LocalRef{Name: m.Name}, Snapshot: v1alpha1.SnapshotName(m.snapshot), WithoutUndo: !withUndo,
		})
	})
	if err == nil {
		if err = discardSafetySnapshot(ctx, m.nodes.Client, &v1alpha1.EtcdBackup{ObjectMeta: m.meta()}, m.store, m.snapshot); err == nil {
			err = m.createBackup(ctx)
		}
	}
	if err != nil {
		return times, err
	}
	return times, errors.Join(m.settle(ctx), m.eraseReplaced(ctx))
}

func (m *managed) operate(ctx context.Context, kind string, restore *v1alpha1.SnapshotChoice) error {
	m.operations++
	op := &v1alpha1.EtcdOperation{
		ObjectMeta: metav1.ObjectMeta{Namespace: m.Namespace, Name: fmt.Sprintf("%s-%d", m.Name, m.operations)},
		Spec:       v1alpha1.EtcdOperationSpec{Kind: kind, EtcdRef: v1alpha1.LocalRef{Name: m.Name}, Confirm: m.Name, Restore: restore},
	}
	e, err := m.Get(ctx)
	if err != nil {
		return err
	}
	op.Spec.ClusterID = e.Status.ClusterID
	if err := m.nodes.Client.Create(ctx, op); err != nil {
		return err
	}
	err = follow(ctx, m.nodes.Client, op, func(op *v1alpha1.EtcdOperation) string {
		if op.Status.Phase == v1alpha1.PhaseCompleted || op.Status.Phase == v1alpha1.PhasePaused {
			return ""
		}
		return fmt.Sprintf("%s %s %s", op.Status.Phase, op.Status.Step, op.Status.Message)
	})
	if err != nil {
		return err
	}
	if op.Status.Phase == v1alpha1.PhasePaused {
		return errors.New(op.Status.Message)
	}
	measure.Logf("        %s", op.Status.Message)
	return nil
}

func (m *managed) scale(ctx context.Context, replicas int) error {
	return m.nodes.Client.Patch(ctx, &v1alpha1.Etcd{ObjectMeta: m.meta()}, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec": {"replicas": %d}}`, replicas)))
}

func (m *managed) scaleOut(ctx context.Context) error {
	if err := m.scale(ctx, 5); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_ = follow(ctx, m.nodes.Client, &v1alpha1.Etcd{ObjectMeta: m.meta()}, scaleProgress) // It only prints, until it is canceled.
	}()
	return m.awaitServing(ctx, 0, 3, 4)
}

func scaleProgress(e *v1alpha1.Etcd) string {
	voters := slices.DeleteFunc(slices.Clone(e.Status.Members), func(m v1alpha1.EtcdMember) bool { return !m.Healthy || m.Role != v1alpha1.RoleVoter })
	text := fmt.Sprintf("%d members, %d healthy voters.", len(e.Status.Members), len(voters))
	if c := meta.FindStatusCondition(e.Status.Conditions, v1alpha1.ConditionScaleOperationInProgress); c != nil {
		text += " " + c.Message
	}
	return text
}

func (m *managed) scaleIn(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := m.WaitSettled(ctx, 5); err != nil { // Admission refuses a scale-in during a scale-out.
		return err
	}
	return m.erase(ctx, func() error {
		if err := m.scale(ctx, 3); err != nil {
			return err
		}
		return m.settle(ctx)
	}, 3, 4)
}

func (u unchecked) InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error) {
	return u.Inspect(ctx, path)
}

func (unchecked) EventSums(context.Context, string, []int64) (map[int64]snapshot.EventSum, error) {
	return nil, nil
}
