package backup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/recorded"
	"github.com/quorate/quorate/internal/testing/sample"
)

const fromStore = " --store bucket --identity identity"

// says runs a command line, and looks for texts in its output.
func (w *backupWorld) says(code int, line string, texts ...string) {
	w.t.Helper()
	got, stdout, stderr := w.run(strings.Fields(line)...)
	for _, text := range texts {
		if got != code || !strings.Contains(stdout+stderr, text) {
			w.t.Errorf("%s\ngot  %d\n%s%s\nwant %d and %q", line, got, stdout, stderr, code, text)
		}
	}
}

func writeIdentity(t *testing.T, path string) *snapshot.Key {
	identity, err := age.GenerateX25519Identity()
	check(t, err)
	check(t, os.WriteFile(path, []byte(identity.String()), 0o600))
	key, err := snapshot.ParseKey([]byte(identity.String()))
	check(t, err)
	return key
}

// newEmptyStoreWorld has no Kubernetes.
func newEmptyStoreWorld(t *testing.T) *backupWorld {
	w := newReadWorld(t, nil)
	objects, err := store.NewFolder("bucket")
	check(t, err)
	w.api, w.store, w.key = nil, objects, writeIdentity(t, "identity")
	return w
}

// newStoreWorld has a snapshot at revision 11, and changes up to revision 14.
func newStoreWorld(t *testing.T) *backupWorld {
	w := newEmptyStoreWorld(t)
	w.storesHistory(twoOClock, "external:main", "/a", "/registry/namespaces/shop", "/c")
	return w
}

func (w *backupWorld) storesHistory(name, cluster string, keys ...string) {
	at, _ := snapshot.ParseName(name)
	m := snapshot.Meta{Name: name, Time: at, Namespace: "factory", Cluster: cluster, EtcdUID: name, EtcdClusterID: "c1", Revision: sample.Revision, OldestRevision: 1, External: &snapshot.External{}}
	sample.Put(w.t, w.store, w.key, m)
	recorded.After(w.t, w.store, w.key, m, keys...)
}

func TestReadWithOnlyTheStore(t *testing.T) {
	w := newStoreWorld(t)
	w.says(0, "list"+fromStore, "external:main  "+twoOClock, "2030-01-02T14:03:00Z  11-14")
	w.says(0, "verify"+fromStore, twoOClock+"  yes")
	w.says(0, "keys"+fromStore, "13 keys at revision 14")
	w.says(0, "keys --snapshot "+twoOClock+fromStore, "10 keys at revision 11")
	w.says(0, "get /c --latest -o yaml"+fromStore, "modRevision: 14")
	w.says(0, "history /a"+fromStore, "12        created", "(2030-01-02T14:03:00Z).\n")
	w.says(0, "diff --revision 11 --to-latest"+fromStore, "0 deleted, 0 changed, 3 added")
	w.says(1, "export --latest --kind ns"+fromStore, "Not exported: the value is damaged")

	writeIdentity(t, "other")
	w.says(1, "list --store bucket --identity other", "the store has 1 snapshot, but none that is complete and was written with this --identity")
	w.says(1, "list --store . --identity identity", "check that --store ends with the backup's prefix")
	w.says(2, "list --store bucket --identity AGE-SECRET-KEY-1X", "--identity: expected the path of a file, not the key itself")
	w.says(2, "list --store bucket", "--store needs either --identity")
	w.says(2, "list --identity identity", "--store is required")
	w.says(2, "list hourly"+fromStore, "--store replaces BACKUP")
	w.says(2, "keys hourly"+fromStore, "--store replaces BACKUP")
	w.says(1, "keys --snapshot hourly"+fromStore, "quorate backup list with the same flags")
	w.says(2, "keys --file a.db"+fromStore, "--file cannot be combined with")

	w.storesHistory(threeOClock, "orders", "/order")
	w.says(2, "keys"+fromStore, "choose one with --source factory/external:main or --source factory/orders")
	w.says(2, "keys --source orders"+fromStore, "no snapshot of orders")
	w.says(0, "keys --latest --source factory/orders"+fromStore, "/order ")
}

