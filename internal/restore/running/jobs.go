package running

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/disk"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

// Access is what a job needs besides its marker; it is kept in the folder of keys.
type Access struct {
	// Bundle is the Talos secrets bundle in YAML, Store how the object store is reached.
	Bundle []byte
	Store  store.Options
}

// Names of the keys.
const (
	keyBundle = "bundle"
	keyStore  = "store"
)

// Options say where and as whom jobs run.
type Options struct {
	// Dir has a folder for each restore, KeysDir one for its keys: in memory, where the
	// pod gives it.
	Dir, KeysDir string
	// Identity is this process, where a folder has none to give.
	Identity string
	// Process tells people where this process runs.
	Process string
	// NodeName is the Node that this process runs on; empty outside of the cluster.
	NodeName string
	Clock    clock.PassiveClock
	Log      logr.Logger
	Limits   Limits
	// Open makes what a job reaches the world with. It is Open of this package unless a
	// test has another one.
	Open func(Access) (*World, error)
	// Changed is told when a cluster's job begins or ends; it must not block.
	Changed func(cluster types.NamespacedName, running bool)
}

// Jobs are the restores of this process. Safe for many at once.
type Jobs struct {
	o   Options
	ctx context.Context
	// stop ends all jobs; the folders stay.
	stop context.CancelCauseFunc

	mu sync.Mutex
	of map[types.NamespacedName]*running
}

// running is one job.
type running struct {
	cancel   context.CancelFunc
	done     chan struct{}
	progress Progress
	result   Result
	err      error
}

// State is how a job is.
type State struct {
	Running  bool
	Progress Progress
	// Result and Err are of one that has ended.
	Result Result
	Err    error
}

// New makes the folders. No job runs yet.
func New(o Options) (*Jobs, error) {
	if o.Open == nil {
		o.Open = Open
	}
	// The folder of keys may be a volume of the pod's own, which is never its user's.
	if err := errors.Join(disk.Private(o.Dir), os.MkdirAll(o.KeysDir, 0o700)); err != nil {
		return nil, fmt.Errorf("create the restore directory: %w", err)
	}
	ctx, stop := context.WithCancelCause(context.Background())
	return &Jobs{o: o, ctx: ctx, stop: stop, of: map[types.NamespacedName]*running{}}, nil
}

// Start runs the job of a cluster's marker, unless it runs already. What it needs is kept
// in the folder first.
func (j *Jobs) Start(cluster types.NamespacedName, a Access, m *restore.Marker) error {
	folder, err := j.Folder(cluster)
	if err != nil {
		return err
	}
	if err := keepKeys(folder, a); err != nil {
		return err
	}
	return j.run(cluster, folder, a, m)
}

// errStopped means that this process is shutting down.
var errStopped = errors.New("cannot start a restore job: the process is shutting down")

func (j *Jobs) run(cluster types.NamespacedName, folder *restore.Folder, a Access, m *restore.Marker) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.ctx.Err() != nil {
		return errStopped
	}
	if r := j.of[cluster]; r != nil && !r.ended() {
		return nil
	}
	world, err := j.o.Open(a)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(j.ctx)
	r := &running{cancel: cancel, done: make(chan struct{})}
	j.of[cluster] = r
	job := j.job(cluster, folder, a.Store, world, m)
	j.changed(cluster, true)
	go func() {
		defer cancel()
		result, err := job.Run(ctx)
		if kept := j.eraseIfLost(world, folder, result); kept != nil {
			j.o.Log.Error(kept, "keeping the directory of a restore that this process no longer owns; it contains the unencrypted snapshot", "cluster", cluster.String())
		}
		err = errors.Join(err, world.Close())
		j.mu.Lock()
		r.result, r.err = result, err
		j.changed(cluster, false) // Under the lock, so that it cannot follow the start of the next job.
		close(r.done)
		j.mu.Unlock()
		j.o.Log.Info("the restore job has ended", "cluster", cluster.String(), "outcome", result.Outcome, "why", result.Why, "error", errText(err))
	}()
	return nil
}

