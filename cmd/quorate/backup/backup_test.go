package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	yamlv3 "go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
)

var backupNow = time.Date(2030, 1, 2, 15, 30, 0, 0, time.UTC)

const (
	threeOClock = "etcd-20300102T150000Z.snapshot.age"
	twoOClock   = "etcd-20300102T140000Z.snapshot.age"
)

// backupWorld is an API server and a store for the commands on backups.
type backupWorld struct {
	t     *testing.T
	api   client.WithWatch
	store store.Store
	key   *snapshot.Key
	// taken answers a request, as the controller would.
	taken bool
}

func newBackupWorld(t *testing.T) *backupWorld {
	t.Helper()
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	bundle, err := secrets.NewBundle(secrets.NewClock(), config.TalosVersion1_6)
	check(t, err)
	data, err := yamlv3.Marshal(bundle)
	check(t, err)
	w := &backupWorld{t: t, taken: true}
	w.key, err = snapshot.DeriveKey(data)
	check(t, err)
	w.store, err = store.NewFolder(t.TempDir())
	check(t, err)
	scheme := runtime.NewScheme()
	check(t, clientgoscheme.AddToScheme(scheme))
	check(t, v1alpha1.AddToScheme(scheme))
	at := func(hour int) metav1.Time { return metav1.NewTime(time.Date(2030, 1, 2, hour, 0, 0, 0, time.UTC)) }
	proved := at(15)
	b := &v1alpha1.TalosEtcdBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "hourly"}, Spec: v1alpha1.TalosEtcdBackupSpec{ClusterRef: v1alpha1.LocalRef{Name: "mill"}},
		Status: v1alpha1.TalosEtcdBackupStatus{
			Snapshots:  []v1alpha1.Snapshot{{Name: threeOClock, Time: at(15), Size: 4096, Revision: 70, Verified: &proved, Signed: true}, {Name: twoOClock, Time: at(14), Size: 2048, Revision: 60, UndoOf: "rewind"}},
			Conditions: []metav1.Condition{{Type: v1alpha1.ConditionStalled, Status: metav1.ConditionTrue, Message: "The object store refuses the credentials."}},
		},
	}
	w.api = interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme).WithObjects(b,
		&v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "mill"}, Spec: v1alpha1.TalosClusterSpec{SecretsBundleRef: v1alpha1.LocalRef{Name: "mill-secrets"}}},
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "mill-secrets"}, Data: map[string][]byte{"bundle": data}},
	).Build(), interceptor.Funcs{Get: w.get})
	return w
}

// get answers a request for a snapshot, if the controller works.
func (w *backupWorld) get(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	err := c.Get(ctx, key, o, opts...)
	if b, ok := o.(*v1alpha1.TalosEtcdBackup); ok && w.taken {
		b.Status.ObservedBackupRequest = b.Annotations[v1alpha1.AnnotationBackupRequested]
	}
	return err
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stores puts a snapshot that says its revision, and what is beside it.
func (w *backupWorld) stores(name string, revision int64, edit func(*snapshot.Meta)) {
	w.t.Helper()
	database := make([]byte, 4096)
	copy(database, fmt.Sprintf("%d\n", revision))
	sum := sha256.Sum256(database)
	var sealed bytes.Buffer
	s, err := snapshot.Seal(&sealed, bytes.NewReader(append(database, sum[:]...)), w.key)
	check(w.t, err)
	_, err = w.store.Put(w.t.Context(), name, &sealed)
	check(w.t, err)
	m := snapshot.Meta{Name: name, Namespace: "factory", Cluster: "mill", TalosClusterID: w.owner().TalosClusterID, Size: s.Size, PlainSize: s.PlainSize, Sum: s.Sum, PlainSum: s.PlainSum, Revision: revision}
	edit(&m)
	data, err := m.Encode()
	check(w.t, err)
	_, err = w.store.Put(w.t.Context(), snapshot.MetaName(name), bytes.NewReader(data))
	check(w.t, err)
}

// Inspect reads what stores wrote.
func (w *backupWorld) Inspect(_ context.Context, path string) (found snapshot.Inspection, err error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return found, err
	}
	found = snapshot.Inspection{Keys: 12, Members: []snapshot.Member{{Name: "cp-1"}, {Name: "cp-2"}}, Sum: fmt.Sprintf("sha256:%x", sha256.Sum256(data))}
	_, err = fmt.Sscanf(string(data), "%d\n", &found.Revision)
	return found, err
}

