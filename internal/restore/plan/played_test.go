package plan

import (
	"context"
	"iter"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/preflight"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/changes"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

const newest = "etcd-20300102T150405Z.snapshot.age"

var (
	taken = time.Date(2030, 1, 2, 15, 4, 5, 0, time.UTC)
	later = taken.Add(2*time.Hour + 3*time.Minute)
)

// beyond is an Access whose store has the snapshots of world, and whose nodes and etcd respond as it is told.
type beyond struct {
	store     store.Store
	meta      snapshot.Meta
	found     snapshot.Inspection
	keysThen  []string
	keysNow   []string
	reports   map[string]string
	fails     map[string]error
	gone      []string // snapshots that the store has no more
	changed   []string // and those for which nobody vouches
	deadlines []string // questions without a deadline
	closed    int
}

var (
	key         = sample.Key("prod")
	authorities = snapshot.Fingerprints{Etcd: "sha256:e1", K8s: "sha256:k1", OS: "sha256:o1"}
)

func (b *beyond) fillStore(t *testing.T) {
	t.Helper()
	var err error
	b.store, err = store.NewFolder(t.TempDir())
	must(t, err)
	for _, name := range []string{newest, "etcd-20300101T150405Z.snapshot.age", "etcd-20300102T160000Z.snapshot.age", "etcd-20291231T000000Z.snapshot.age"} {
		if slices.Contains(b.gone, name) {
			continue
		}
		meta, signer := b.meta, key
		meta.Name = name
		if slices.Contains(b.changed, name) {
			signer = sample.Key("another")
		}
		data, err := meta.Sign(signer)
		must(t, err)
		for _, object := range []string{name, snapshot.MetaName(name)} {
			_, err = b.store.Create(t.Context(), object, data)
			must(t, err)
		}
	}
}

func (b *beyond) asked(ctx context.Context, question string) error {
	if _, ok := ctx.Deadline(); !ok {
		b.deadlines = append(b.deadlines, question)
	}
	return b.fails[question]
}

func (b *beyond) Sources() preflight.Sources {
	return preflight.Sources{
		Store: b.store, StoreErr: b.fails["store"], Key: key, Authorities: authorities, ClusterID: "prod", BundleErr: b.fails["bundle"],
		Dial: func(m *v1alpha1.TalosMachine) (restore.Describer, string, error) {
			return node{m.Name, b.reports[m.Name]}, m.Spec.Endpoint, nil
		},
		Probe: func(_ context.Context, address string) (restore.Probe, error) {
			return restore.Probe{MemberID: uint64(address[len(address)-1]), Revision: 5234}, nil
		},
	}
}

type node struct{ machine, name string }

func (node) VerifyCluster(context.Context) error        { return nil }
func (n node) NodeName(context.Context) (string, error) { return n.name, nil }
func (n node) BootID(context.Context) (string, error)   { return n.machine, nil }
func (node) HasEtcdData(context.Context) (bool, error)  { return true, nil }
func (node) Volumes(context.Context) ([]string, error)  { return nil, nil }

func (b *beyond) Alarms(ctx context.Context) ([]string, error) {
	return []string{"NOSPACE on cp-a"}, b.asked(ctx, "bundle")
}
func (b *beyond) Inspect(ctx context.Context, _ string, _ int64) (snapshot.Inspection, error) {
	return b.found, b.asked(ctx, "found")
}
func (b *beyond) Build(ctx context.Context, _ changes.Archive, _ changes.Point) (snapshot.Inspection, error) {
	return b.found, b.asked(ctx, "built")
}
func (b *beyond) KeysThen(ctx context.Context, _ string) iter.Seq2[string, error] {
	return b.keys(ctx, "keys then", b.keysThen)
}
func (b *beyond) KeysNow(ctx context.Context, _ string) iter.Seq2[etcd.Key, error] {
	return writtenAt(1, b.keys(ctx, "keys now", b.keysNow))
}
func (b *beyond) keys(ctx context.Context, question string, keys []string) iter.Seq2[string, error] {
	if err := b.asked(ctx, question); err != nil {
		return func(yield func(string, error) bool) { yield("", err) }
	}
	return listOf(keys...)
}
func (b *beyond) Close() error { b.closed++; return nil }

// world is a cluster with three control planes and a worker, the controller on cp-b.
func world() []client.Object {
	worker := machine("worker-1", "192.0.2.21")
	worker.Spec.Role = v1alpha1.MachineWorker
	stranger := machine("cp-x", "192.0.2.19")
	stranger.Spec.Approved = false
	elsewhere := machine("pier-1", "192.0.2.31")
	elsewhere.Spec.ClusterRef.Name = "pier"
	return []client.Object{
		&v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "prod"}},
		&v1alpha1.TalosEtcdBackup{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "nightly"},
			Spec: v1alpha1.TalosEtcdBackupSpec{ClusterRef: v1alpha1.LocalRef{Name: "prod"},
				ObjectStore: v1alpha1.ObjectStore{Endpoint: "https://s3.example.com", Bucket: "backups", Prefix: "prod"}},
			Status: v1alpha1.TalosEtcdBackupStatus{Snapshots: []v1alpha1.Snapshot{
				{Name: newest, Time: metav1.NewTime(taken), Size: 1, Revision: 4000}, {Name: "etcd-20300101T150405Z.snapshot.age", Time: metav1.NewTime(taken.Add(-24 * time.Hour)), Size: 1}}},
		},
		machine("cp-b", "192.0.2.12"), machine("cp-c", "192.0.2.13"), machine("cp-a", "192.0.2.11"), worker, stranger, elsewhere,
		managerPod("quorate-system", "manager-1", "n-b"), nodeAt("n-b", "192.0.2.12"),
	}
}

