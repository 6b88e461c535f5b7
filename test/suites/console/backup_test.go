package console

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/stored"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/test/harness/browser"
	"github.com/quorate/quorate/test/harness/s3"
	"github.com/quorate/quorate/test/harness/world"
)

// recorded creates a continuous backup of an Etcd, with a snapshot of each list of keys in a real object store.
func (s scene) recorded(t *testing.T, e *v1alpha1.Etcd, contents ...[]string) {
	binary, err := s3.Binary(t.Context(), os.Stderr)
	must(t, err)
	server, err := s3.Start(t.Context(), binary, t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	must(t, admin.Create(t.Context(), &corev1.Secret{ObjectMeta: s.named("vault"), StringData: map[string]string{
		"identity": identity.String(), "accessKeyID": s3.AccessKeyID, "secretAccessKey": s3.SecretAccessKey,
	}}))
	vault := v1alpha1.LocalRef{Name: "vault"}
	b := &v1alpha1.EtcdBackup{ObjectMeta: s.named("hourly"), Spec: v1alpha1.EtcdBackupSpec{
		EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Schedule: "@hourly", IdentityRef: vault, Continuous: &v1alpha1.ContinuousBackup{},
		ObjectStore: v1alpha1.ObjectStore{Endpoint: server.Endpoint, Bucket: s3.Bucket, CredentialsRef: vault},
	}}
	key, err := keyring.KeyOf(t.Context(), admin, b)
	must(t, err)
	bucket, err := keyring.Personal.FromBackup(t.Context(), admin, b)
	must(t, err)
	at := ago(70)
	for _, keys := range contents {
		name := snapshot.SnapshotName(at.Time)
		is, _, err := stored.Put(t.Context(), bucket, name, io.NopCloser(bytes.NewReader(sample.Of(t, keys...))), key)
		must(t, err)
		signed, err := snapshot.Meta{Name: name, Namespace: e.Namespace, Cluster: e.Name, EtcdUID: "1", Size: is.Size, PlainSize: is.PlainSize, Sum: is.Sum, PlainSum: is.PlainSum}.Sign(key)
		must(t, err)
		_, err = bucket.Put(t.Context(), snapshot.MetaName(name), bytes.NewReader(signed))
		must(t, err)
		b.Status.Snapshots = append([]v1alpha1.Snapshot{{Name: name, Time: at, Size: is.Size, Verified: new(at), Revision: 100, Signed: true}}, b.Status.Snapshots...)
		at = ago(10)
	}
	b.Status.OtherSnapshots = []v1alpha1.Snapshot{{Name: snapshot.SnapshotName(ago(3).Time), Time: ago(3), Verified: new(ago(3)), Imported: true}}
	b.Status.Conditions = []metav1.Condition{condition(v1alpha1.ConditionRecording, "Recording", "Every change is recorded.")}
	b.Status.Continuous = &v1alpha1.ContinuousStatus{RecordedUntil: new(ago(0)), Ranges: []v1alpha1.RestorableRange{
		{From: ago(10), To: ago(0), FromRevision: 48000, ToRevision: 48200}, {From: ago(70), To: ago(30), FromRevision: 100, ToRevision: 200},
	}}
	s.has(b)
}

func TestBackupOfAnEtcd(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "undo")
	e := s.etcd("orders", 3, 3)
	e.Status.ClusterID = "c1"
	s.reports(e)
	s.recorded(t, e, []string{"/kept", "/orders/1", "/orders/2"}, []string{"/kept", "/<b>\x1b"})
	access, err := shared.Access(world.Admin)
	must(t, err)
	_, err = shared.Kubectl(t.Context(), world.Admin, "", "create", "rolebinding", "carol", "-n", e.Namespace, "--clusterrole=quorate-viewer", "--user=carol@example.com")
	must(t, err)
	viewer, refusal := browser.StartConsole(t, shared.Binary, access.Kubeconfig, "-n", e.Namespace, "--as", "carol@example.com"), struct{ Errors []string }{}
	if viewer.Data("/etcdbackups/undo/hourly/compare", url.Values{}, http.StatusForbidden, &refusal); !strings.Contains(refusal.Errors[0], `cannot get resource "secrets"`) {
		t.Errorf("the errors for a viewer are %q", refusal.Errors)
	}

	tab.Go(s.console(world.Admin).Link())
	tab.Enter("orders")
	tab.Reads("Recording", "Gap of 20 min", "imported")
	tab.Audit("recording")
	tab.Enter("Compare snapshots")
	tab.Audit("compare")
	tab.Enter("Compare")
	tab.Reads("2 deleted, 0 changed, 1 added", "/orders/")
	tab.Audit("comparison")
	tab.Enter("Back")
	tab.Enter("Cancel")

	tab.Enter("Restore to a point in time")
	tab.Audit("target")
	tab.TabTo("Time in UTC")
	at := ago(5).UTC()
	tab.Type(at.Format("2006-01-02 15:04:05"))
	tab.Enter("Review the plan")
	tab.Reads("Allowed")
	tab.TabTo("Type the name")
	tab.Type("orders")
	tab.Enter("Restore Etcd orders")
	tab.Reads("orders-restore-", "Pending")
	var ordered v1alpha1.EtcdOperationList
	if must(t, admin.List(t.Context(), &ordered, client.InNamespace(e.Namespace))); len(ordered.Items) != 1 || ordered.Items[0].Spec.Restore.Target.Time.Unix() != at.Unix() {
		t.Errorf("ordered: %+v", ordered.Items)
	}
}
