package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
)

const (
	// upkeepPause follows a failure. A member may still be defragmenting after its deadline.
	upkeepPause = 3 * time.Minute
	// freedWithin is how long the members may take to free what a compaction has dropped.
	freedWithin = 15 * time.Second
	// sumEvery and sumTimeout are for finding out what fills a database.
	sumEvery, sumTimeout = 30 * time.Minute, 75 * time.Second
)

var noSpace = etcdserverpb.AlarmType_NOSPACE.String()

func (c *etcdCycle) compaction() v1alpha1.AutoCompaction {
	return *cmp.Or(c.names.settings().AutoCompaction, c.etcd.Status.AutoCompaction, &v1alpha1.AutoCompaction{})
}

// quota is the same for all members, so it rises only once every volume has grown. It never falls
// by itself, since the database may have used it.
func (c *etcdCycle) quota() int64 {
	settings := c.names.settings()
	switch {
	case settings.Quota != nil:
		return settings.Quota.Value()
	case settings.QuotaBackendBytes != nil:
		return *settings.QuotaBackendBytes
	}
	size := c.volumeSize()
	if smallest := c.smallestVolume(); smallest != nil && smallest.Cmp(size) < 0 {
		size = *smallest
	}
	switch was, formed := c.etcd.Status.Space.Quota, c.etcd.Status.ClusterID != ""; {
	case formed && was != nil:
		return max(guard.FittingQuota(size.Value()), was.Value())
	case formed, settings.BootstrapWithExistingCluster != nil, c.etcd.Spec.Storage.AdoptClusterID != "":
		return guard.QuotaFor(size.Value()) // The cluster has run with etcd's default so far.
	case settings.RestoreFrom != nil:
		// A snapshot is restored if it fits the volume twice, and must not raise the alarm then.
		return min(guard.QuotaFor(size.Value()), max(size.Value()/2, guard.FittingQuota(size.Value())))
	}
	return guard.FittingQuota(size.Value())
}

// full returns the members that have raised NOSPACE.
func (c *etcdCycle) full() (ids []uint64) {
	for id, alarms := range c.view.Alarms {
		if slices.Contains(alarms, noSpace) {
			ids = append(ids, id)
		}
	}
	return ids
}

// space takes one step towards smaller database files. A full cluster is compacted, defragmented
// and disarmed, in that order: disarmed first, the alarm would be back with the next write.
func (c *etcdCycle) space(ctx context.Context) error {
	u := c.upkeep()
	// A pod of an older template may have another quota.
	if c.view == nil || c.acted || !c.steady() || c.Clock.Since(u.failed) < upkeepPause {
		return nil
	}
	full := len(c.full()) > 0
	_, worth := guard.NextToDefragment(c.view.Members, c.quota(), full)
	if u.failure = ""; !full {
		u.summed, u.contents = time.Time{}, ""
		if !worth || c.etcd.Status.ScaleOperation != nil || c.changesHeld || c.doing != "" {
			return nil
		}
	}
	if waits, err := c.untouched(ctx); err != nil || waits {
		return err
	}
	if err := c.makeRoom(ctx, full); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		u.failed, u.failure = c.Clock.Now(), fmt.Sprintf("Making room has failed, and is tried again every %s: %s.", upkeepPause, oneLine(err))
		c.Warn(v1alpha1.EventUpkeepFailed, u.failure)
	}
	return nil
}

func (c *etcdCycle) makeRoom(ctx context.Context, full bool) error {
	u, crowded := c.upkeep(), full && guard.Crowded(c.largest().DatabaseSize, c.quota())
	// Deletes go on in a full database, so compacting pauses to let the other steps have their turn.
	if crowded && c.compaction().Mode != v1alpha1.CompactionNever && c.Clock.Since(u.compacted) >= 2*freedWithin {
		if dropped, err := c.compact(ctx); dropped || err != nil {
			return err
		}
	}
	switch next, worth := guard.NextToDefragment(c.view.Members, c.quota(), full); {
	case worth:
		return c.defragment(ctx, next)
	case !crowded:
		return c.disarm(ctx)
	case c.Clock.Since(u.compacted) >= freedWithin && c.Clock.Since(u.summed) >= sumEvery:
		u.summed, u.contents = c.Clock.Now(), c.contents(ctx)
	}
	return nil
}

// steady reports whether the cluster is this Etcd's alone, and all its pods have the present template.
func (c *etcdCycle) steady() bool {
	return c.replicas() > 0 && len(c.strangers()) == 0 && c.lingering() == "" && c.set != nil && c.set.DeletionTimestamp.IsZero() &&
		c.set.Status.ObservedGeneration == c.set.Generation && len(c.outdated(c.podStates())) == 0
}

func (c *etcdCycle) largest() (out guard.Member) {
	for _, m := range c.view.Members {
		if m.DatabaseSize > out.DatabaseSize {
			out = m
		}
	}
	return out
}

func (c *etcdCycle) defragment(ctx context.Context, m guard.Member) error {
	// A leader that defragments stalls the writes of all members.
	if m.Leader && c.yield(ctx, m) {
		return nil
	}
	c.AgainWithin(busy)
	began := c.Clock.Now()
	if err := c.maintain(ctx, m, func(m maintainer) error { return m.Defragment(ctx) }); err != nil {
		return fmt.Errorf("%s: %w", m.Label(), err)
	}
	c.Inform(v1alpha1.EventDefragmented, fmt.Sprintf("Member %s was defragmented in %s; %s of %s were in use.", m.Label(), c.Clock.Since(began).Round(time.Millisecond), bytesOf(m.DatabaseInUse), bytesOf(m.DatabaseSize)))
	return nil
}

