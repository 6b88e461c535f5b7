package guard

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Quotas in bytes.
const (
	// DefaultQuota is etcd's own.
	DefaultQuota = 2 << 30
	// minQuota is the least that spec may ask for.
	minQuota = 64 << 20
	// maxQuota is the most that etcd advises.
	maxQuota = 8 << 30
)

// FittingQuota returns the quota for a volume. The rest of the volume is for the log, and for the
// copies that defragmenting and restoring make.
func FittingQuota(volume int64) int64 { return min(max(volume/4, minQuota), maxQuota) }

// QuotaFor returns FittingQuota, but at least etcd's default. It is for a cluster that exists
// already, whose database may be that large.
func QuotaFor(volume int64) int64 { return max(FittingQuota(volume), DefaultQuota) }

// Crowded reports whether so little is left below a quota that the alarm would be back at once.
func Crowded(size, quota int64) bool { return size > quota/10*9 }

// Largest returns the member with the largest database file, or the zero Member if none has reported one.
func Largest(members []Member) (out Member) {
	for _, m := range members {
		if m.DatabaseSize > out.DatabaseSize {
			out = m
		}
	}
	return out
}

// IsSparse reports whether a member's database file is large, and nearly half of it is free.
func IsSparse(m Member, quota int64) bool {
	return m.DatabaseSize >= min(100<<20, quota/2) && m.DatabaseInUse <= m.DatabaseSize/100*55
}

// CompactionCycle returns a little more than the time between two compactions. Space that stays free
// for that long is not needed for the history. etcd compacts once per retention but at least hourly,
// and by revision every five minutes, as Kubernetes does.
func CompactionCycle(c v1alpha1.AutoCompaction) time.Duration {
	cycle := 5 * time.Minute
	if c.Mode == v1alpha1.CompactionPeriodic {
		cycle = time.Hour // etcd reads a plain number as hours.
		if retention, err := time.ParseDuration(c.Retention); err == nil {
			cycle = min(retention, time.Hour)
		}
	}
	return cycle + cycle/10
}

// InWindow reports whether a time lies in a daily window such as 22:00-04:30, in UTC. An empty window,
// and one that ends when it begins, is the whole day.
func InWindow(window string, now time.Time) bool {
	from, to, _ := strings.Cut(window, "-")
	clock := now.UTC().Format("15:04")
	if from < to {
		return from <= clock && clock < to
	}
	return from <= clock || clock < to
}

// NextToDefragment returns the member whose turn it is: followers before the leader, and always
// in the same order, so that a new manager comes back to a member that is still at work.
//
// A cluster that takes writes must have a member to spare, and nearly half of a file must be free.
// In one that is full, it is enough that a member gets below its quota.
func NextToDefragment(members []Member, quota int64, full bool) (Member, bool) {
	if all := CountOf(members); !full && (all.Margin() < 1 || all.Healthy < len(members)) {
		return Member{}, false
	}
	return FirstWithLeaderLast(members, func(m Member) bool {
		rescues := full && Crowded(m.DatabaseSize, quota) && !Crowded(m.DatabaseInUse, quota)
		return m.Healthy && (IsSparse(m, quota) || rescues)
	})
}

// FirstWithLeaderLast returns the matching follower with the lowest ID, or else the leader if it matches.
func FirstWithLeaderLast(members []Member, matches func(Member) bool) (Member, bool) {
	found := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return !matches(m) })
	if len(found) == 0 {
		return Member{}, false
	}
	slices.SortFunc(found, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return found[max(0, slices.IndexFunc(found, func(m Member) bool { return !m.Leader }))], true
}

// growthWindow is longer than the usual retention, so that each window has a compaction in it.
const growthWindow = 2 * time.Hour

// Growth follows how much of a database is in use. It compares the low points of two windows,
// since history grows until each compaction and is no growth.
type Growth struct {
	since       time.Time
	low, before int64
}

// Observe takes a sample. At the end of a window it reports whether the quota is reached within a
// day at the present rate, and after how long.
func (g *Growth) Observe(now time.Time, inUse, quota int64) (left time.Duration, soon bool) {
	if g.since.IsZero() {
		g.since, g.low = now, inUse
	}
	passed := now.Sub(g.since)
	g.low = min(g.low, inUse)
	if passed < growthWindow {
		return 0, false
	}
	grown, known := g.low-g.before, g.before > 0
	*g = Growth{since: now, low: inUse, before: g.low}
	// The next warning would come a window later.
	hours := float64(max(0, quota-inUse)) / float64(grown) * passed.Hours()
	if !known || grown <= 0 || hours > 24+growthWindow.Hours() {
		return 0, false
	}
	return time.Duration(hours * float64(time.Hour)), true
}
