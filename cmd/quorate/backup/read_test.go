package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/snapshot/sample"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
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
	w.gives(2, "", "unexpected argument \"hourly\": --file replaces BACKUP and SNAPSHOT\n", "keys", "hourly", "--file", "a.db")
	w.gives(2, "", "name a key, or select several with --prefix\n", "get", "hourly", twoOClock)
	w.gives(2, "", "invalid revision -1; revisions begin at 1\n", "keys", "hourly", "--revision", "-1")
}

func TestHistory(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": afterAccident, "compacted.db": compactedAt(t, 6)})
	w.gives(0, `REVISION  CHANGE   UNDO WITH     KEY
2         created  -             /config
3         created  -             10000 keys, from /orders/0000 to /orders/9999
4         created  -             /registry/pods/shop/web
5         updated  --revision 4  /config
6         deleted  --revision 5  10000 keys, from /orders/0000 to /orders/9999
7         created  -             "/new\u202e\u009b"
8         deleted  --revision 7  /registry/pods/shop/web
`, `The snapshot holds revisions 1 to 8.
10001 keys were deleted in revisions 6 to 8. For the state before the first deletion, use --revision 5.
The largest deletion removed 10000 keys at revision 6. For the state before it, use --revision 5.
`, "history", "--file", "a.db")
	w.gives(0, "REVISION  CHANGE   UNDO WITH    KEY\n6         deleted  (compacted)  /orders/0017\n", `The snapshot holds revisions 6 to 8. Earlier changes were compacted, and may be missing.
1 key was deleted at revision 6. The state before the deletion was compacted; an earlier snapshot may have it.
`, "history", "--file", "compacted.db", "/orders/0017")
	w.gives(0, "- revision: 8\n  change: \"deleted\"\n  key: \"/registry/pods/shop/web\"\n  undoRevision: 7\n", "", "history", "--file", "a.db", "--prefix", "/r", "--deleted", "-o", "yaml")
	expanded := "REVISION  CHANGE   UNDO WITH  KEY\n"
	for i := range 100 {
		expanded += fmt.Sprintf("3         created  -          /orders/%04d\n", i)
	}
	w.gives(0, expanded, "The snapshot holds revisions 1 to 8.\n", "history", "--file", "a.db", "--prefix", "/orders/00", "--revision", "5", "--expand")
}

func TestDiff(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": afterAccident})
	w.gives(0, `From a.db to b.db: 10001 deleted, 0 changed, 1 added.

NAMESPACE  KIND  DELETED  CHANGED  ADDED
shop       pods  1        0        0

PREFIX    DELETED  CHANGED  ADDED
/orders/  10000    0        0
/         0        0        1
`, "", "diff", "--file", "a.db", "--file", "b.db", "--summary")
	w.gives(0, `From b.db at revision 4 to b.db at revision 5: 0 deleted, 1 changed, 0 added.

PREFIX  DELETED  CHANGED  ADDED
/       0        1        0

CHANGE   KEY
changed  /config
`, "", "diff", "--file", "b.db", "--revision", "4", "--to-revision", "5")
	w.gives(0, "From a.db to a.db: 0 deleted, 0 changed, 0 added.\n", "", "diff", "--file", "a.db", "--file", "a.db")
	w.gives(2, "", "pass a second --file, or an earlier revision of this one with --revision\n", "diff", "--file", "a.db")
	for _, output := range []string{"json", "yaml"} {
		for prefix, want := range map[string]string{
			"/r": `"total":{"deleted":1,"changed":0,"added":0},"groups":[{"namespace":"shop","kind":"pods","deleted":1,"changed":0,"added":0}],
				"changes":[{"key":"/registry/pods/shop/web","change":"deleted","fromModRevision":4}]`,
			"/c": `"total":{"deleted":0,"changed":0,"added":0},"groups":[],"changes":[]`,
		} {
			var got, wanted any
			check(t, json.Unmarshal([]byte(`{"from":{"snapshot":"b.db","revision":5},"to":{"snapshot":"b.db"},"other":{"deleted":0,"changed":0,"added":0},`+want+"}"), &wanted))
			cmd, out := NewCommand(), &bytes.Buffer{}
			cmd.SetOut(out)
			cmd.SetArgs([]string{"diff", "--file", "b.db", "--revision", "5", "--prefix", prefix, "-o", output})
			check(t, cmd.ExecuteContext(t.Context()))
			if decode(t, output, out.Bytes(), &got); !reflect.DeepEqual(got, wanted) {
				t.Errorf("%s under %s:\n%s", output, prefix, out)
			}
		}
	}
}

