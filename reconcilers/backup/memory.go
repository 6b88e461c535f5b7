package backup

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
)

// remembered is what the reconciles of one backup pass on to each other. A restarted manager has none of it.
type remembered struct {
	snapshots, merges      patience
	pruning, partDeletions stuck
	retries                requestedRetries
	storeCheck             storeCheck
	// unlisted are the snapshots for which the status has no room.
	unlisted []v1alpha1.Snapshot
	// isStoreUnread is set if the store could not be read since the spec changed.
	isStoreUnread bool
	transition    transition
	// tracker follows an external cluster, and history is the ID that the last reconcile has seen.
	tracker *tracker
	history string
}

// memory guards what is remembered of one backup, because a recording reads it beside the reconcile.
type memory struct {
	uid types.UID

	mu    sync.Mutex
	state remembered
}

func (m *memory) get() remembered {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

// update applies a change, and returns the result.
func (m *memory) update(change func(*remembered)) remembered {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.state)
	return m.state
}

// memories has the memory of each existing backup.
type memories struct {
	mu     sync.Mutex
	byName map[memoryKey]*memory
}

type memoryKey struct {
	kind string
	name types.NamespacedName
}

// of returns a backup's memory. For a deleted backup, it returns an empty one that is not kept.
func (m *memories) of(b v1alpha1.Backup) *memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	if kept := m.byName[memoryKey{kindOf(b), client.ObjectKeyFromObject(b)}]; kept != nil && kept.uid == b.GetUID() {
		return kept
	}
	return &memory{uid: b.GetUID()}
}

// tracker returns the tracker of an ExternalEtcdBackup, or nil.
func (m *memories) tracker(name types.NamespacedName) *tracker {
	m.mu.Lock()
	defer m.mu.Unlock()
	if kept := m.byName[memoryKey{externalKind, name}]; kept != nil {
		return kept.get().tracker
	}
	return nil
}

// ensure keeps a memory for a backup that has just been read, in place of that of an earlier backup of its name.
func (m *memories) ensure(b v1alpha1.Backup) {
	kept := m.of(b)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byName == nil {
		m.byName = map[memoryKey]*memory{}
	}
	m.byName[memoryKey{kindOf(b), client.ObjectKeyFromObject(b)}] = kept
}

func (m *memories) forget(kind string, name types.NamespacedName) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.byName, memoryKey{kind, name})
}

// firstPause is the wait after an attempt that failed; it doubles up to lastPause.
const (
	firstPause = time.Minute
	lastPause  = time.Hour
)

// patience is how many attempts in a row have failed, and when the last one did.
type patience struct {
	failures int
	last     time.Time
}

// after returns the patience after another attempt.
func (p patience) after(now time.Time, succeeded bool) patience {
	if succeeded {
		return patience{}
	}
	return patience{p.failures + 1, now}
}

// until is when the next attempt may be made.
func (p patience) until() time.Time {
	if p.failures == 0 {
		return time.Time{}
	}
	return p.last.Add(min(firstPause<<min(p.failures-1, 6), lastPause))
}

// requestBurst is how many requests in a row skip the pause after a failure. After those, one does every firstPause.
const requestBurst = 3

// requestedRetries limits the attempts that users request after a failure.
type requestedRetries struct {
	// tried is the request of the last failed attempt. It waits like a scheduled snapshot.
	tried string
	// refilledAt is when the whole burst is available again.
	refilledAt time.Time
}

// after returns the state after an attempt for a request has failed.
func (r requestedRetries) after(request string, now time.Time) requestedRetries {
	return requestedRetries{request, backup.Later(r.refilledAt, now).Add(firstPause)}
}

// until returns when a request may be tried, if other snapshots wait until retryAt.
func (r requestedRetries) until(request string, retryAt time.Time) time.Time {
	if allowedAt := r.refilledAt.Add(-(requestBurst - 1) * firstPause); request != r.tried && allowedAt.Before(retryAt) {
		return backup.Later(allowedAt, time.Time{})
	}
	return retryAt
}
