package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/testing/sample"
)

const (
	twoMembers = " --initial-cluster a=http://127.0.0.1:1,a=http://127.0.0.1:2,b=http://127.0.0.2:1"
	// Later flags replace those of this command.
	saveMemberA = "save --file a.db --output-data-dir data --name a" + twoMembers
)

func newDataDirWorld(t *testing.T) *backupWorld {
	w := newReadWorld(t, nil)
	damaged := sample.Of(t, "/a")
	check(t, errors.Join(os.WriteFile("a.db", damaged, 0o400), os.WriteFile("b.db", sample.Of(t, "/b"), 0o400)))
	damaged[len(damaged)-1] ^= 1
	check(t, os.WriteFile("damaged.db", damaged, 0o400))
	return w
}

func TestClusterIDFollowsTheFileAndTheMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("writes six data directories")
	}
	w := newDataDirWorld(t)
	w.says(0, saveMemberA, "Wrote data for member a, with 1 key at revision 1000000002.")
	first := rejoin.ReadDisk("data").ClusterID
	for flags, wantsSame := range map[string]bool{
		"--name b --initial-cluster b=http://127.0.0.2:1,a=http://127.0.0.1:2,a=http://127.0.0.1:1": true,

		"--file damaged.db --skip-hash-check":    true, // Only its checksum differs.
		"--bump-revision 5000000000":             false,
		"--file b.db":                            false,
		"--initial-cluster a=http://127.0.0.1:1": false,
	} {
		check(t, os.RemoveAll("data"))
		w.says(0, saveMemberA+" "+flags, "The cluster ID is ")
		if got := rejoin.ReadDisk("data").ClusterID; (got == first) != wantsSame {
			t.Errorf("%s: got cluster %s after %s", flags, got, first)
		}
	}
}

func TestDataDirWithAChosenBump(t *testing.T) {
	newDataDirWorld(t).says(0, saveMemberA+" --bump-revision 5000000000", "at revision 5000000002.")
}

func TestDataDirRefusesRecordsOnWhichEtcdPanics(t *testing.T) {
	w := newDataDirWorld(t)
	plain := sample.Of(t, "/a")
	for _, c := range []struct{ bucket, key, value, want string }{
		{"authUsers", "alice", "\x0a\x7falice", `decode "alice" in authUsers`},
		{"authRoles", "reader", "\x0a\x7freader", `decode "reader" in authRoles`},
		{"cluster", "clusterVersion", "3.6/0", `the cluster version "3.6/0" is invalid`},
	} {
		check(t, errors.Join(os.RemoveAll("data"), os.WriteFile("member.db", plain[:len(plain)-sha256.Size], 0o600)))
		db, err := bolt.Open("member.db", 0o600, nil)
		check(t, err)
		err = db.Update(func(tx *bolt.Tx) error {
			bucket, err := tx.CreateBucketIfNotExists([]byte(c.bucket))
			check(t, err)
			return errors.Join(bucket.Put([]byte("admin"), []byte("\x0a\x05admin")), bucket.Put([]byte(c.key), []byte(c.value)))
		})
		check(t, errors.Join(err, db.Close()))
		w.says(1, saveMemberA+" --file member.db", c.want)
	}
}

func TestDataDirOnAMountPointAfterAKill(t *testing.T) {
	w := newDataDirWorld(t)
	check(t, errors.Join(os.MkdirAll("data/lost+found", 0o700), os.MkdirAll("data/"+workspacePrefix+"1.d/built/member", 0o700)))
	w.says(0, saveMemberA, "Wrote data")
	member := filepath.Join("data", "member")
	if left, _ := filepath.Glob("data/*"); !slices.Equal(left, []string{filepath.Join("data", "lost+found"), member}) {
		t.Errorf("the directory has %v", left)
	}

	w.says(1, saveMemberA+" --file b.db", member+" already exists, and is never overwritten")
	check(t, os.MkdirAll("late/member/snap", 0o700))
	if err := publishMember("late", "data"); err == nil {
		t.Error("data that appeared during the command was replaced")
	}
	w.says(0, "keys --file data/member/snap/db", "/a ")
}

func TestRefusedDataDirLeavesNothing(t *testing.T) {
	w := newDataDirWorld(t)
	for flags, want := range map[string]string{
		"hourly":                             "a data directory is written from --file",
		"--name=":                            "--name is required",
		"--name c":                           "--name c is not in --initial-cluster, which has a, b",
		"--bump-revision 0":                  "--bump-revision must be at least 1",
		"--overwrite":                        "--overwrite cannot be combined",
		"--revision 2":                       "--revision cannot be combined",
		"--initial-cluster a=127.0.0.1":      "--initial-cluster must have the form",
		twoMembers + ",c=http://127.0.0.2:1": "the same peer URL twice",
		twoMembers + ",=http://127.0.0.3:1":  "a member without a name",
	} {
		w.says(2, saveMemberA+" "+flags, want)
	}
	w.says(2, "save --output-data-dir data --latest"+fromStore, "write that file first with --output-file")
	w.says(1, saveMemberA+" --output-data-dir data/below", "create or mount data first")
	w.says(1, saveMemberA+" --bump-revision 9223372036854775807", "revision 2 cannot be raised")
	w.says(1, saveMemberA+" --file damaged.db", "pass --skip-hash-check")
	if left, _ := filepath.Glob("*"); len(left) != 3 {
		t.Errorf("files are left: %v", left)
	}
}

func TestKeysBesideADamagedValueCanBeRead(t *testing.T) {
	w := newReadWorld(t, nil)
	plain := sample.After(t, func(kv mvcc.KV) {
		kv.Put([]byte("/large"), bytes.Repeat([]byte("good"), 1<<19), 0) // The file is copied in several pieces.
		kv.Put([]byte("/small"), []byte("intact"), 0)
	})
	check(t, os.WriteFile("a.db", bytes.Replace(plain, []byte("good"), []byte("evil"), 1), 0o400))
	w.gives(0, "intact", wrongChecksumWarning+"\n", "get", "/small", "--file", "a.db", "--skip-hash-check")
}

func TestWrongChecksumIsAcceptedOnRequest(t *testing.T) {
	w := newDataDirWorld(t)
	for _, command := range []string{"keys", "get /a", "history /a", "usage", "diff --file b.db"} {
		w.says(1, command+" --file damaged.db", "copy the file again, or if no intact copy exists, pass --skip-hash-check")
		w.says(0, command+" --file damaged.db --skip-hash-check", wrongChecksumWarning)
	}
	w.says(1, "export --file damaged.db", "pass --skip-hash-check")
	w.gives(0, "x", "", "get", "/a", "--file", "a.db", "--skip-hash-check")
	w.says(2, "keys hourly --skip-hash-check", "--skip-hash-check applies only to --file")
	w.says(1, "import hourly damaged.db --skip-hash-check", "unknown flag")
}