// known is all that can be known of it.
func known() *beyond {
	sum := snapshot.SumOf(nil)
	b := &beyond{
		meta: snapshot.Meta{Cluster: "prod", Time: taken, Revision: 4000, Quorate: "v1.0.0", Authorities: authorities, KeyFingerprint: key.Fingerprint(), Size: 2, PlainSize: 1, Sum: sum, PlainSum: sum,
			Members: []snapshot.Member{
				{ID: "1", Name: "cp-a", PeerURLs: []string{"https://192.0.2.11:2380"}}, {ID: "2", Name: "cp-b", PeerURLs: []string{"https://192.0.2.12:2380"}},
				{ID: "4", Name: "cp-d", PeerURLs: []string{"https://192.0.2.14:2380"}}}},
		found: snapshot.Inspection{Sum: sum, Backups: []snapshot.Backup{{Namespace: "default", Name: "nightly", Spec: &snapshot.BackupSpec{
			Cluster: "prod", Endpoint: "https://s3.example.com", Region: "us-east-1", Bucket: "backups", Prefix: "prod", Secret: "keys", HasSecret: true}}}},
		keysThen: []string{"/registry/configmaps/shop/lost", "/registry/pods/shop/web"},
		keysNow:  []string{"/registry/pods/shop/late", "/registry/pods/shop/web"},
	}
	for _, name := range preflight.WantedCRDs {
		b.found.CRDs = append(b.found.CRDs, snapshot.CRD{Name: name})
	}
	return b
}

func planned(t *testing.T, b *beyond, r Request, objects ...client.Object) (*Plan, error) {
	t.Helper()
	open := func(context.Context, *v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup, []v1alpha1.TalosMachine) (Access, error) {
		b.fillStore(t)
		return b, nil
	}
	if b == nil {
		open = noAccess
	}
	r.Namespace, r.Installation, r.Quorate = "default", "quorate-system", "v1.0.0"
	return Make(t.Context(), apiServer(t, nil, objects...), open, r, later)
}

func noAccess(context.Context, *v1alpha1.TalosCluster, *v1alpha1.TalosEtcdBackup, []v1alpha1.TalosMachine) (Access, error) {
	return nil, errNoAccess
}

func failing(fails map[string]error) *beyond {
	b := known()
	b.fails = fails
	return b
}

func (node) JoinsAt(context.Context) ([]string, error)              { return nil, nil }
func (node) EndpointPort(context.Context) (int, error)              { return 0, nil }
func (node) HasEncryptionKey(context.Context) (bool, error)         { return true, nil }
func (node) Entries(context.Context, string, int) ([]string, error) { return nil, nil }
func (node) Mounts(context.Context) (map[string]string, error)      { return nil, nil }
func (node) EtcdImage(context.Context) (string, error)              { return "etcd:v3.6.11", nil }
