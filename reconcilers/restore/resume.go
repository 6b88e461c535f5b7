package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/store"
)

// Resume recreates the operations that a rewind deleted, from the markers beside the backups. It
// scans the stores when this replica becomes the leader, and when the API server's revision
// shows a rewind.
type Resume struct {
	Client client.Client
	Live   client.Reader
	Events events.EventRecorder
	Stores Stores
	// Recovered asks the etcd of a marker's target how it is.
	Recovered func(ctx context.Context, cluster *v1alpha1.TalosCluster, m *restore.Marker) (restore.Probe, error)
	Log       logr.Logger

	line gate.Timeline

	// making has an operation made once, where several backups lead to its marker.
	making singleflight.Group
	// mu guards what is known of the backups, which are looked at side by side.
	mu sync.Mutex
	// tried is how often each was looked at.
	tried map[types.UID]int
	// asked are the generations of the backups whose stores have said what they have;
	// broken is why the others' settings cannot be used.
	asked  map[types.UID]int64
	broken map[types.UID]string
	// told are the backups whose marker was told to be left alone.
	told map[types.NamespacedName]bool
}

// NeedLeaderElection has it run where the controllers do, after webhook and caches.
func (*Resume) NeedLeaderElection() bool { return true }

func (r *Resume) backups(ctx context.Context) (list v1alpha1.TalosEtcdBackupList, err error) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	err = gate.EachBackupPage(ctx, r.Live, func(page *v1alpha1.TalosEtcdBackupList) bool {
		list.ResourceVersion, list.Items = cmp.Or(list.ResourceVersion, page.ResourceVersion), append(list.Items, page.Items...)
		return true
	})
	if err != nil {
		return list, fmt.Errorf("list the backups: %w", err)
	}
	return list, nil
}

// passTimeout bounds one look at all backups.
const passTimeout = 2 * time.Minute

// Pass looks at every backup once. The error is what another pass may mend; a store whose
// settings are wrong is none of it.
func (r *Resume) Pass(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	list, err := r.backups(ctx)
	if err != nil {
		return err
	}
	r.line.Rewound(list.ResourceVersion) // this pass sees to it
	return r.scanStores(ctx, list.Items)
}

// scanStore looks for a marker in one backup's store, and remembers that the store has answered.
func (r *Resume) scanStore(ctx context.Context, b *v1alpha1.TalosEtcdBackup) error {
	s, err := r.Stores(ctx, b)
	if errors.Is(err, store.ErrSettings) {
		r.logUnusable(b, err)
		return nil
	}
	if err == nil {
		err = r.backup(ctx, b, s)
	}
	if restore.Unusable(err) {
		r.warnOnce(b, err)
		return nil // it is looked at again, since a person may take the restore over
	}
	if err != nil {
		return fmt.Errorf("check backup %s/%s for a restore marker: %w", b.Namespace, b.Name, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked[b.UID] = b.Generation
	delete(r.told, client.ObjectKeyFromObject(b))
	return nil
}

// logUnusable says once why a store cannot be used.
func (r *Resume) logUnusable(b *v1alpha1.TalosEtcdBackup, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.broken[b.UID] != err.Error() {
		r.broken[b.UID] = err.Error()
		r.Log.Error(err, "skipping a backup until its object store settings are fixed", "backup", b.Namespace+"/"+b.Name)
	}
}

// unscanned are the backups that were made or changed since they were looked at, and those
// whose settings could not be used: what a rewind made of them may have hidden a marker.
func (r *Resume) unscanned(backups []v1alpha1.TalosEtcdBackup) []v1alpha1.TalosEtcdBackup {
	return slices.DeleteFunc(backups, func(b v1alpha1.TalosEtcdBackup) bool {
		generation, ok := r.asked[b.UID]
		return ok && generation == b.Generation
	})
}

func (r *Resume) backup(ctx context.Context, b *v1alpha1.TalosEtcdBackup, s store.Store) error {
	bounded, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	markers, err := restore.MarkersOf(bounded, r.Live, types.NamespacedName{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name}, s)
	if err != nil {
		return err
	}
	m, version, err := markers.Load(bounded)
	if errors.Is(err, restore.ErrNoMarker) {
		return nil
	}
	if err != nil {
		return err
	}
	return r.operation(ctx, found{b, markers, m, version})
}

// warnOnce says once that a marker is left alone.
func (r *Resume) warnOnce(b *v1alpha1.TalosEtcdBackup, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.asked, b.UID)
	key := client.ObjectKeyFromObject(b)
	if r.told[key] {
		return
	}
	if r.told == nil {
		r.told = map[types.NamespacedName]bool{}
	}
	r.told[key] = true
	r.Log.Error(err, "ignoring a restore marker", "backup", key.String())
	reason := v1alpha1.ReasonNewerMarker
	if errors.As(err, new(*restore.UnprovedError)) {
		reason = v1alpha1.ReasonMarkerUnproved
	}
	r.Events.Eventf(b, nil, corev1.EventTypeWarning, reason, "Restore", "%s", conditions.Cut(sentence(err), conditions.MaxNote))
}

// rewindPoll is how often it is looked whether the API server was rewound, or a backup was
// made or mended.
const rewindPoll = time.Minute

// Start looks at once, and again after each rewind and beside each backup that is made or
// mended, until the context ends.
func (r *Resume) Start(ctx context.Context) error {
	for r.repeatPasses(ctx) && r.awaitRewind(ctx) {
		r.Log.Info("the API server's etcd was restored; checking for restore markers")
	}
	return nil
}

// repeatPasses repeats until a pass leaves nothing to do, after 1 s, 2 s and so on up to
// 30 s; false if the context ends. The webhook that admits the operation may be this very
// process's, and not be reached yet.
func (r *Resume) repeatPasses(ctx context.Context) bool {
	backoff := wait.Backoff{Duration: time.Second, Factor: 2, Steps: 6, Cap: 30 * time.Second}
	for {
		err := r.Pass(ctx)
		if err == nil || ctx.Err() != nil {
			return ctx.Err() == nil
		}
		r.Log.Error(err, "failed to check for restore markers; retrying")
		if pause.For(ctx, backoff.Step()) != nil {
			return false
		}
	}
}

// awaitRewind waits for a list of another timeline, and looks meanwhile beside backups that
// were made or changed; false if the context ends.
func (r *Resume) awaitRewind(ctx context.Context) bool {
	for pause.For(ctx, rewindPoll) == nil {
		list, err := r.backups(ctx)
		if err != nil {
			continue
		}
		if r.line.Rewound(list.ResourceVersion) {
			return true
		}
		r.lookLater(ctx, list.Items)
	}
	return false
}

// lookLater looks at what nobody has asked yet. What fails is tried at the next poll.
func (r *Resume) lookLater(ctx context.Context, backups []v1alpha1.TalosEtcdBackup) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	if err := r.scanStores(ctx, r.unscanned(backups)); err != nil {
		r.Log.Error(err, "failed to check for restore markers; retrying in a minute")
	}
}