func errText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (j *Jobs) job(cluster types.NamespacedName, folder *restore.Folder, at store.Options, w *World, m *restore.Marker) *Job {
	location := store.Location(v1alpha1.ObjectStore{Provider: at.Provider, Bucket: at.Bucket, Prefix: at.Prefix})
	job := &Job{
		Nodes: w.Nodes, Etcd: w.Etcd, Store: w.Store, Key: w.Key, Epoch: m.Epoch, Desk: folder, Decrypt: w.Decrypt, Clock: j.o.Clock, Identity: j.o.Identity, Process: j.o.Process,
		Log: j.o.Log.WithValues("cluster", cluster.String()), Limits: j.o.Limits, Here: Here(m.Nodes, j.o.NodeName),
		Offline: restoring.Recovery{Store: location, Endpoint: at.Endpoint, Region: at.Region, HostStyle: at.HostStyle, ServerSideEncryption: at.ServerSideEncryption, KMSKeyID: at.KMSKeyID},
		Report:  func(p Progress) { j.report(cluster, p) },
	}
	if w.Members != nil {
		snapshots := &restore.SafetySnapshots{
			Members: w.Members, Store: w.Store, Key: w.Key, Inspector: &snapshot.Worker{}, Folder: folder, Now: time.Now,
		}
		job.Safety = NewSafety(snapshots, w.Nodes, nil)
	}
	return job
}

// Here is the control plane whose Node has a name; empty if none has.
func Here(nodes []restoring.Node, nodeName string) string {
	for _, n := range nodes {
		if nodeName != "" && n.ControlPlane() && n.NodeName == nodeName {
			return n.Machine
		}
	}
	return ""
}

func (j *Jobs) report(cluster types.NamespacedName, p Progress) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if r := j.of[cluster]; r != nil {
		r.progress = p
	}
}

func (j *Jobs) changed(cluster types.NamespacedName, running bool) {
	if j.o.Changed != nil {
		j.o.Changed(cluster, running)
	}
}

func (r *running) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// State is how the cluster's job is; false if this process has had none.
func (j *Jobs) State(cluster types.NamespacedName) (State, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	r := j.of[cluster]
	if r == nil {
		return State{}, false
	}
	return State{!r.ended(), r.progress, r.result, r.err}, true
}

// Running reports whether any job is at work.
func (j *Jobs) Running() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range j.of {
		if !r.ended() {
			return true
		}
	}
	return false
}

// End stops the cluster's job, and erases its folder.
func (j *Jobs) End(ctx context.Context, cluster types.NamespacedName) error {
	j.mu.Lock()
	r := j.of[cluster]
	j.mu.Unlock()
	if r != nil {
		r.cancel()
		select {
		case <-r.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	folder, err := j.Folder(cluster)
	if err != nil {
		return err
	}
	if err := folder.Erase(); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.of[cluster] == r {
		delete(j.of, cluster)
	}
	return nil
}

// Stop ends all jobs and waits for them. Each gives up its hold in the store, so that another
// process goes on at once; the folders stay for the next one in this pod.
func (j *Jobs) Stop() {
	j.stop(ErrEnding)
	j.mu.Lock()
	open := maps.Clone(j.of)
	j.mu.Unlock()
	for _, r := range open {
		<-r.done
	}
}

// World is what a job reaches.
type World struct {
	Nodes   restore.Nodes
	Etcd    restore.Etcd
	Members restore.Members
	Store   store.Store
	Key     *snapshot.Key
	Decrypt func(io.Reader) (io.Reader, error)
	Close   func() error
}

// Open reaches the cluster of a bundle, and the store.
func Open(a Access) (*World, error) {
	s, err := store.New(a.Store)
	if err != nil {
		return nil, err
	}
	secrets, err := restore.ParseSecrets(a.Bundle)
	if err != nil {
		return nil, err
	}
	reach := &restore.Talos{Bundle: secrets.Bundle}
	decrypt := func(r io.Reader) (io.Reader, error) { return snapshot.Open(r, secrets.Key) }
	return &World{Nodes: reach, Etcd: reach, Members: reach, Store: s, Key: secrets.Key, Decrypt: decrypt, Close: reach.Close}, nil
}
