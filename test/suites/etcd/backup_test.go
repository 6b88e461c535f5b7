package etcd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/test/harness/s3"
)

// vault is an object store with an EtcdBackup of a plant.
type vault struct {
	*s3.Server
	p           *plant
	identity    string
	at          v1alpha1.ObjectStore
	credentials map[string]string
}

func (p *plant) backUp(edits ...func(*v1alpha1.EtcdBackupSpec)) *vault {
	p.t.Helper()
	server, err := s3.StartSelected(p.t.Context(), p.t.TempDir())
	must(p.t, err)
	p.t.Cleanup(func() { _ = server.Stop() }) // a test may have stopped it
	credentials := map[string]string{"accessKeyID": s3.AccessKeyID, "secretAccessKey": s3.SecretAccessKey}
	v := p.backUpTo(v1alpha1.ObjectStore{Endpoint: server.Endpoint, Bucket: s3.Bucket}, credentials, edits...)
	v.Server = server
	return v
}

func continuously(spec *v1alpha1.EtcdBackupSpec) {
	spec.Continuous = &v1alpha1.ContinuousBackup{Interval: metav1.Duration{Duration: 5 * time.Second}}
}

// backUpTo creates the EtcdBackup for a store that is running, and waits for its first snapshot. The vault has no Server.
func (p *plant) backUpTo(at v1alpha1.ObjectStore, credentials map[string]string, edits ...func(*v1alpha1.EtcdBackupSpec)) *vault {
	p.t.Helper()
	identity, err := age.GenerateX25519Identity()
	must(p.t, err)
	at.CredentialsRef.Name = "vault"
	v := &vault{p: p, identity: identity.String(), at: at, credentials: credentials}
	from := v.openTo(p, "")
	b := &v1alpha1.EtcdBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: "yearly"},
		Spec: v1alpha1.EtcdBackupSpec{
			EtcdRef: v1alpha1.LocalRef{Name: p.name}, Schedule: fmt.Sprintf("0 0 1 %d *", time.Now().AddDate(0, 6, 0).Month()),
			ObjectStore: from.ObjectStore, IdentityRef: from.IdentityRef,
		},
	}
	for _, edit := range edits {
		edit(&b.Spec)
	}
	must(p.t, admin.Create(p.t.Context(), b))
	v.until("the first snapshot", func(s v1alpha1.TalosEtcdBackupStatus) bool { return len(s.Snapshots) > 0 })
	return v
}

// openTo puts the Secret into a plant's namespace that a snapshot takes.
func (v *vault) openTo(p *plant, name string) *v1alpha1.RestoreFrom {
	data := map[string][]byte{"identity": []byte(v.identity)}
	for key, value := range v.credentials {
		data[key] = []byte(value)
	}
	ref := v.at.CredentialsRef
	p.secret(ref.Name, data)
	return &v1alpha1.RestoreFrom{ObjectStore: v.at, IdentityRef: ref, Snapshot: v1alpha1.SnapshotName(name)}
}

func (v *vault) get() *v1alpha1.EtcdBackup {
	b := &v1alpha1.EtcdBackup{}
	must(v.p.t, admin.Get(v.p.t.Context(), client.ObjectKey{Namespace: v.p.ns, Name: "yearly"}, b))
	return b
}

func (v *vault) patch(spec string) {
	must(v.p.t, admin.Patch(v.p.t.Context(), v.get(), client.RawPatch(types.MergePatchType, []byte(`{"spec":`+spec+`}`))))
}

func (v *vault) take() string {
	v.p.t.Helper()
	v.p.quorate("backup now yearly --timeout 2m", 0)
	return v.get().Status.Snapshots[0].Name
}

func (v *vault) path(name string) string { return filepath.Join(v.Buckets, s3.Bucket, name) }

// quorate runs a command line for which the Etcd's name is typed, and wants an exit code and words.
func (p *plant) quorate(line string, code int, words ...string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, shared.Binary, append(strings.Fields(line), "-n", p.ns, "--kubeconfig", shared.Admin().Kubeconfig)...)
	cmd.Stdin = strings.NewReader("y\n" + p.name + "\n")
	out, err := cmd.CombinedOutput()
	p.t.Logf("quorate %s\n%s", line, out)
	said := strings.Join(strings.Fields(string(out)), " ")
	if cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(said, w) }) {
		p.t.Fatalf("got %v, want exit code %d and %q", err, code, words)
	}
}

