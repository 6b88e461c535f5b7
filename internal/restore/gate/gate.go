// Package gate keeps apart what was wanted before a restore and what is wanted after
// it: a rewind of etcd brings back deletions and removals that were on their way when
// the snapshot was taken, and they would run a second time.
//
// While a restore is on its way the [Gate] is closed, and no destructive step of any
// reconciler is taken. What the restore brought back unfinished is held after that, by
// an annotation, until a person releases it.
//
// A term of the controllers begins with a closed gate, which opens once the stores of all
// backups have said that they have no marker of a restore. A rewind of the cluster that
// the controllers run in ends the term, since the API is away for longer than their lease
// lives. One that does not end it shows in the API server's revision ([Timeline]), and
// closes the gate again until the stores were asked anew.
package gate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/kube"
)

// Marks looks into the store of a backup.
type Marks interface {
	// Marked names the restore whose marker is beside the backups; empty if there is
	// none. An answer that is not sure is an error.
	Marked(ctx context.Context, backup *v1alpha1.TalosEtcdBackup) (found string, err error)
}

// Gate is closed while a restore is on its way, or may be. One is made for each term of
// the controllers. Safe for many at once.
type Gate struct {
	live  client.Reader
	marks Marks
	hosts Hosts
	clock clock.PassiveClock
	log   logr.Logger
	// line tells of a rewind within the term.
	line Timeline

	mu     sync.Mutex
	stores map[types.UID]*storeState
	closed map[types.NamespacedName]string
	hosted map[types.NamespacedName]hosted
}

// New is a gate at the beginning of a term. live reads from the API server itself.
func New(live client.Reader, marks Marks, hosts Hosts, c clock.PassiveClock, log logr.Logger) *Gate {
	return &Gate{
		live: live, marks: marks, hosts: hosts, clock: c, log: log,
		stores: map[types.UID]*storeState{}, closed: map[types.NamespacedName]string{}, hosted: map[types.NamespacedName]hosted{},
	}
}

// Wait says why a destructive step for a cluster has to wait, in whole sentences with
// the remedy; empty if it need not. An empty cluster stands for what belongs to none. A
// step waits for restores of its own cluster, and for those that rewind this API server
// ([Hosts]); of these, whoever is in another namespace reads a sentence without names or
// errors. Stores that were not asked yet, or did not answer, are asked now; those that do
// not answer at once are asked on while the gate stays closed. An error is that of the API
// server, and leaves the gate closed.
func (g *Gate) Wait(ctx context.Context, namespace, cluster string) (why string, err error) {
	act := types.NamespacedName{Namespace: namespace, Name: cluster}
	if why, err = g.running(ctx, act); why != "" || err != nil {
		return why, err
	}
	backups, err := g.backups(ctx, act)
	if err != nil {
		return "", err
	}
	g.queryAll(ctx, backups)
	if err := ctx.Err(); err != nil {
		return "", fmt.Errorf("check the backup stores for a restore marker: %w", err)
	}
	if why, err = g.running(ctx, act); why != "" || err != nil {
		return why, err // a restore has begun meanwhile
	}
	return g.answers(backups, namespace), nil
}

func clusterOf(b *v1alpha1.TalosEtcdBackup) types.NamespacedName {
	return types.NamespacedName{Namespace: b.Namespace, Name: b.Spec.ClusterRef.Name}
}

const (
	backupsPerPage = 100
	// maxBackups limits what one call of Wait keeps, which is at most 2 KiB of a backup.
	maxBackups = 1000
)

// EachBackupPage lists the TalosEtcdBackups of all namespaces until visit returns false. It leaves only
// what identifies a backup and its store, so they must not be written back.
func EachBackupPage(ctx context.Context, live client.Reader, visit func(*v1alpha1.TalosEtcdBackupList) bool) error {
	return kube.EachPage(ctx, live, backupsPerPage, func(page *v1alpha1.TalosEtcdBackupList) bool {
		for i, b := range page.Items {
			page.Items[i] = v1alpha1.TalosEtcdBackup{
				ObjectMeta: metav1.ObjectMeta{Namespace: b.Namespace, Name: b.Name, UID: b.UID, ResourceVersion: b.ResourceVersion, Generation: b.Generation},
				Spec:       b.Spec,
			}
		}
		return visit(page)
	})
}

