//go:build crash

package talosrestore

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// With a gigabyte, many changes follow the first part of the safety snapshot, and each node takes a while
// to receive the database. Neither may cost a write or another wipe.
func TestRestoreOfALargeDatabase(t *testing.T) {
	const prefix, keys, keysPerWrite = "/large/", 32 << 10, 32
	t.Cleanup(shared.SlowDownReboots())
	etcd, err := shared.Talos.Node("cp-1").Etcd(t.Context())
	must(t, err)
	defer func() { must(t, etcd.Close()) }()
	value, ctx := make([]byte, 30<<10), within(t)
	for first := 0; first < keys; first += keysPerWrite {
		var puts []clientv3.Op
		for i := range keysPerWrite {
			_, _ = rand.Read(value) // It never fails.
			puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, first+i), string(value)))
		}
		_, err := etcd.Txn(ctx).Then(puts...).Commit()
		must(t, err)
	}

	var stopWriting func() writes
	var acknowledged int64
	done := restoreLive(t, "large", play{
		before: func() { stopWriting = keepWriting(t) },
		away:   func() { acknowledged = stopWriting().revision },
	})
	message := done.Status.EtcdRestore.Message
	if saved := safetySnapshotOf(t, done).Revision; acknowledged == 0 || saved < acknowledged {
		t.Errorf("the safety snapshot ends at revision %d, and etcd acknowledged revision %d", saved, acknowledged)
	}
	if extraWipes(done) > 0 {
		t.Errorf("the restore ended with: %s", message)
		// The reason for a wipe is older than the end of the log, which TestMain prints.
		for line := range strings.Lines(shared.ManagerLog()) {
			if strings.Contains(line, "wiping cp-") {
				t.Log(line)
			}
		}
	}
	restored, err := etcd.Delete(within(t), prefix, clientv3.WithPrefix())
	must(t, err)
	if restored.Deleted != keys {
		t.Errorf("%d keys were restored, want %d", restored.Deleted, keys)
	}
}
