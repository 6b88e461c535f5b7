package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

func putKey(kv mvcc.KV, key, value string) { kv.Put([]byte(key), []byte(value), lease.NoLease) }

// beforeAccident ends at revision 5.
func beforeAccident(kv mvcc.KV) {
	putKey(kv, "/config", "a")
	txn := kv.Write(traceutil.TODO())
	for i := range 10_000 {
		txn.Put(fmt.Appendf(nil, "/orders/%04d", i), fmt.Appendf(nil, "order %d", i), lease.NoLease)
	}
	txn.End()
	putKey(kv, "/registry/pods/shop/web", "pod")
	putKey(kv, "/config", "b\x1b[2J\xff\n")
}

// afterAccident deletes the orders at revision 6, and ends at revision 8.
func afterAccident(kv mvcc.KV) {
	beforeAccident(kv)
	kv.DeleteRange([]byte("/orders/"), []byte("/orders0"))
	putKey(kv, "/new\u202e\u009b", "")
	kv.DeleteRange([]byte("/registry/pods/shop/web"), nil)
}

func compactedAt(t *testing.T, revision int64) func(mvcc.KV) {
	return func(kv mvcc.KV) {
		afterAccident(kv)
		done, err := kv.Compact(traceutil.TODO(), revision)
		check(t, err)
		<-done
	}
}

// newReadWorld has its files in the working directory, and checks that no temporary file is left.
func newReadWorld(t *testing.T, files map[string]func(mvcc.KV)) *backupWorld {
	w, dir, scratch := newBackupWorld(t), t.TempDir(), t.TempDir()
	for name, write := range files {
		check(t, os.WriteFile(filepath.Join(dir, name), sample.After(t, write), 0o600))
	}
	t.Chdir(dir)
	t.Setenv("TMPDIR", scratch)
	t.Cleanup(func() {
		if left, _ := os.ReadDir(scratch); len(left) > 0 {
			t.Errorf("temporary files are left: %v", left)
		}
	})
	return w
}

// storesFile puts a file into the store, with signed metadata.
func (w *backupWorld) storesFile(name, path string, revision int64) {
	w.t.Helper()
	plain, err := os.ReadFile(path)
	check(w.t, err)
	var sealed bytes.Buffer
	s, err := snapshot.Seal(&sealed, bytes.NewReader(plain), w.key)
	check(w.t, err)
	_, err = w.store.Put(w.t.Context(), name, &sealed)
	check(w.t, err)
	taken, _ := snapshot.ParseName(name)
	data, err := snapshot.Meta{Name: name, Time: taken, Namespace: "factory", Cluster: "mill", TalosClusterID: w.owner().TalosClusterID, EtcdClusterID: "c1", Size: s.Size, PlainSize: s.PlainSize, Sum: s.Sum, PlainSum: s.PlainSum, Revision: revision}.Sign(w.key)
	check(w.t, err)
	_, err = w.store.Put(w.t.Context(), snapshot.MetaName(name), bytes.NewReader(data))
	check(w.t, err)
}

func (w *backupWorld) owner() changes.Owner {
	cluster := &v1alpha1.TalosCluster{}
	check(w.t, w.api.Get(w.t.Context(), client.ObjectKey{Namespace: "factory", Name: "mill"}, cluster))
	keys, err := keyring.OfCluster(w.t.Context(), w.api, cluster)
	check(w.t, err)
	return changes.Owner{Namespace: "factory", Cluster: "mill", TalosClusterID: keys.ClusterID}
}

func decode(t *testing.T, output string, data []byte, into any) {
	t.Helper()
	if output == "yaml" {
		check(t, yaml.UnmarshalStrict(data, into))
	} else {
		check(t, json.Unmarshal(data, into))
	}
}