func decode(t *testing.T, output string, data []byte, into any) {
	t.Helper()
	if output == "yaml" {
		check(t, yaml.UnmarshalStrict(data, into))
	} else {
		check(t, json.Unmarshal(data, into))
	}
}

func TestReadFromBackup(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": compactedAt(t, 7)})
	older, newer := "Reading "+twoOClock+".\n", "Reading "+threeOClock+".\n"
	w.gives(1, "", "the store has no complete snapshot of the cluster\n", "keys", "hourly")
	w.storesFile(twoOClock, "a.db", 5)
	w.gives(1, "", "hourly has fewer than two snapshots; to compare with an earlier revision, use --revision\n", "diff", "hourly")
	w.storesFile(threeOClock, "b.db", 8)
	w.gives(0, "[]\n", newer, "keys", "hourly", "--prefix", "/orders/", "-o", "json")
	w.gives(0, "order 17", older, "get", "hourly", twoOClock, "/orders/0017")
	w.gives(0, "order 17", older, "get", "hourly", "/orders/0017", "--snapshot", twoOClock)
	w.gives(0, "a", older, "get", "hourly", "/config", "--revision", "4")
	w.gives(0, "pod", newer, "get", "hourly", "/registry/pods/shop/web", "--revision", "7")
	const same = ": 0 deleted, 0 changed, 0 added.\n"
	w.gives(0, "From "+twoOClock+" to "+threeOClock+same, older+newer, "diff", "hourly", "--prefix", "/c")
	w.gives(0, "From "+threeOClock+" to "+twoOClock+same, newer+older, "diff", "hourly", threeOClock, twoOClock, "--prefix", "/c")
	w.gives(0, "From "+twoOClock+" at revision 4 to "+twoOClock+same, older, "diff", "hourly", twoOClock, "--revision", "4", "--prefix", "/o")

	// Another snapshot of the same size, encrypted to the same key, takes the place of one.
	signed, _, err := w.store.Get(t.Context(), snapshot.MetaName(twoOClock))
	check(t, err)
	defer signed.Close()
	plain, err := os.ReadFile("a.db")
	check(t, err)
	forged := bytes.ReplaceAll(plain[:len(plain)-sha256.Size], []byte("order 17"), []byte("order 71"))
	sum := sha256.Sum256(forged)
	check(t, os.WriteFile("forged.db", append(forged, sum[:]...), 0o600))
	w.storesFile(twoOClock, "forged.db", 5)
	_, err = w.store.Put(t.Context(), snapshot.MetaName(twoOClock), signed)
	check(t, err)
	w.gives(1, "", older+twoOClock+": the snapshot is damaged: its checksum does not match its metadata\n", "get", "hourly", twoOClock, "/config")
	w.gives(0, "- revision: 8\n  change: \"deleted\"\n  key: \"/registry/pods/shop/web\"\n  undoRevision: 7\n", older+newer+
		"Searched up to revision 8 (2030-01-02T15:00:00Z). To include later changes, first run: quorate backup now hourly -n factory\n"+
		"Warning: "+twoOClock+": the snapshot is damaged: its checksum does not match its metadata.\n"+
		"Could not search revisions 2 to 7, before 2030-01-02T15:00:00Z: no snapshot or recording has all of their changes.\n", "history", "hourly", "--deleted", "-o", "yaml")
}