func TestReadWithOnlyTheStoreAndBundle(t *testing.T) {
	w, secret := newReadWorld(t, nil), &corev1.Secret{}
	check(t, w.api.Get(t.Context(), client.ObjectKey{Namespace: "factory", Name: "mill-secrets"}, secret))
	objects, err := store.NewFolder("bucket")
	check(t, errors.Join(err, os.WriteFile("bundle", secret.Data["bundle"], 0o600), os.WriteFile("a.db", sample.Of(t, "/registry/namespaces/shop"), 0o600)))
	w.store = objects
	w.storesFile(twoOClock, "a.db", 2)
	w.api = nil
	w.says(0, "save --output-file b.db --store bucket --bundle bundle", "Wrote b.db at revision 1000000002.")
	check(t, os.WriteFile("tabs", []byte("cluster:\n\tid: a\n"), 0o600))
	w.says(2, "list --store bucket --bundle tabs", "the bundle is not valid YAML: yaml: line 2: found character that cannot start any token")
	w.says(1, "export --store bucket --bundle bundle", "Not exported: the value is damaged")
}

func TestSave(t *testing.T) {
	w := newStoreWorld(t)
	const save = "save --output-file etcd.db" + fromStore
	for flags, want := range map[string]string{
		"":                              "13 keys at revision 1000000014.",
		"--snapshot " + twoOClock:       "10 keys at revision 1000000014. The snapshot holds only revision 1000000014.",
		"--revision 3":                  "2 keys at revision 1000000014.",
		"--time 2030-01-02T14:01:30Z":   "11 keys at revision 1000000014.",
		"--raw --snapshot " + twoOClock: "10 keys at revision 11. The snapshot holds revisions 1 to 11.",
		"--raw":                         "13 keys at revision 14. The snapshot holds revisions 1 to 14.",
	} {
		w.says(0, save+" --overwrite "+flags, "\netcdutl snapshot restore etcd.db ")
		w.says(0, "keys --file etcd.db", want)
		if info, err := os.Stat("etcd.db"); err != nil || runtime.GOOS != "windows" && info.Mode() != 0o600 {
			t.Errorf("%s: got %v and %v", flags, info, err)
		}
	}
	before, err := os.ReadFile("etcd.db")
	check(t, err)
	w.says(1, save, "etcd.db already exists")
	w.says(1, save+" --overwrite --output-file bucket", "is not a regular file")
	w.says(2, save+" --snapshot=", "is empty")
	w.says(2, "save"+fromStore, "--output-file is required")

	object, err := os.ReadFile("bucket/" + twoOClock)
	check(t, err)
	object[len(object)-1] ^= 1
	check(t, os.WriteFile("bucket/"+twoOClock, object, 0o600))
	w.says(1, save+" --overwrite --raw", snapshot.ErrDamaged.Error())
	w.says(1, save+" --output-file new.db", snapshot.ErrDamaged.Error())
	after, _ := os.ReadFile("etcd.db")
	if left, _ := os.ReadDir("."); len(left) != 3 || !bytes.Equal(before, after) {
		t.Errorf("a failure has changed or left files: %v", left)
	}
}

func TestSaveAfterTheClusterWasReplaced(t *testing.T) {
	w := newStoreWorld(t)
	w.storesHistory(threeOClock, "external:main", "/successor")
	const save, predecessor = "save --overwrite --output-file etcd.db" + fromStore, " --snapshot " + twoOClock + " --revision 14"
	w.says(0, "list"+fromStore, "(of an earlier history)", "11-14", "11-12", predecessor)
	for _, flags := range []string{"", " --latest", " --raw"} {
		w.says(1, save+flags, "listed newest first: --snapshot "+threeOClock, ";"+predecessor+" (2030-01-02T14:03:00Z")
	}
	for _, read := range []string{"get /a", "get /a --latest", "keys", "usage", "export", "history /a", "diff --snapshot " + twoOClock} {
		w.says(1, read+fromStore, "listed newest first: --snapshot "+threeOClock)
	}
	w.says(0, "get /a -o yaml"+fromStore+predecessor, "modRevision: 12")
	for _, flags := range []string{predecessor, " --revision 14", " --time 2030-01-02T14:03:00Z", " --latest --snapshot " + twoOClock} {
		w.says(0, save+" --raw"+flags, "Wrote etcd.db at revision 14.")
	}
	w.says(0, save+" --revision 12", "several clusters of this name had revision 12", threeOClock, "at revision 1000000014.")
}