// storesAtOnce is how many stores are asked side by side for restores.
const storesAtOnce = 32

// scanStores looks for markers in the stores of some backups in parallel.
func (r *Resume) scanStores(ctx context.Context, backups []v1alpha1.TalosEtcdBackup) error {
	if r.asked == nil {
		r.asked, r.broken, r.tried = map[types.UID]int64{}, map[types.UID]string{}, map[types.UID]int{}
	}
	var group errgroup.Group
	group.SetLimit(storesAtOnce)
	errs := make([]error, len(backups))
	for i, b := range inTurn(backups, r.tried) {
		if ctx.Err() != nil {
			errs[i] = ctx.Err() // the next pass begins with those that are left
			break
		}
		r.tried[b.UID]++
		group.Go(func() error {
			errs[i] = r.scanStore(ctx, b)
			return nil
		})
	}
	_ = group.Wait() // errs have it
	return errors.Join(errs...)
}

// inTurn puts backups in the order in which they are looked at: those first that were looked
// at least often, and among these one of each namespace before the second of any. So neither
// stores that do not answer nor many backups of one namespace keep the others waiting.
func inTurn(backups []v1alpha1.TalosEtcdBackup, tried map[types.UID]int) []*v1alpha1.TalosEtcdBackup {
	out := make([]*v1alpha1.TalosEtcdBackup, len(backups))
	for i := range backups {
		out[i] = &backups[i]
	}
	slices.SortStableFunc(out, func(a, b *v1alpha1.TalosEtcdBackup) int { return cmp.Compare(tried[a.UID], tried[b.UID]) })
	before, place := map[string]int{}, map[types.UID]int{}
	for _, b := range out {
		place[b.UID] = before[b.Namespace]
		before[b.Namespace]++
	}
	slices.SortStableFunc(out, func(a, b *v1alpha1.TalosEtcdBackup) int {
		return cmp.Or(cmp.Compare(tried[a.UID], tried[b.UID]), cmp.Compare(place[a.UID], place[b.UID]))
	})
	return out
}

