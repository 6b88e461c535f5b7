package backup

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/testing/sample"
)

// storesCompressed adds a newer snapshot to a store world. Unlike a sample's metadata, the result has a digest.
func (w *backupWorld) storesCompressed(plain []byte) snapshot.Meta {
	check(w.t, os.WriteFile("taken.db", plain, 0o600))
	at, _ := snapshot.ParseName(threeOClock)
	m, err := stored.Taking{Store: w.store, Key: w.key, Inspector: &snapshot.Worker{}, Now: time.Now}.StoreFile(w.t.Context(), snapshot.Meta{
		Name: threeOClock, Time: at, Namespace: "factory", Cluster: "external:main", EtcdUID: twoOClock, EtcdClusterID: "c1", Compressed: true,
	}, "taken.db")
	check(w.t, err)
	return m
}

const saveCompressed = "save --overwrite --output-file etcd.db --snapshot " + threeOClock + fromStore

func TestReadAMixedStore(t *testing.T) {
	w, plain := newStoreWorld(t), sample.Of(t, strings.Split("abcdefghijklmno", "")...)
	w.storesCompressed(plain)
	w.says(0, "verify --all"+fromStore, twoOClock+"  yes", threeOClock+"  yes")
	w.says(0, "keys"+fromStore, "15 keys at revision 16")
	w.says(0, saveCompressed, "Wrote etcd.db")
	w.says(0, "keys --file etcd.db", "15 keys at revision 1000000016.")
	w.says(0, saveCompressed+" --raw", "Wrote etcd.db")
	if saved, err := os.ReadFile("etcd.db"); err != nil || !bytes.Equal(saved, plain) {
		t.Errorf("--raw does not give the snapshot that was taken: %v", err)
	}
}

func TestSaveOfAnEtcdThatNeverHadAKey(t *testing.T) {
	w := newStoreWorld(t)
	w.storesCompressed(sample.Of(t))
	w.says(0, saveCompressed, "Wrote etcd.db at revision 1000000014.")
	w.says(0, "keys --file etcd.db", "at revision 1000000014.")
}

func TestSaveComparesItsResultWithTheSignedDigest(t *testing.T) {
	w := newStoreWorld(t)
	m := w.storesCompressed(sample.Plain(t))
	m.Digest += "0"
	signed, err := m.Sign(w.key)
	check(t, err)
	check(t, os.WriteFile("bucket/"+snapshot.MetaName(m.Name), signed, 0o600))
	w.says(1, saveCompressed, "has other keys or values than the snapshot")
	if _, err := os.Stat("etcd.db"); err == nil {
		t.Error("the file was written")
	}
}

func TestZstdProgramAndQuorateReadEachOther(t *testing.T) {
	if _, err := exec.LookPath("zstd"); err != nil {
		t.Skip("NOT TESTED: zstd is not installed")
	}
	w, plain := newStoreWorld(t), sample.Plain(t)
	object, err := os.ReadFile("bucket/" + w.storesCompressed(plain).Name)
	check(t, err)
	secret, err := os.ReadFile("identity")
	check(t, err)
	identity, err := age.ParseX25519Identity(string(secret))
	check(t, err)
	decompress := exec.CommandContext(t.Context(), "zstd", "-d")
	decompress.Stdin, err = age.Decrypt(bytes.NewReader(object), identity)
	check(t, err)
	if got, err := decompress.Output(); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("zstd -d does not give the snapshot that was taken: %v", err)
	}

	check(t, exec.CommandContext(t.Context(), "zstd", "taken.db").Run())
	w.says(0, "keys --file taken.db.zst", "10 keys at revision 11")
}
