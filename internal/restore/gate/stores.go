package gate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/types"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/store"
)

const (
	// askTimeout bounds one question to a store.
	askTimeout = 10 * time.Second
	// patience is how long somebody waits for stores that are asked. What one of them says
	// later is there at the next try.
	patience = 2 * time.Second
	// atOnce is how many stores are asked at once for one act.
	atOnce = 8
	// firstPause and lastPause bound the time between two questions to a store that
	// does not answer; each is twice the one before.
	firstPause = time.Second
	lastPause  = time.Minute
	// markedPause is the time between two questions to a store that has a marker.
	markedPause = 10 * time.Second
)

// storeState is what is known of one store. A store without a marker is not asked again in the
// term: the restores that begin in it are this process's own, or rewind the API server,
// which its revision tells.
type storeState struct {
	namespace, cluster string
	generation         int64 // of the backup: a changed one may name another store

	asking   bool
	answered bool
	found    string // what the last answer named
	err      error
	next     time.Time
	pause    time.Duration
}

func (a *storeState) clean() bool { return a.answered && a.found == "" }

// question is one to be put now.
type question struct {
	*storeState
	backup *v1alpha1.TalosEtcdBackup
}

// due are the questions to put now; each is put by one at a time. Stores that have not
// answered yet, and did not fail, come first.
func (g *Gate) due(backups []v1alpha1.TalosEtcdBackup) (out []question) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range backups {
		b := &backups[i]
		a := g.stores[b.UID]
		if a == nil || a.generation != b.Generation {
			a = &storeState{namespace: b.Namespace, cluster: b.Spec.ClusterRef.Name, generation: b.Generation}
			g.stores[b.UID] = a
		}
		if !a.asking && !a.clean() && !g.clock.Now().Before(a.next) {
			a.asking, out = true, append(out, question{a, b})
		}
	}
	slices.SortStableFunc(out, func(a, b question) int { return a.next.Compare(b.next) })
	return out
}

// queryAll puts the questions that are due, and waits for the answers as long as somebody
// has patience.
func (g *Gate) queryAll(ctx context.Context, backups []v1alpha1.TalosEtcdBackup) {
	due := g.due(backups)
	if len(due) == 0 {
		return
	}
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		var all errgroup.Group
		all.SetLimit(atOnce)
		for _, q := range due {
			all.Go(func() error {
				g.query(context.WithoutCancel(ctx), q)
				return nil
			})
		}
		_ = all.Wait() // what went wrong is kept with each store
	}()
	enough := time.NewTimer(patience)
	defer enough.Stop()
	select {
	case <-answered:
	case <-enough.C:
	case <-ctx.Done():
	}
}

func (g *Gate) query(ctx context.Context, q question) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	found, err := g.marks.Marked(ctx, q.backup)
	g.mu.Lock()
	defer g.mu.Unlock()
	q.asking = false
	q.record(found, err, g.clock.Now())
	g.log.Info("checked a backup store for a restore marker", "backup", q.backup.Namespace+"/"+q.backup.Name, "found", found, "error", fmt.Sprint(err))
}

// record keeps an answer, and when to ask again.
func (a *storeState) record(found string, err error, now time.Time) {
	a.err = err
	if err != nil {
		a.pause = min(max(2*a.pause, firstPause), lastPause)
		a.next = now.Add(a.pause)
		return
	}
	a.answered, a.found, a.pause, a.next = true, found, 0, now.Add(markedPause)
}

// forget drops what the stores have said: it was of another timeline.
func (g *Gate) forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stores, g.hosted = map[types.UID]*storeState{}, map[types.NamespacedName]hosted{}
}

// prune drops what is known of stores whose backup is gone.
func (g *Gate) prune(backups []v1alpha1.TalosEtcdBackup) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.stores
	g.stores = map[types.UID]*storeState{}
	for i := range backups {
		if a := before[backups[i].UID]; a != nil {
			g.stores[backups[i].UID] = a
		}
	}
}

// answers are what keeps the gate closed, for somebody in a namespace; nothing if all stores
// are without a marker.
func (g *Gate) answers(backups []v1alpha1.TalosEtcdBackup, namespace string) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var found, silent []string
	foundHere, silentHere := false, false
	for i := range backups {
		b := &backups[i]
		marked, why := g.answer(b)
		switch {
		case b.Namespace != namespace:
			foundHere, silentHere = foundHere || marked != "", silentHere || why != ""
		case marked != "":
			found = append(found, marked)
		case why != "":
			silent = append(silent, why)
		}
	}
	unsure := ""
	if len(silent) > 0 {
		unsure = "Irreversible actions are paused until Quorate confirms that no restore is in progress. " + strings.Join(silent, " ")
	}
	return sentences(unsure, restoring(found...), saidIf(foundHere, restoringHere), saidIf(silentHere && !foundHere, unsureHere))
}

// answer is the restore that a store has the marker of, or why that is not known; neither
// if it has none.
func (g *Gate) answer(b *v1alpha1.TalosEtcdBackup) (found, silent string) {
	switch a := g.stores[b.UID]; {
	case a == nil:
		return "", storeText(b) + " has not been checked yet."
	case a.err != nil:
		return "", a.silence(b)
	case a.found != "":
		return a.found, ""
	case !a.answered:
		return "", storeText(b) + " is being checked."
	}
	return "", ""
}

// silence says that a store does not tell, and the remedy.
func (a *storeState) silence(b *v1alpha1.TalosEtcdBackup) string {
	text := fmt.Sprintf("%s cannot be checked: %s. Quorate keeps retrying. Fix access to the store, or delete the TalosEtcdBackup if the store no longer exists.",
		storeText(b), conditions.OneLine(a.err))
	if a.found != "" {
		text += " At the last successful check, it contained a restore marker: " + a.found + "."
	}
	return text
}

// storeText names a store and its backup, e.g. "The store of TalosEtcdBackup prod/nightly
// (bucket backups at https://s3.example.com, prefix prod)".
func storeText(b *v1alpha1.TalosEtcdBackup) string {
	s := b.Spec.ObjectStore
	where := store.Describe(s)
	if s.Prefix != "" {
		where += ", prefix " + s.Prefix
	}
	return fmt.Sprintf("The store of TalosEtcdBackup %s/%s (%s)", b.Namespace, b.Name, where)
}