func TestReadRecordedChanges(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident})
	w.storesFile(twoOClock, "a.db", 5)
	at := func(minute int) time.Time { return time.Date(2030, 1, 2, 14, minute, 0, 0, time.UTC) }
	var object bytes.Buffer
	recording, err := changes.NewWriter(&object, w.key, w.owner(), changes.Source{EtcdClusterID: "c1"}, changes.Position{Revision: 5, Time: at(0)})
	check(t, err)
	key := []byte("/config")
	check(t, recording.Add([]*mvccpb.Event{{Kv: &mvccpb.KeyValue{Key: key, Value: []byte("c"), CreateRevision: 2, ModRevision: 6, Version: 3}}}, changes.Arrival{Time: at(10)}))
	check(t, recording.Add([]*mvccpb.Event{{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: key, ModRevision: 7}}}, changes.Arrival{Time: at(20)}))
	segment, _, err := recording.Close(at(30))
	check(t, errors.Join(err, changes.Upload(t.Context(), w.store, segment, &object)))
	b := &v1alpha1.TalosEtcdBackup{}
	check(t, w.api.Get(t.Context(), client.ObjectKey{Namespace: "factory", Name: "hourly"}, b))
	b.Status.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{From: metav1.NewTime(at(0)), To: metav1.NewTime(at(30)), FromRevision: 5, ToRevision: 7}}}
	check(t, w.api.Update(t.Context(), b))

	base := "Reading " + twoOClock + ".\n"
	replayed := func(revision, minute int) string {
		return fmt.Sprintf("Reading revision %d (%s), from snapshot %s and the changes recorded after it.\n", revision, at(minute).Format(time.RFC3339), twoOClock)
	}
	w.gives(0, "order 17", base+"It ends at revision 5. To include the recorded changes up to revision 7, use --latest.\n", "get", "hourly", "/orders/0017")
	w.gives(0, "From "+twoOClock+" at revision 4 to "+twoOClock+": 0 deleted, 0 changed, 0 added.\n",
		base+"It ends at revision 5. To include the recorded changes up to revision 7, use --to-latest.\n", "diff", "hourly", "--revision", "4", "--prefix", "/o")
	w.gives(0, "b\x1b[2J\xff\n", base, "get", "hourly", "/config", "--time", "2030-01-02T14:05:00Z")
	w.gives(0, "c", replayed(6, 15), "get", "hourly", "/config", "--time", "2030-01-02T15:15:00+01:00")
	w.gives(0, "c", replayed(6, 10), "get", "hourly", twoOClock, "/config", "--revision", "6")
	w.gives(1, "", replayed(7, 30)+"key /config was deleted at revision 7; to read its last value, use --revision 6\n", "get", "hourly", "/config", "--latest")
	w.gives(0, "From "+twoOClock+" at revision 5 to "+twoOClock+" with recorded changes at revision 7: 1 deleted, 0 changed, 0 added.\n\nPREFIX  DELETED  CHANGED  ADDED\n/       1        0        0\n",
		base+replayed(7, 25), "diff", "hourly", "--time", "2030-01-02T14:05:00Z", "--to-time", "2030-01-02T14:25:00Z", "--summary")
	w.gives(1, "", "the target cannot be restored: no recorded changes cover 2030-01-02T14:31:00Z; recorded changes cover 2030-01-02T14:00:00Z to 2030-01-02T14:30:00Z (revisions 5 to 7); snapshots hold revisions 5 to 5\n",
		"keys", "hourly", "--time", "2030-01-02T14:31:00Z")
}

// Reading undoes no restore.
func TestLatestStateMayBeASafetySnapshot(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident})
	w.storesFile(twoOClock, "a.db", 5)
	data, _, err := store.ReadSmall(t.Context(), w.store, snapshot.MetaName(twoOClock))
	check(t, err)
	m, err := snapshot.DecodeMeta(data)
	check(t, err)
	m.UndoOf, m.Signature = "rewind", ""
	data, err = m.Sign(w.key)
	check(t, err)
	_, err = w.store.Put(t.Context(), snapshot.MetaName(twoOClock), bytes.NewReader(data))
	check(t, err)
	w.gives(0, "order 17", "Reading "+twoOClock+".\n", "get", "hourly", "/orders/0017", "--latest")
}

// The output is buffered, so a character may reach the screen in two writes.
func TestLongTextPassesTheScreen(t *testing.T) {
	var out bytes.Buffer
	value := strings.Repeat("é€😀", 100_000)
	e := newEncoder(screen.New(&out), "json")
	e.object(dataField("value", value))
	check(t, e.end())
	var got struct{ Value string }
	if decode(t, "json", out.Bytes(), &got); got.Value != value {
		t.Error("the value has changed")
	}
}