// backups are those that concern an act, in order of their names.
func (g *Gate) backups(ctx context.Context, act types.NamespacedName) (backups []v1alpha1.TalosEtcdBackup, failed error) {
	g.mu.Lock()
	known := maps.Clone(g.stores)
	g.mu.Unlock()
	var remaining []v1alpha1.TalosEtcdBackup // of the known ones
	isFirst, seen := true, g.line.revision()
	err := EachBackupPage(ctx, g.live, func(page *v1alpha1.TalosEtcdBackupList) bool {
		// Later pages repeat the revision, which another list may have passed by then.
		if isFirst && g.line.rewoundSince(seen, page.ResourceVersion) {
			g.log.Info("the API server's etcd was restored; checking all backup stores again", "revision", page.ResourceVersion)
			g.forget()
		}
		isFirst = false
		for _, b := range page.Items {
			if known[b.UID] != nil {
				remaining = append(remaining, b)
			}
			switch concerns, err := g.concerns(ctx, clusterOf(&b), act); {
			case err != nil:
				failed = err
				return false
			case concerns && len(backups) == maxBackups:
				failed = fmt.Errorf("more than %d TalosEtcdBackups would have to be checked for a restore; delete those that are not needed", maxBackups)
				return false
			case concerns:
				backups = append(backups, b)
			}
		}
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("list the backups to check for restores: %w", err)
	}
	if failed != nil {
		return nil, failed
	}
	if len(remaining) < len(known) {
		g.prune(remaining)
	}
	slices.SortFunc(backups, func(a, b v1alpha1.TalosEtcdBackup) int {
		return strings.Compare(client.ObjectKeyFromObject(&a).String(), client.ObjectKeyFromObject(&b).String())
	})
	return backups, nil
}

// Close keeps the gate of a cluster closed for a restore that this process runs. what
// names it, without a full stop.
func (g *Gate) Close(namespace, cluster, what string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed[types.NamespacedName{Namespace: namespace, Name: cluster}] = what
}

// Open ends what Close began. The stores of the cluster's backups are asked once more
// before the gate opens.
func (g *Gate) Open(namespace, cluster string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.closed, types.NamespacedName{Namespace: namespace, Name: cluster})
	for id, a := range g.stores {
		if a.namespace == namespace && a.cluster == cluster {
			delete(g.stores, id)
		}
	}
}

// running are the restores that this process runs and that an act waits for.
func (g *Gate) running(ctx context.Context, act types.NamespacedName) (why string, err error) {
	g.mu.Lock()
	closed := maps.Clone(g.closed)
	g.mu.Unlock()
	var found []string
	strange := false
	for cluster, what := range closed {
		concerns, err := g.concerns(ctx, cluster, act)
		switch {
		case err != nil:
			return "", err
		case !concerns:
		case cluster.Namespace != act.Namespace:
			strange = true
		default:
			found = append(found, what)
		}
	}
	slices.Sort(found)
	return sentences(restoring(found...), saidIf(strange, restoringHere)), nil
}

// restoring says that restores are on their way; nothing if none is.
func restoring(what ...string) string {
	text := strings.Join(what, "; ")
	if text == "" {
		return ""
	}
	return "A restore is in progress, so irreversible actions are paused until it completes: " + text +
		". See quorate operation list. If the restore is stuck, finish it with quorate restore talos-offline."
}

// What somebody in another namespace reads of a restore that rewinds this API server.
const (
	restoringHere = "The cluster that hosts this API server is being restored, so irreversible actions are paused until the restore completes. " +
		"Ask the cluster's administrators about its progress."
	unsureHere = "Irreversible actions are paused until Quorate confirms that the cluster that hosts this API server is not being restored. Ask the cluster's administrators for details."
)

func saidIf(is bool, text string) string {
	if !is {
		return ""
	}
	return text
}

// sentences joins those that say something.
func sentences(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), " ")
}

