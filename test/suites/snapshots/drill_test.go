//go:build linux

package snapshots

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// The drill brings back a write that no snapshot has, without the cluster, and changes nothing in the store.
func TestRestoreDrill(t *testing.T) {
	r := newPageReader(t, "docs/backup/drill.md")
	_, m := original(t, r.release)
	backup := r.startBackup("mkdir backups; quorate backup keygen identity.txt\n" +
		"exec quorate backup run --name orders --interval 5s --store backups --identity identity.txt --endpoints " + m.ClientURL)
	_, err := client(t, m).Put(within(t, time.Minute), "/orders/1", "after the snapshot")
	must(t, err)
	r.run(awaitUpload(2))
	must(t, backup.Stop(syscall.SIGINT))
	must(t, m.Stop())
	const listFiles = "find . -type f -exec sha256sum {} + | sort"
	before := r.run(listFiles)

	saved := r.run(r.example("1-save-the-newest-state",
		"s3://backups/prod-eu-1/default/orders --s3-endpoint https://s3.example.com", "backups"))
	if !strings.Contains("\n"+saved, "\nSaving ") {
		t.Error("the output lacks the line that the page tells the reader to check")
	}
	network, err := etcdcluster.FreeNetwork()
	must(t, err)
	host := string(network) + ".1"
	etcd, _ := r.start(r.example("2-start-a-temporary-etcd", "\netcd ", "\nexec etcd ", "127.0.0.1", host))
	if got := r.run(r.example("3-read-recent-data", "127.0.0.1", host)); !strings.Contains(got, "/orders/1\nafter the snapshot\n") {
		t.Error("the restored etcd lacks the last write")
	}
	must(t, etcd.Stop(syscall.SIGINT))
	r.run(r.example("4-clean-up"))
	if r.run(listFiles) != before {
		t.Error("the drill has changed the store, or has left files behind")
	}
}