func (p *plant) shows(words string) {
	p.t.Helper()
	p.until(words, func(e *v1alpha1.Etcd) error {
		if !strings.Contains(describe(e), words) {
			return errNotYet
		}
		return nil
	})
}

func ofRelease(release string) func(*v1alpha1.Etcd) {
	return func(e *v1alpha1.Etcd) { e.Spec.Etcd.Version = release }
}

//
func TestSnapshotsBeforeChanges(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3, ofRelease("3.6.16"))
	v := p.backUp()
	wantNewest := func(count, members int, clusterVersion string) {
		t.Helper()
		all := v.get().Status.Snapshots
		if len(all) != count {
			t.Fatalf("%d snapshots, want %d", len(all), count)
		}
		data, err := os.ReadFile(v.path(snapshot.MetaName(all[0].Name)))
		must(t, err)
		if m, err := snapshot.DecodeMeta(data); err != nil || len(m.Members) != members || m.ClusterVersion != clusterVersion || !m.Fresh() {
			t.Errorf("the snapshot is not from before the change (%v): %s", err, data)
		}
	}
	p.scale(1)
	p.settled(1)
	wantNewest(2, 3, "3.6.0")
	p.change(`{"etcd":{"version":"3.7.3"}}`)
	p.settled(1)
	wantNewest(3, 1, "3.6.0")
	p.put("awake")
	p.scale(0)
	p.shows("status.replicas=0")
	p.quorate("backup verify etcdbackup/yearly", 0, "yes 51 50 main-0")

	p.scale(1)
	p.settled(1)
	must(t, v.Stop())
	v.patch(`{"holdChanges":true}`)
	p.scale(0)
	p.shows("ERR_SNAPSHOT_BEFORE")
	p.kept()
	v.patch(`{"holdChanges":false}`)
	p.shows("status.replicas=0")
	p.told("SnapshotSkipped")
}

func TestNewEtcdFromASnapshot(t *testing.T) {
	t.Parallel()
	source := newPlant(t, 1)
	source.put("before")
	v := source.backUp()
	name := v.take()

	p := &plant{t: t, ns: newNamespace(t), name: "copy", written: source.written}
	p.create(3, ofRelease("3.6.16"), func(e *v1alpha1.Etcd) { e.Spec.Etcd.RestoreFrom = v.openTo(p, "etcd-20200102T150405Z.snapshot.age") })
	p.shows("is missing or incomplete in")
	p.change(`{"etcd":{"restoreFrom":{"snapshot":"` + name + `"}}}`)
	p.shows("etcd 3.6.16 cannot read it")
	p.change(`{"etcd":{"version":"3.7.3"}}`)
	p.settled(3)
	p.kept()
	if p.view().ClusterID == source.view().ClusterID {
		t.Error("both have one cluster ID")
	}

	// The source is deleted and comes back, first onto its old volume and then empty.
	source.clear()
	source.create(1, func(e *v1alpha1.Etcd) { e.Spec.Etcd.RestoreFrom = v.openTo(source, name) })
	source.shows("PVC data-main-0 belongs to an earlier Etcd")
	source.clear()
	must(t, admin.DeleteAllOf(t.Context(), &corev1.PersistentVolumeClaim{}, client.InNamespace(source.ns)))
	source.create(1)
	source.shows("ERR_EARLIER_DATA")
	onPurpose := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.AnnotationStartEmpty, source.get().UID)
	must(t, admin.Patch(t.Context(), source.get(), client.RawPatch(types.MergePatchType, onPurpose)))
	source.settled(1)
	v.patch(`{"retention":1}`)
	pruned := v.take()
	v.take()
	source.until("the retention", func(*v1alpha1.Etcd) error {
		if _, err := os.Stat(v.path(pruned)); err == nil {
			return errNotYet
		}
		return nil
	})
	source.quorate("restore etcd main --override --follow --without-undo --snapshot "+name, 0)
	source.kept()
}
