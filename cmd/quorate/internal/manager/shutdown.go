package manager

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

const (
	// maxShutdownDelay is ten minutes more than etcd may take to recover. The API server is down
	// for that time, so a new process could not take the lease either.
	maxShutdownDelay = 70 * time.Minute
	// restorePollInterval is how often the delayer checks whether the restore has finished.
	restorePollInterval = time.Second
)

// shutdownDelayer keeps a process running that loses the leader lease during a restore, which takes
// the API server down. The process keeps serving the webhook and the probes, and exits when the
// restore has finished or after maxShutdownDelay. Its successor continues from the restore's folder.
// A process that regains the lease does not exit.
type shutdownDelayer struct {
	// busy reports whether a restore is running in this process, and leave makes the process exit.
	busy  func() bool
	leave func()
	log   logr.Logger

	mu sync.Mutex
	// end stops the waiting; nil unless it waits.
	end context.CancelFunc
}

func newShutdownDelayer(o Options, r *restores) *shutdownDelayer {
	return &shutdownDelayer{busy: r.jobs.Running, leave: func() {}, log: o.Log.WithName("controllers")}
}

// term is run while this process holds the lease; process ends with the process.
func (s *shutdownDelayer) term(process context.Context) manager.RunnableFunc {
	return func(ctx context.Context) error {
		s.won()
		<-ctx.Done()
		s.lost(process)
		return nil
	}
}

func (s *shutdownDelayer) won() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end != nil {
		s.log.Info("reacquired the leader lease; shutdown canceled")
		s.end()
		s.end = nil
	}
}

func (s *shutdownDelayer) lost(process context.Context) {
	if process.Err() != nil || !s.busy() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.end != nil {
		return
	}
	s.log.Info("lost the leader lease during a restore; serving the webhook and probes until the restore ends, then exiting", "limit", maxShutdownDelay.String())
	var ctx context.Context
	ctx, s.end = context.WithTimeout(process, maxShutdownDelay)
	go s.wait(ctx)
}

func (s *shutdownDelayer) wait(ctx context.Context) {
	tick := time.NewTicker(restorePollInterval)
	defer tick.Stop()
	for s.busy() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				s.log.Info("exiting: the leader lease was lost and the restore did not finish within the time limit; the next process resumes it from the restore directory", "limit", maxShutdownDelay.String())
				s.leave()
			}
			return
		}
	}
	if ctx.Err() == nil {
		s.log.Info("exiting: the leader lease was lost and the restore has ended; the next process rejoins leader election")
		s.leave()
	}
}