func bytesOf(n int64) string { return humanize.IBytes(uint64(n)) }

// compact drops the history of a full database, and reports whether there was any.
func (c *etcdCycle) compact(ctx context.Context) (dropped bool, err error) {
	err = c.maintain(ctx, c.leader(), func(m maintainer) error {
		revision, err := m.Compact(ctx)
		if dropped = revision > 0; dropped {
			c.upkeep().compacted = c.Clock.Now()
			c.Warn(v1alpha1.EventCompacted, fmt.Sprintf("The database is full, so the history before revision %d was dropped.", revision))
		}
		return err
	})
	return dropped, err
}

func (c *etcdCycle) disarm(ctx context.Context) error {
	for _, id := range c.full() {
		if err := c.maintain(ctx, c.leader(), func(m maintainer) error { return m.Disarm(ctx, id) }); err != nil {
			return err
		}
	}
	c.AgainWithin(soonest)
	c.Inform(v1alpha1.EventAlarmDisarmed, fmt.Sprintf("etcd takes writes again: its database has %s of %s.", bytesOf(c.largest().DatabaseSize), bytesOf(c.quota())))
	return nil
}

// contents says in a sentence which keys take the most.
func (c *etcdCycle) contents(ctx context.Context) string {
	largest, err := c.sumKeys(ctx)
	if err != nil {
		return "What fills it is not known: " + oneLine(err) + "."
	}
	var parts []string
	for _, u := range largest {
		parts = append(parts, fmt.Sprintf("%s in %d keys under %q", bytesOf(u.Bytes), u.Keys, u.Prefix))
	}
	return fmt.Sprintf("Its quota is %s, and it holds %s.", bytesOf(c.quota()), or(strings.Join(parts, ", "), "no keys"))
}

// sumKeys reads a snapshot of its own: a backup may be missing, or older than what has filled the database.
func (c *etcdCycle) sumKeys(ctx context.Context) (_ []snapshot.Usage, err error) {
	if c.Worker == nil {
		return nil, errors.ErrUnsupported
	}
	ctx, cancel := context.WithTimeout(ctx, sumTimeout)
	defer cancel()
	o, err := c.clientOptions(ctx)
	if err != nil {
		return nil, err
	}
	o.Endpoints = c.view.ClientURLs[c.largest().ID]
	stream, err := etcdclient.Snapshot(ctx, o)
	if err != nil {
		return nil, err
	}
	defer stream.Close()
	path, erase, err := snapshot.Spill("", c.largest().DatabaseSize, func(w io.Writer) error {
		_, err := io.Copy(w, stream)
		return err
	})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, erase()) }()
	return c.Worker.Largest(ctx, path)
}

const raiseQuota = "raise spec.etcd.quota (or quotaBackendBytes) together with spec.storage.size; the rest follows by itself."

// fullRemedy says what the controller does about NOSPACE, or what is left for a person.
func (c *etcdCycle) fullRemedy() string {
	switch u := c.upkeep(); {
	case len(c.strangers()) > 0:
		return "It is shared with others, so compact and defragment it yourself, then disarm the alarm."
	case u.failure != "":
		return u.failure
	case u.contents == "":
		return "The controller makes room where that helps, once all pods have the present template."
	case c.compaction().Mode == v1alpha1.CompactionNever:
		return u.contents + " Its history is kept, as spec.etcd.autoCompaction asks. Compact it, or " + raiseQuota
	default:
		return u.contents + " Delete keys, or " + raiseQuota
	}
}

// measure records sizes and quota, and warns a day before the one reaches the other.
func (c *etcdCycle) measure() {
	s := &c.etcd.Status.Space
	s.Quota, s.Volume = resource.NewQuantity(c.quota(), resource.BinarySI), c.smallestVolume()
	if c.view == nil || c.largest().DatabaseSize == 0 {
		return
	}
	m := c.largest()
	s.Size, s.InUse = roughly(m.DatabaseSize, s.Size), roughly(m.DatabaseInUse, s.InUse)
	if guard.Crowded(m.DatabaseSize, c.quota()) {
		c.AgainWithin(blocked) // The alarm has no watch.
	}
	c.Metrics.measured(c.etcd, m, c.quota(), len(c.view.Alarms))
	if left, soon := c.upkeep().growth.Observe(c.Clock.Now(), m.DatabaseInUse, c.quota()); soon {
		c.Warn(v1alpha1.EventQuotaAhead, fmt.Sprintf("At the present rate the database reaches its quota of %s in %.0f hours. Delete keys, keep less history, or raise the quota and spec.storage.size.", bytesOf(c.quota()), left.Hours()))
	}
}

// roughly keeps a size that has hardly changed, or the status would be written at each look.
func roughly(size int64, was *resource.Quantity) *resource.Quantity {
	size = (size + 1<<20 - 1) >> 20 << 20
	if was != nil && max(size-was.Value(), was.Value()-size) <= was.Value()/20 {
		return was
	}
	return resource.NewQuantity(size, resource.BinarySI)
}