// Any bytes come back from JSON and YAML, and none that a terminal would obey is printed.
func TestOutputKeepsBytes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	parts := []string{"a", " ", "\n", "\t", "\r", "\x00", "\x1b", "\x7f", "\u0085", "\u009b", "\u00a0", "\u2028", "\u202e", "\ufeff", "\ufffd", "\uffff", "😀", "\xff", "\xc2", `"`, `\`, ": ", "#", "null"}
	values := make([]string, 2000)
	for i := range values {
		for range r.IntN(5) {
			values[i] += parts[r.IntN(len(parts))]
		}
	}
	isSafe := func(text string) bool {
		return strings.ToValidUTF8(text, "") == text && !strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsPrint(r) })
	}
	for _, value := range values {
		if c := cell(value); !isSafe(c) || strings.ContainsAny(c, "\n\t") || !isSafe(string(forTerminal([]byte(value)))) {
			t.Errorf("%q is shown as %q and %q", value, c, forTerminal([]byte(value)))
		}
	}
	for _, output := range []string{"json", "yaml"} {
		var out bytes.Buffer
		e := newEncoder(&out, output)
		for _, value := range values {
			check(t, e.item(dataField("value", value)))
		}
		e.endList()
		check(t, e.end())
		var got []struct{ Value, ValueBase64 string }
		if decode(t, output, out.Bytes(), &got); !isSafe(out.String()) {
			t.Errorf("%s has control characters", output)
		}
		for i, value := range values {
			binary, err := base64.StdEncoding.DecodeString(got[i].ValueBase64)
			if check(t, err); got[i].Value+string(binary) != value {
				t.Errorf("%s: %q came back as %+v", output, value, got[i])
			}
		}
	}
}

func TestReadSnapshotInParts(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": func(kv mvcc.KV) { putKey(kv, "/config", "a") }})
	w.storesFile(twoOClock, "a.db", 2)
	base, err := changes.Archive{Store: w.store, Key: w.key}.Named(t.Context(), twoOClock)
	check(t, err)
	name := recorded.InParts(t, w.store, w.key, base.Base, "/first", "/last").Name
	reading := "Reading " + name + ".\n"
	w.gives(0, "x", reading, "get", "hourly", name, "/last")
	w.gives(0, "[]\n", reading, "keys", "hourly", name, "--prefix", "/last", "--revision", "3", "-o", "json")
	w.gives(0, "From "+twoOClock+" to "+name+": 0 deleted, 0 changed, 2 added.\n\nPREFIX  DELETED  CHANGED  ADDED\n/       0        0        2\n",
		"Reading "+twoOClock+".\n"+reading, "diff", "hourly", twoOClock, name, "--summary")
	parts, err := changes.Archive{Store: w.store, Key: w.key}.ReadParts(t.Context(), name)
	check(t, err)
	w.gives(0, "- good: true\n  keys: 3\n  revision: 4\n  snapshot: "+name+"\n", fmt.Sprintf("Reading %s, %d bytes.\n", name, parts.Meta().Size), "verify", "hourly", name, "-o", "yaml")
	if _, err := w.store.Stat(t.Context(), name); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("reading has written to the store: %v", err)
	}
}

func TestHistoryOfABackup(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": compactedAt(t, 7)})
	w.gives(1, "", "the store has no complete snapshot of the cluster\n", "history", "hourly")
	w.storesFile(twoOClock, "a.db", 5)
	w.storesFile(threeOClock, "b.db", 8)
	const (
		older, newer = "Reading " + twoOClock + ".\n", "Reading " + threeOClock + ".\n"
		searched     = "Searched up to revision 8 (2030-01-02T15:00:00Z). To include later changes, first run: quorate backup now hourly -n factory\n"
		gap          = "Could not search revisions 6 to 7, between 2030-01-02T14:00:00Z and 2030-01-02T15:00:00Z: no snapshot or recording has all of their changes.\n"
	)
	w.gives(0, "", older+newer+"No changes found. "+searched+gap, "history", "hourly", "/orders/0017", "--deleted")
	w.gives(0, "[]\n", newer+searched+"The store also has older data, back to 2030-01-02T14:00:00Z. To search it, use --period 2h.\n"+gap,
		"history", "hourly", "/config", "--period", "30m", "-o", "json")

	at := func(minute int) time.Time { return time.Date(2030, 1, 2, 14, minute, 0, 0, time.UTC) }
	var object bytes.Buffer
	recording, err := changes.NewWriter(&object, w.key, w.owner(), changes.Source{EtcdClusterID: "c1"}, changes.Position{Revision: 5, Time: at(0)})
	check(t, err)
	deletion := func(key string, revision int64) []*mvccpb.Event {
		return []*mvccpb.Event{{Type: mvccpb.Event_DELETE, Kv: &mvccpb.KeyValue{Key: []byte(key), ModRevision: revision}}}
	}
	check(t, recording.Add(deletion("/orders/0017", 6), changes.Arrival{Time: at(10), CatchUp: true}))
	check(t, recording.Add(deletion("/orders/0018", 7), changes.Arrival{Time: at(20)}))
	segment, _, err := recording.Close(at(30))
	check(t, errors.Join(err, changes.Upload(t.Context(), w.store, segment, &object)))
	w.gives(0, `REVISION  CHANGE   UNDO WITH     KEY                      TIME
6         deleted  --revision 5  /orders/0017             -
7         deleted  --revision 6  /orders/0018             2030-01-02T14:20:00Z
8         deleted  --revision 7  /registry/pods/shop/web  -
`, older+newer+searched+"3 keys were deleted in revisions 6 to 8. For the state before the first deletion, use --revision 5.\n", "history", "hourly", "--deleted", "--show-times")
	w.gives(0, "REVISION  CHANGE   UNDO WITH     KEY\n7         deleted  --revision 6  /orders/0018\n",
		older+newer+searched+"1 key was deleted at revision 7 (2030-01-02T14:20:00Z). For the state before the deletion, use --revision 6.\n", "history", "hourly", "/orders/0018", "--deleted")
	w.gives(0, "- revision: 7\n  change: \"deleted\"\n  key: \"/orders/0018\"\n  undoRevision: 6\n  time: \"2030-01-02T14:20:00Z\"\n",
		older+"Searched up to revision 7 (2030-01-02T14:25:00Z).\n", "history", "hourly", "/orders/0018", "--deleted", "--time", "2030-01-02T14:25:00Z", "-o", "yaml")
}

func TestSuggestedRestoresOfSeveralDeletions(t *testing.T) {
	var out bytes.Buffer
	p := newHistoryPrinter(&out, "table", historyOptions{query: snapshot.Query{Prefix: "/my orders/"}})
	for _, revision := range []int64{201, 300, 300, 400} {
		check(t, p.addChange(changes.Change{Record: snapshot.Record{ModRevision: revision, Deleted: true}, CanUndo: true}))
	}
	check(t, p.end(&out))
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "hourly"}}
	b.Spec.EtcdRef.Name = "orders"
	p.suggestRestore(&out, b)
	const command = " deletion, run: quorate restore keys orders -n shop --backup hourly --prefix '/my orders/' --revision "
	if !strings.Contains(out.String(), "first"+command+"200 --plan\n") || !strings.Contains(out.String(), "largest"+command+"299 --plan\n") {
		t.Errorf("got %s", &out)
	}
}

func TestHistoryKeepsOldChangesOfTheNewestSnapshot(t *testing.T) {
	w := newReadWorld(t, map[string]func(mvcc.KV){"a.db": beforeAccident, "b.db": afterAccident})
	w.storesFile("etcd-20291231T150000Z.snapshot.age", "a.db", 5)
	w.storesFile(threeOClock, "b.db", 8)
	w.gives(0, "REVISION  CHANGE   UNDO WITH     KEY\n2         created  -             /config\n5         updated  --revision 4  /config\n", "Reading "+threeOClock+`.
Searched up to revision 8 (2030-01-02T15:00:00Z). To include later changes, first run: quorate backup now hourly -n factory
The store also has older data, back to 2029-12-31T15:00:00Z. To search it, use --period 49h.
`, "history", "hourly", "/config")
}

func TestRevisionOfTwoEtcdsIsReadFromTheNewest(t *testing.T) {
	objects, err := store.NewFolder(t.TempDir())
	check(t, err)
	b := &v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}}
	b.Spec.EtcdRef.Name, b.Status.Snapshots = "orders", []v1alpha1.Snapshot{{Name: threeOClock}}
	w := &workspace{stderr: &bytes.Buffer{}, backup: b, repository: backup.OpenFor(b, objects, backup.Keys{Key: sample.Key("orders")})}
	for name, id := range map[string]string{twoOClock: "e1", threeOClock: "e2"} {
		at, _ := snapshot.ParseName(name)
		sample.Put(t, objects, w.repository.Key, snapshot.Meta{Name: name, Time: at, Namespace: "shop", Cluster: "orders", EtcdUID: id, EtcdClusterID: id, OldestRevision: 1})
	}
	target := v1alpha1.RestoreTarget{Revision: 3}
	if _, err := w.repository.Resolve(t.Context(), target); !errors.Is(err, changes.ErrTarget) {
		t.Fatalf("the revision is not ambiguous: %v", err)
	}
	if p, err := w.choose(t.Context(), backup.Request{Target: &target}); err != nil || p.Base.Name != threeOClock {
		t.Errorf("got %s and %v", p, err)
	}
}