// rewound moves a marker to Rejoining whose operation is gone from an API server that
// answers, since the rewind took it. That an operation is missing proves nothing by itself:
// a person may have removed it by force. So etcd has to say that it is the recovered one;
// where it does not, the job goes on at its step, and moves the marker when etcd does.
func (r *Resume) rewound(ctx context.Context, f found) error {
	m := f.marker
	if m.Step != v1alpha1.StepWiping && m.Step != v1alpha1.StepRecovering {
		return nil
	}
	bounded, stop := context.WithTimeout(ctx, proofTimeout)
	defer stop()
	answer, err := r.Recovered(bounded, f.markers.Cluster, m)
	if err := recovered(answer, err, m); err != nil {
		r.Log.Info("the restore's operation is missing, but the recovery of etcd is not verified; the job continues at its current step", "step", m.Step, "why", err.Error())
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	m.Step = v1alpha1.StepRejoining
	if _, err := f.markers.Save(ctx, m, f.version); err != nil {
		return fmt.Errorf("advance the restore marker to %s: %w", m.Step, err)
	}
	r.Log.Info("etcd was restored; advanced the restore marker", "step", m.Step, "operation", OperationName(m))
	return nil
}

// proofTimeout bounds what the control planes' etcd is asked.
const proofTimeout = 30 * time.Second

// recovered fails unless an answer of etcd is the recovered one's.
func recovered(answer restore.Probe, err error, m *restore.Marker) error {
	if err == nil && !m.Reached(answer) {
		return fmt.Errorf("etcd is at revision %d, but the recovered etcd must be at revision %d or later", answer.Revision, m.Pinned.Floor)
	}
	return err
}

// found is a marker beside a backup.
type found struct {
	backup  *v1alpha1.TalosEtcdBackup
	markers restore.Markers
	marker  *restore.Marker
	version store.Version
}

// operation makes a marker's operation once, however many find the marker at that time.
func (r *Resume) operation(ctx context.Context, f found) error {
	_, err, _ := r.making.Do(f.backup.Namespace+"/"+OperationName(f.marker), func() (any, error) { return nil, r.recreate(ctx, f) })
	return err
}

// recreate makes a marker's operation if there is none, and holds what came back beside
// it. The status is the reconciler's, which has it from the marker.
func (r *Resume) recreate(ctx context.Context, f found) error {
	b, m := f.backup, f.marker
	op := &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Namespace: b.Namespace, Name: OperationName(m)}}
	err := r.Live.Get(ctx, client.ObjectKeyFromObject(op), op)
	if err == nil || !apierrors.IsNotFound(err) {
		return err
	}
	if err := r.rewound(ctx, f); err != nil {
		return err
	}
	op.Spec = orderOf(b, m)
	op.Annotations = map[string]string{v1alpha1.AnnotationResumes: strconv.FormatInt(m.Epoch, 10)}
	if m.Operation.Requester != "" {
		op.Annotations[v1alpha1.AnnotationRequestedBy] = m.Operation.Requester
	}
	if err := r.create(ctx, op, m.Snapshot.Target); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("recreate operation %s: %w", op.Name, err)
	}
	r.Log.Info("recreated the operation of a restore", "operation", op.Namespace+"/"+op.Name, "step", m.Step)
	r.Events.Eventf(op, nil, corev1.EventTypeNormal, v1alpha1.ReasonRestoreRecreated, "Restore", "%s",
		"Recreated this operation from the restore marker in the object store, because restoring etcd removed it.")
	return nil
}

// create gives the operation its target back, if it had one and the restored CRD and policies accept one.
func (r *Resume) create(ctx context.Context, op *v1alpha1.TalosOperation, target *v1alpha1.RestoreTarget) error {
	if target != nil {
		requested := op.DeepCopy()
		requested.Spec.EtcdRestore.Snapshot, requested.Spec.EtcdRestore.Target = "", target
		if err := r.Client.Create(ctx, requested); !apierrors.IsInvalid(err) && !apierrors.IsForbidden(err) {
			*op = *requested
			return err
		}
	}
	return r.Client.Create(ctx, op)
}

// orderOf is the order of before; or, if the restore was ordered by command line, one
// that says what was done.
func orderOf(b *v1alpha1.TalosEtcdBackup, m *restore.Marker) v1alpha1.TalosOperationSpec {
	if m.Operation.Name != "" && m.Operation.Spec.Kind != "" {
		return m.Operation.Spec
	}
	return v1alpha1.TalosOperationSpec{
		Kind: v1alpha1.OperationEtcdRestore, ClusterRef: b.Spec.ClusterRef,
		EtcdRestore: &v1alpha1.EtcdRestoreSpec{BackupRef: v1alpha1.LocalRef{Name: b.Name}, Snapshot: m.Snapshot.Name, Confirm: b.Spec.ClusterRef.Name},
	}
}
