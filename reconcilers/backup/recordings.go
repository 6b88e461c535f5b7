package backup

import (
	"context"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/quorate/quorate/internal/snapshot/recorder"
)

// drainTimeout bounds the last upload of a recording. It is shorter than a pod's grace period.
const drainTimeout = 5 * time.Second

// recording is what is remembered of a continuous backup between reconciles.
type recording struct {
	uid    types.UID
	status statusWriter

	// running guards starting and stopping. Only a reconcile of the backup and the shutdown do either.
	running sync.Mutex
	ended   bool
	// settings identifies what the recorder was started with.
	settings    string
	stopReports func()
	// nextCheck is when a verification may be attempted again.
	nextCheck time.Time

	mu sync.Mutex
	// recorder is nil while nothing is recorded.
	recorder *recorder.Recorder
	// second is set from when the first part of a safety snapshot is complete until its request ends.
	second *secondPart
	recordingState
	// problem is the store's last reported problem.
	problem string
}

func (r *recording) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (r *recording) current() (is *recorder.Recorder) {
	r.locked(func() { is = r.recorder })
	return is
}

func (r *recording) secondPart() (is *secondPart) {
	r.locked(func() { is = r.second })
	return is
}

// state returns what is known now.
func (r *recording) state() recordingState {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recorder != nil {
		r.update(r.recorder.State())
	}
	return r.recordingState
}

// stop uploads what was received, and ends the recorder. After a final stop, none starts again.
func (r *recording) stop(final bool) {
	r.running.Lock()
	defer r.running.Unlock()
	r.ended = r.ended || final
	running := r.current()
	if running == nil {
		return
	}
	if r.stopReports != nil {
		r.stopReports()
	}
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	_ = running.Drain(ctx) // The next recorder asks etcd for what is missing, or reports a gap.
	running.Close()
	r.locked(func() {
		r.update(running.State())
		r.recorder, r.second, r.stopReports = nil, nil, nil
		r.leasesSaved = 0
		r.State, r.survey = recorder.State{}, r.survey.withoutRecorder()
	})
}

// recordings has the recording of each backup, and ends them with the manager's term.
type recordings struct {
	mu     sync.Mutex
	all    map[recordingKey]*recording
	queues map[string]workqueue.TypedRateLimitingInterface[reconcile.Request]
	ended  bool
}

type recordingKey struct {
	kind   string
	backup types.NamespacedName
}

// get returns a backup's recording. It ends that of an earlier backup with the same name.
func (s *recordings) get(kind string, name types.NamespacedName, uid types.UID) *recording {
	key := recordingKey{kind, name}
	s.mu.Lock()
	r := s.all[key]
	s.mu.Unlock()
	if r != nil && r.uid == uid {
		return r
	}
	s.end(kind, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[recordingKey]*recording{}
	}
	s.all[key] = &recording{uid: uid, ended: s.ended, recordingState: recordingState{backup: name}}
	return s.all[key]
}

// secondPart returns what an EtcdBackup has prepared for its safety snapshot, or nil.
func (s *recordings) secondPart(name types.NamespacedName) *secondPart {
	s.mu.Lock()
	r := s.all[recordingKey{etcdKind, name}]
	s.mu.Unlock()
	if r == nil {
		return nil
	}
	return r.secondPart()
}

func (s *recordings) end(kind string, name types.NamespacedName) {
	s.mu.Lock()
	r := s.all[recordingKey{kind, name}]
	delete(s.all, recordingKey{kind, name})
	s.mu.Unlock()
	if r != nil {
		r.stop(true)
	}
}

// Start implements manager.Runnable. It returns once the term is over and every recording has ended.
func (s *recordings) Start(ctx context.Context) error {
	<-ctx.Done()
	var stopping sync.WaitGroup
	s.mu.Lock()
	s.ended = true
	for _, r := range s.all {
		stopping.Go(func() { r.stop(true) })
	}
	s.mu.Unlock()
	stopping.Wait()
	return nil
}

// source lets the recordings of a kind request a reconcile.
func (s *recordings) source(kind string) source.Source {
	return source.Func(func(_ context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.queues == nil {
			s.queues = map[string]workqueue.TypedRateLimitingInterface[reconcile.Request]{}
		}
		s.queues[kind] = queue
		return nil
	})
}

func (s *recordings) wake(kind string, name types.NamespacedName, after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if queue := s.queues[kind]; queue != nil {
		queue.AddAfter(reconcile.Request{NamespacedName: name}, after)
	}
}