func (w *backupWorld) InspectVerified(ctx context.Context, path string) (snapshot.Inspection, error) {
	return w.Inspect(ctx, path)
}

func (*backupWorld) EventSums(context.Context, string, []int64) (map[int64]snapshot.EventSum, error) {
	return nil, nil
}

// gives compares all that a command line gives.
func (w *backupWorld) gives(code int, stdout, stderr string, args ...string) {
	w.t.Helper()
	if got, out, errs := w.run(append(args, "-n", "factory")...); got != code || out != stdout || errs != stderr {
		w.t.Errorf("%q\ngot  %d\n%s\n%s\nwant %d\n%s\n%s", args, got, out, errs, code, stdout, stderr)
	}
}

func (w *backupWorld) run(args ...string) (code int, stdout, stderr string) {
	o := newOptions()
	o.client, o.inspector, o.now = w.api, w, func() time.Time { return backupNow }
	if w.api == nil { // The test has only a store, with real snapshots.
		o.inspector = &snapshot.Worker{}
	}
	o.stores = func(context.Context, *v1alpha1.TalosEtcdBackup) (store.Store, error) { return w.store, nil }
	cmd := newBackupCommandOf(o)
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	var out, errs bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetErr(&errs)
	cmd.SetArgs(args)
	got := cli.ExitOK
	if err := cmd.ExecuteContext(w.t.Context()); err != nil {
		_, _ = io.WriteString(&errs, err.Error()+"\n")
		got = cli.ExitCode(err)
	}
	return got, out.String(), errs.String()
}

const snapshotTable = `BACKUP          CLUSTER  SNAPSHOT                            AGE  BYTES  REVISION  VERIFIED  UNDO OF  SIGNED
factory/hourly  mill     etcd-20300102T150000Z.snapshot.age  30m  4096   70        30m ago   -        yes
`

const secondRow = "factory/hourly  mill     etcd-20300102T140000Z.snapshot.age  90m  2048   60        never     rewind   no\n"

// covers: C-4
func TestBackupList(t *testing.T) {
	w := newBackupWorld(t)
	w.gives(0, snapshotTable+secondRow, "", "list")
	w.gives(0, `- backup: hourly
  cluster: mill
  name: etcd-20300102T150000Z.snapshot.age
  namespace: factory
  revision: 70
  signed: true
  size: 4096
  time: "2030-01-02T15:00:00Z"
  verified: "2030-01-02T15:00:00Z"
- backup: hourly
  cluster: mill
  name: etcd-20300102T140000Z.snapshot.age
  namespace: factory
  revision: 60
  size: 2048
  time: "2030-01-02T14:00:00Z"
  undoOf: rewind
`, "", "list", "hourly", "-o", "yaml")
	w.gives(1, "", "get talosetcdbackup/weekly in factory: talosetcdbackups.quorate.dev \"weekly\" not found; get etcdbackup/weekly in factory: etcdbackups.quorate.dev \"weekly\" not found; get externaletcdbackup/weekly in factory: externaletcdbackups.quorate.dev \"weekly\" not found\n", "list", "weekly")
	w.gives(2, "", "a backup name cannot be combined with --all-namespaces\n", "list", "hourly", "-A")
	w.gives(2, "", "unknown output format \"xml\"; must be one of table, json, yaml\n", "list", "-o", "xml")
	check(t, w.api.DeleteAllOf(t.Context(), &v1alpha1.TalosEtcdBackup{}, client.InNamespace("factory")))
	w.gives(0, "", "No EtcdBackup, ExternalEtcdBackup or TalosEtcdBackup found in any namespace.\n", "list", "-A")
	w.gives(0, "", "No EtcdBackup, ExternalEtcdBackup or TalosEtcdBackup found in namespace factory. Try -n or -A.\n", "list")
	w.gives(0, "[]\n", "", "list", "-o", "json")
}