func TestSuccessorWithOnlyAFirstPartIsTheNewestCluster(t *testing.T) {
	w := newStoreWorld(t)
	at, _ := snapshot.ParseName(threeOClock)
	part := snapshot.Meta{Name: threeOClock, Time: at, Namespace: "factory", Cluster: "external:main", EtcdUID: "successor", EtcdClusterID: "c2", Revision: sample.Revision, OldestRevision: 1}
	part.MarkFirstPart("rewind")
	sample.Put(t, w.store, w.key, part)
	recorded.After(t, w.store, w.key, part, "/successor")

	w.says(0, "list"+fromStore, " --snapshot "+twoOClock+" --revision 14")
	w.says(0, "keys --revision 12"+fromStore, "Using the newest", "/successor")
}

func TestRestoreCommands(t *testing.T) {
	found := snapshot.Inspection{Revision: 7, Members: []snapshot.Member{
		{Name: "learner", Learner: true, PeerURLs: []string{"http://l:1"}},
		{Name: "a", PeerURLs: []string{"http://a:1", "http://a:2"}}, {Name: "a", ID: "2f", PeerURLs: []string{"http://b:1"}},
	}}
	const want = "etcdutl snapshot restore './-my file' --data-dir a-2f.etcd --name a-2f --initial-advertise-peer-urls http://b:1 " +
		"--initial-cluster a=http://a:1,a=http://a:2,a-2f=http://b:1 --initial-cluster-token quorate-7-100 --bump-revision %d --mark-compacted"
	for compacted, bump := range map[int64]int{6: 93, 7: 100} {
		found.Compacted = compacted
		if got := (saveOptions{path: "-my file", raw: true}).restoreCommands(found, 100); len(got) != 2 || got[1].Command != fmt.Sprintf(want, bump) {
			t.Errorf("compacted at %d: got %v", compacted, got)
		}
	}
}

// The sample's database has no members, so these can come only from the metadata.
func TestSaveAccountsForEveryMember(t *testing.T) {
	w := newStoreWorld(t)
	at, _ := snapshot.ParseName(threeOClock)
	sample.Put(t, w.store, w.key, snapshot.Meta{
		Name: threeOClock, Time: at, Namespace: "factory", Cluster: "external:main", EtcdUID: twoOClock, EtcdClusterID: "c1",
		Members: []snapshot.Member{
			{ID: "1", Name: "a", PeerURLs: []string{"http://a:1"}},
			{ID: "2", PeerURLs: []string{"http://b:1"}},
			{ID: "3", PeerURLs: []string{"http://c:1"}, Learner: true},
		},
	})
	w.says(0, "save --output-file etcd.db --snapshot "+threeOClock+fromStore,
		"quorate backup save --file etcd.db --output-data-dir a.etcd --name a --initial-cluster a=http://a:1,member-2=http://b:1\n",
		"Warning: The commands include member-2 at http://b:1", "Warning: The commands leave out member-3 at http://c:1")
}

func TestExternalBackupIsFound(t *testing.T) {
	w := newBackupWorld(t)
	b := &v1alpha1.ExternalEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "hourly"}}
	b.Status.Snapshots, b.Status.EarlierEtcds = []v1alpha1.Snapshot{{Name: twoOClock}}, []v1alpha1.EarlierEtcd{{Revision: 9}}
	check(t, w.api.Create(t.Context(), b))
	w.says(0, "list -A", "external:hourly", "an earlier history of this cluster")
	w.says(0, "now xeb/hourly --follow=false -n factory", "Requested a snapshot of cluster external:hourly.")
	w.says(2, "list hourly -n factory", "use externaletcdbackup/hourly or talosetcdbackup/hourly")
}