// Hosting reports whether a restore of a cluster rewinds the API server that has the
// controllers' objects.
type Hosting int

const (
	// Unproven: the cluster shows nothing that would prove either.
	Unproven Hosting = iota
	// Here: it does.
	Here
	// Elsewhere: the API server is another cluster's.
	Elsewhere
)

// Hosts knows which clusters host this API server.
type Hosts interface {
	// Hosts fails only where the API server does.
	Hosts(ctx context.Context, cluster types.NamespacedName) (Hosting, error)
}

// hostedFor is how long an answer is used again: whoever changes a cluster's secrets
// changes it.
const hostedFor = time.Minute

type hosted struct {
	is    Hosting
	until time.Time
}

// concerns reports whether an act has to wait for a restore of a cluster: of its own one, and
// of one that rewinds this API server, with all objects in it. Where nothing proves that it
// does not, what belongs to no cluster waits in that cluster's own namespace alone, so that
// whoever may declare a cluster there holds up nobody else.
func (g *Gate) concerns(ctx context.Context, cluster, act types.NamespacedName) (bool, error) {
	if cluster == act {
		return true, nil
	}
	is, err := g.hosting(ctx, cluster)
	return is == Here || is == Unproven && act.Name == "" && cluster.Namespace == act.Namespace, err
}

func (g *Gate) hosting(ctx context.Context, cluster types.NamespacedName) (Hosting, error) {
	g.mu.Lock()
	known, ok := g.hosted[cluster]
	g.mu.Unlock()
	now := g.clock.Now()
	if ok && now.Before(known.until) {
		return known.is, nil
	}
	is, err := g.hosts.Hosts(ctx, cluster)
	if err != nil {
		return Unproven, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hosted[cluster] = hosted{is, now.Add(hostedFor)}
	return is, nil
}

// rewindLeap is how far an API server's revision jumps between two looks only where its
// etcd was rewound: the recovered etcd begins 1e9 beyond all that the old one reached. By
// writes it takes 14 h at 10,000 a second.
const rewindLeap = 500_000_000

// maxRevision is more than etcd reaches with three years of 10,000 writes a second, or with 999 restores. It is less
// than the Unix time in milliseconds, or in any smaller unit.
const maxRevision = 1_000_000_000_000

// HasLeapt reports whether a restore has raised an API server's revision between two resource versions. Kubernetes
// promises nothing about their distance, so it is false unless both can be etcd's revisions. On GKE, for example, a
// version can be the time in nanoseconds.
func HasLeapt(earlier, later string) bool {
	from, fromErr := strconv.ParseInt(earlier, 10, 64)
	to, toErr := strconv.ParseInt(later, 10, 64)
	return fromErr == nil && toErr == nil && to < maxRevision && to-from >= rewindLeap
}

// Timeline tells by the revision of an API server's etcd that it was rewound between two
// looks: by a restore of Quorate it is higher by a leap then, and by one of a bare snapshot
// lower. Safe for many at once.
type Timeline struct {
	mu sync.Mutex
	at uint64
}

// Rewound takes the resource version of a list that was read from the API server itself,
// and reports whether the list before it was of another timeline. One that is no number, as
// of an API server without etcd, tells nothing. The lists must not overlap in time.
func (t *Timeline) Rewound(resourceVersion string) bool {
	return t.rewoundSince(t.revision(), resourceVersion)
}

func (t *Timeline) revision() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.at
}

// rewoundSince is Rewound for lists that may overtake each other. seen is the revision from before the list was requested.
func (t *Timeline) rewoundSince(seen uint64, resourceVersion string) bool {
	is, err := strconv.ParseUint(resourceVersion, 10, 64)
	if err != nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	isRewound := is < seen || t.at > 0 && HasLeapt(strconv.FormatUint(t.at, 10), resourceVersion)
	if isRewound || is > t.at {
		t.at = is
	}
	return isRewound
}

// Below reports whether the resource version of a list shows that the API server's etcd has
// not reached a revision.
func Below(resourceVersion string, revision int64) bool {
	is, err := strconv.ParseInt(resourceVersion, 10, 64)
	return err == nil && is < revision
}