// A way back that was taken without a quorum says what may be missing.
func TestListTellsOfNoQuorum(t *testing.T) {
	var out strings.Builder
	check(t, writeSnapshots(&out, []operate.Snapshot{{Namespace: "factory", Backup: "hourly", Cluster: "mill", Snapshot: v1alpha1.Snapshot{
		Name: threeOClock, Time: metav1.NewTime(backupNow), UndoOf: "rewind", WithoutQuorum: true,
	}}}, backupNow))
	if want := "rewind (taken without quorum: may lack the latest writes)  no\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want it to end with %q", out.String(), want)
	}
}

func TestBackupNow(t *testing.T) {
	w := newBackupWorld(t)
	w.gives(0, snapshotTable, "", "now", "hourly")
	w.gives(0, "", "Requested a snapshot of cluster mill.\n", "now", "hourly", "--follow=false")
	w.gives(2, "", "accepts 1 arg(s), received 0\n", "now")
	w.taken = false
	w.gives(1, "", "The object store refuses the credentials.\ntimed out waiting for the snapshot; it remains requested\n", "now", "hourly", "--timeout", "20ms")
	synctest.Test(t, func(t *testing.T) {
		w.t = t
		w.gives(1, "", "The object store refuses the credentials.\nthe backup is stalled; the snapshot remains requested and will be taken once the problem is fixed\n", "now", "hourly")
	})
}

func TestVerifyPrintsTheLiveMembers(t *testing.T) {
	w := newBackupWorld(t)
	w.stores(twoOClock, 60, func(m *snapshot.Meta) { m.Members = []snapshot.Member{{Name: "cp-2"}, {Name: "cp-3"}} })
	w.says(0, "verify hourly -n factory", " cp-2,cp-3 ")
	w.stores(threeOClock, 70, func(*snapshot.Meta) {})
	w.says(0, "verify hourly -n factory --snapshot "+twoOClock, " cp-2,cp-3 ")
	w.says(0, "verify hourly -n factory --all", " cp-2,cp-3 ", " cp-1,cp-2 ")
}

// The command remembers most metadata that it has read, so this test uses the store directly.
func TestVerifyWarnsWithoutTheLiveMembers(t *testing.T) {
	w := newBackupWorld(t)
	var listed snapshot.Meta
	w.stores(twoOClock, 60, func(m *snapshot.Meta) { listed = *m })
	check(t, w.store.Delete(t.Context(), snapshot.MetaName(twoOClock)))
	var stderr bytes.Buffer
	work := &workspace{options: &options{inspector: w}, stderr: &stderr}
	work.repository.Store, work.repository.Key, work.repository.Scratch = w.store, w.key, t.TempDir()
	if p := work.prove(t.Context(), listed); !p.Good || !strings.Contains(stderr.String(), "may include removed ones") {
		t.Errorf("got %+v and %q, want a good snapshot and a warning", p, &stderr)
	}
}

