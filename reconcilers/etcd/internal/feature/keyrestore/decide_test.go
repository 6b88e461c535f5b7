package keyrestore

import (
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestDecide(t *testing.T) {
	const planned = 50
	plain, withLease := snapshot.Record{Key: []byte("a")}, snapshot.Record{Key: []byte("a"), Lease: 7}
	lock := snapshot.Record{Key: []byte(etcdclient.LockKey + "/7"), Lease: 7}
	for name, test := range map[string]struct {
		source snapshot.Record
		now    present
		// byDefault is the verdict without options, and withAll that with overwrite and includeLeased.
		byDefault, withAll verdict
	}{
		"missing":                    {plain, present{}, created, created},
		"the same value":             {plain, present{modRevision: planned + 1, sameValue: true}, identical, identical},
		"written at the plan":        {plain, present{modRevision: planned}, kept, overwritten},
		"written after the plan":     {plain, present{modRevision: planned + 1}, changed, changed},
		"deleted after the plan":     {plain, present{deleted: true}, changed, changed},
		"a lease now":                {plain, present{modRevision: 3, hasLease: true}, kept, leased},
		"a lease that has ended":     {withLease, present{}, leased, leased},
		"a lease that exists":        {withLease, present{sourceLeaseExists: true}, leased, created},
		"a lease, but deleted again": {withLease, present{sourceLeaseExists: true, deleted: true}, leased, changed},
		"Quorate's own lock":         {lock, present{sourceLeaseExists: true}, leased, leased},
	} {
		byDefault := decide(&v1alpha1.KeysRestore{}, planned, test.source, test.now)
		withAll := decide(&v1alpha1.KeysRestore{Overwrite: true, IncludeLeased: true}, planned, test.source, test.now)
		if byDefault != test.byDefault || withAll != test.withAll {
			t.Errorf("%s: got %d and %d, want %d and %d", name, byDefault, withAll, test.byDefault, test.withAll)
		}
	}
}

func TestRoom(t *testing.T) {
	for name, test := range map[string]struct {
		members []guard.Member
		want    int64
	}{
		"the fullest member":    {[]guard.Member{{DatabaseSize: 100, DatabaseInUse: 100}, {DatabaseSize: 500, DatabaseInUse: 500}, {}}, 400},
		"free pages":            {[]guard.Member{{DatabaseSize: 920, DatabaseInUse: 100}}, 50},
		"a file near the quota": {[]guard.Member{{DatabaseSize: 980, DatabaseInUse: 100}}, 0},
	} {
		if got := roomOf(test.members, 1000); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
