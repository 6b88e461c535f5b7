package backup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/quorate/quorate/internal/snapshot"
)

func TestKeysAndGet(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": afterAccident, "compacted.db": compactedAt(t, 6)})
	w.gives(0, `KEY                 CREATED  MODIFIED  VERSION  BYTES  LEASE
/config             2        5         2        7      -
"/new\u202e\u009b"  7        7         1        0      -
`, "2 keys at revision 8. The snapshot holds revisions 1 to 8.\n", "keys", "--file", "a.db")
	w.gives(0, "[]\n", "", "keys", "--file", "a.db", "--prefix", "/orders/", "-o", "yaml")
	w.gives(0, "b\x1b[2J\xff\n", "", "get", "--file", "a.db", "/config")
	w.gives(0, "KEY      VALUE\n/config  \"b\\x1b[2J\\xff\\n\"\n", "1 key at revision 8. The snapshot holds revisions 1 to 8.\n", "get", "--file", "a.db", "--prefix", "/c")
	w.gives(0, "key: \"/orders/0017\"\ncreateRevision: 3\nmodRevision: 3\nversion: 1\nsize: 8\nvalue: \"order 17\"\n", "", "get", "--file", "a.db", "/orders/0017", "--revision", "5", "-o", "yaml")
	w.gives(1, "", "key /orders/0017 was deleted at revision 6; to read its last value, use --revision 5\n", "get", "--file", "a.db", "/orders/0017")
	w.gives(1, "", "key /orders/0017 was deleted at revision 6; this snapshot no longer has its value, but an earlier one may\n", "get", "--file", "compacted.db", "/orders/0017")
	w.gives(1, "", "key /conf does not exist at revision 8; the snapshot holds revisions 1 to 8\n", "get", "--file", "a.db", "/conf")
	w.gives(1, "", "compacted.db: revision 5 was compacted; the snapshot holds revisions 6 to 8\n", "keys", "--file", "compacted.db", "--revision", "5", "-o", "json")
	w.gives(1, "", "a.db: revision 9 is later than the snapshot, which holds revisions 1 to 8\n", "keys", "--file", "a.db", "--revision", "9")
	plain, err := os.ReadFile("a.db")
	check(t, err)
	check(t, errors.Join(os.WriteFile("db", plain[:len(plain)-sha256.Size], 0o400), os.WriteFile("text", []byte("key: value\n"), 0o400)))
	plain[len(plain)-1] ^= 1
	check(t, os.WriteFile("changed.db", plain, 0o400))
	w.gives(0, "a", memberDatabaseWarning+"\n", "get", "--file", "db", "/config", "--revision", "2")
	w.gives(1, "", "text is not an etcd snapshot; create one with etcdctl snapshot save\n", "keys", "--file", "text")
	wrongChecksum := explainChecksum(fmt.Errorf("changed.db: read the snapshot: %w: %d bytes", snapshot.ErrChecksum, len(plain)))
	w.gives(1, "", wrongChecksum.Error()+"\n", "keys", "--file", "changed.db", "-o", "json")
	w.gives(2, "", "a snapshot file has no times; use --revision, which quorate backup history shows\n", "keys", "--file", "a.db", "--time", "2030-01-02T14:00:00Z")
	w.gives(2, "", "use only one of --to-revision, --to-time and --to-latest\n", "diff", "hourly", "--revision", "2", "--to-revision", "3", "--to-latest")
	w.gives(2, "", "name a backup, or pass a snapshot file with --file\n", "keys")
	w.gives(2, "", "a.db is a file; pass it with --file\n", "keys", "a.db")
	w.gives(2, "", "unexpected argument \"hourly\": --file replaces BACKUP\n", "keys", "hourly", "--file", "a.db")
	w.gives(2, "", "name a key, or select several with --prefix\n", "get", "hourly")
	w.gives(2, "", "invalid revision -1; revisions begin at 1\n", "keys", "hourly", "--revision", "-1")
}