func TestBackupVerify(t *testing.T) {
	w := newBackupWorld(t)
	w.gives(1, "", "the store has no complete snapshot of the cluster\n", "verify", "hourly")
	w.stores(twoOClock, 60, func(m *snapshot.Meta) { m.Revision = 61 })
	w.stores(threeOClock, 70, func(*snapshot.Meta) {})
	size := func(name string) int64 {
		info, err := w.store.Stat(t.Context(), name)
		check(t, err)
		return info.Size
	}
	reading := fmt.Sprintf("Reading %s, %d bytes.\n", threeOClock, size(threeOClock))
	w.gives(0, `SNAPSHOT                            GOOD  REVISION  KEYS  MEMBERS    MESSAGE
etcd-20300102T150000Z.snapshot.age  yes   70        12    cp-1,cp-2  -
`, reading, "verify", "hourly")
	// Of a lost cluster of the same name, whose bundle was another one.
	w.stores("etcd-20300102T160000Z.snapshot.age", 80, func(m *snapshot.Meta) { m.TalosClusterID = "lost" })
	w.gives(1, `SNAPSHOT                            GOOD  REVISION  KEYS  MEMBERS    MESSAGE
etcd-20300102T150000Z.snapshot.age  yes   70        12    cp-1,cp-2  -
etcd-20300102T140000Z.snapshot.age  no    -         -     -          the snapshot is damaged: its checksum or revision does not match its metadata
`, reading+fmt.Sprintf("Reading %s, %d bytes.\n", twoOClock, size(twoOClock))+"a snapshot or the latest state cannot be restored\n", "verify", "hourly", "--all")
	w.gives(1, "", "the store has no complete snapshot of the cluster named etcd-20300102T130000Z.snapshot.age; to list the snapshots, run: quorate backup list hourly\n",
		"verify", "hourly", "--snapshot", strings.Replace(twoOClock, "14", "13", 1))
	w.gives(2, "", "--snapshot cannot be combined with --all\n", "verify", "hourly", "--snapshot", twoOClock, "--all")
	b := &v1alpha1.TalosEtcdBackup{}
	check(t, w.api.Get(t.Context(), client.ObjectKey{Namespace: "factory", Name: "hourly"}, b))
	b.Status.SignedSince = &b.Status.Snapshots[0].Time
	b.Status.Conditions = append(b.Status.Conditions, metav1.Condition{Type: v1alpha1.ConditionSnapshotsUnproved, Status: metav1.ConditionTrue, Message: "Nobody vouches for it."})
	check(t, w.api.Update(t.Context(), b))
	w.gives(1, "", "the metadata of snapshot etcd-20300102T150000Z.snapshot.age cannot be trusted: the snapshot's origin cannot be verified: it is not signed\n", "verify", "hourly", "--snapshot", threeOClock)
	w.gives(0, snapshotTable+secondRow, "factory/hourly: Nobody vouches for it.\n", "list")
}

func TestBareNameWhileOneKindCannotBeRead(t *testing.T) {
	w := newBackupWorld(t)
	for _, b := range []client.Object{
		&v1alpha1.EtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "nightly"}},
		&v1alpha1.ExternalEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "factory", Name: "weekly"}},
	} {
		check(t, w.api.Create(t.Context(), b))
	}
	var failing string
	w.api = interceptor.NewClient(w.api, interceptor.Funcs{Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
		if fmt.Sprintf("%T", o) == "*v1alpha1."+failing {
			return apierrors.NewServiceUnavailable(failing + " is unavailable")
		}
		return c.Get(ctx, key, o, opts...)
	}})

	failing = "ExternalEtcdBackup"
	w.says(0, "list hourly -n factory", threeOClock)
	w.says(0, "list nightly -n factory", "kubectl describe etcdbackups,talosetcdbackups\n")
	w.says(1, "list weekly -n factory", "ExternalEtcdBackup is unavailable")
	failing = "EtcdBackup"
	w.says(0, "list hourly -n factory", threeOClock, "Warning: using talosetcdbackup/hourly", ": EtcdBackup is unavailable")
	w.says(1, "list weekly -n factory", ": EtcdBackup is unavailable")
	failing = "TalosEtcdBackup"
	w.says(1, "list nightly -n factory", "TalosEtcdBackup is unavailable")
	failing = ""
	w.says(0, "list weekly -n factory", "kubectl describe etcdbackups,talosetcdbackups,externaletcdbackups\n")
}
