package keyrestore

import (
	"bytes"
	"fmt"
	"math"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
)

// verdict is what happens to one key of the source. Each is a field of v1alpha1.KeyCounts.
type verdict int

const (
	created verdict = iota
	overwritten
	identical
	kept
	changed
	leased
	tooLarge
)

// present is what the running cluster has of a key.
type present struct {
	// modRevision is 0 if the key is missing.
	modRevision         int64
	sameValue, hasLease bool
	// deleted is set if the key was deleted after the plan.
	deleted bool
	// sourceLeaseExists is about the lease that the key has in the source.
	sourceLeaseExists bool
}

// decide never gives a key a longer life than its lease would: a lock that does not expire stops its
// users forever. So a key gets its own lease back or stays away, and none is detached from its lease.
func decide(spec *v1alpha1.KeysRestore, planned int64, source snapshot.Record, now present) verdict {
	switch {
	case now.sameValue:
		return identical
	case source.Lease != 0 && (!spec.IncludeLeased || !now.sourceLeaseExists), bytes.HasPrefix(source.Key, []byte(etcdclient.LockKey+"/")):
		return leased
	case now.deleted, now.modRevision > planned:
		return changed
	case now.modRevision == 0:
		return created
	case !spec.Overwrite:
		return kept
	case now.hasLease:
		return leased
	}
	return overwritten
}

func (v verdict) writes() bool { return v == created || v == overwritten }

func count(c *v1alpha1.KeyCounts, v verdict, source snapshot.Record) {
	*[...]*int64{&c.Created, &c.Overwritten, &c.Identical, &c.Kept, &c.Changed, &c.Leased, &c.TooLarge}[v]++
	if v.writes() {
		c.Bytes += sizeOf(source)
	}
}

// handled is the number of keys that have a verdict. The source is sorted and never changes, so it is
// also the position at which an interrupted operation continues.
func handled(c v1alpha1.KeyCounts) int64 {
	return c.Created + c.Overwritten + c.Identical + c.Kept + c.Changed + c.Leased + c.TooLarge
}

func sizeOf(r snapshot.Record) int64 { return int64(len(r.Key) + len(r.Value)) }

// keyOverhead is more than etcd keeps beside a key and its value, in bytes.
const keyOverhead = 256

// costOf is more than a key adds to the database, whose pages are only partly filled.
func costOf(r snapshot.Record) int64 { return 2*sizeOf(r) + keyOverhead }

// roomOf returns how many bytes may be written. It leaves a tenth of the quota to the clients. Free pages
// count, but not while the file is close to the quota, because etcd raises NOSPACE by the size of the file.
func roomOf(members []guard.Member, quota int64) int64 {
	room := int64(math.MaxInt64)
	for _, m := range members {
		room = min(room, quota/100*90-m.DatabaseInUse, quota/100*97-m.DatabaseSize)
	}
	return max(0, room)
}

// summary returns a phrase such as "12 created, 3 identical".
func summary(c v1alpha1.KeyCounts) string {
	parts := []string{fmt.Sprintf("%d created", c.Created)}
	for _, part := range []struct {
		count int64
		text  string
	}{
		{c.Overwritten, "overwritten"}, {c.Identical, "identical"}, {c.Kept, "kept with another value"},
		{c.Changed, "changed after the plan"}, {c.Leased, "skipped for a lease"}, {c.TooLarge, "too large"},
	} {
		if part.count > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", part.count, part.text))
		}
	}
	return strings.Join(parts, ", ")
}
