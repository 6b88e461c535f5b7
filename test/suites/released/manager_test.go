package released

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/manifests"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/fakenode/wrap"
	"github.com/quorate/quorate/test/harness/s3"
	"github.com/quorate/quorate/test/harness/world"
)

const storageClass = `apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: standard
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/host-path`

// firstRenewal is a little less than the age at which Quorate renews a certificate.
const firstRenewal = 240 * 24 * time.Hour

// installation is today's Quorate, with fake nodes.
type installation struct {
	*world.World
	kube client.Client
}

func install(t *testing.T) installation {
	t.Helper()
	log.SetLogger(log.Log.WithSink(log.NullLogSink{}))
	// The world must outlive the test's context, which ends before the cleanup.
	w, err := world.Start(context.WithoutCancel(t.Context()), world.Options{
		Cluster: cluster.Options{ControllerManager: true}, Nodes: true, EtcdMinors: []string{"3.6"}, Controllers: true,
	})
	noError(t, err)
	resolver := net.DefaultResolver
	net.DefaultResolver = wrap.Resolver(w.Nodes.DNS()) // The members have no other names.
	t.Cleanup(func() {
		if net.DefaultResolver = resolver; t.Failed() {
			t.Log(w.Logs())
		}
		noError(t, w.Stop())
	})
	noError(t, w.Apply(t.Context(), storageClass))
	return installation{w, must(client.New(w.AdminConfig(), client.Options{Scheme: must(etcd.Scheme())}))}
}

func await(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	noError(t, cluster.UntilStable(ctx, what, check))
}

// load gives the API server, the nodes and the object store a release's data. It writes to the API server's etcd, because
// a creation would assign new UIDs, and drop the statuses.
func (i installation) load(t *testing.T, c capture, server *s3.Server) {
	t.Helper()
	for _, pvc := range objectsOf[*corev1.PersistentVolumeClaim](t, c) {
		disks := filepath.Join(i.Dir, "nodes", "disks")
		noError(t, os.MkdirAll(disks, 0o700))
		noError(t, os.Rename(filepath.Join(c.dir, "disks", pvc.Name), filepath.Join(disks, pvc.Spec.VolumeName)))
	}
	var endpoints []string
	for _, b := range objectsOf[*v1alpha1.EtcdBackup](t, c) {
		noError(t, os.Rename(filepath.Join(c.dir, "store"), filepath.Join(server.Buckets, s3.Bucket, b.Spec.ObjectStore.Prefix)))
		endpoints = append(endpoints, `"`+b.Spec.ObjectStore.Endpoint+`"`, `"`+server.Endpoint+`"`)
	}
	var puts []clientv3.Op
	for key, value := range c.objects {
		puts = append(puts, clientv3.OpPut(key, strings.NewReplacer(endpoints...).Replace(string(value))))
	}
	storage := must(clientv3.New(clientv3.Config{Endpoints: []string{i.EtcdURL()}, Logger: zap.NewNop()}))
	_, err := storage.Txn(t.Context()).Then(puts...).Commit()
	noError(t, errors.Join(err, storage.Close()))
}

func TestManagerTakesOverTheEtcdsOfReleases(t *testing.T) {
	i := install(t)
	server, err := s3.Start(t.Context(), must(s3.Binary(t.Context(), os.Stderr)), t.TempDir())
	noError(t, err)
	t.Cleanup(func() { noError(t, server.Stop()) })
	forEachRelease(t, func(t *testing.T, r release) {
		c := r.unpack(t, "etcds")
		if time.Now().Before(objectsOf[*v1alpha1.Etcd](t, c)[0].CreationTimestamp.Time) {
			t.Skip("NOT TESTED: this machine's clock is before the samples' times, so their certificates are not valid yet")
		}
		// As in an upgrade, the objects are there before the manager starts.
		noError(t, i.StopManagers(t.Context()))
		i.load(t, c, server)
		noError(t, i.StartManagers(t.Context()))
		for _, e := range objectsOf[*v1alpha1.Etcd](t, c) {
			i.wantSameCluster(t, e)
			i.wantKeys(t, c, e)
		}
		i.wantSameObjects(t, c)
	})
}

// wantSameCluster waits until today's manager has updated every member.
func (i installation) wantSameCluster(t *testing.T, released *v1alpha1.Etcd) {
	t.Helper()
	var e v1alpha1.Etcd
	await(t, "Etcd "+released.Name+" to be updated and Ready", func(ctx context.Context) error {
		var pods corev1.PodList
		err := errors.Join(i.kube.Get(ctx, client.ObjectKeyFromObject(released), &e),
			i.kube.List(ctx, &pods, client.InNamespace(released.Namespace), client.MatchingLabels{"app.kubernetes.io/instance": released.Name}))
		if err != nil {
			return err
		}
		updated := slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool {
			return p.Spec.PriorityClassName == "" || p.Status.Phase != corev1.PodRunning
		})
		if len(updated) != int(*e.Spec.Replicas) || !meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionReady) {
			return fmt.Errorf("%d pods are updated, and the status is %+v", len(updated), e.Status)
		}
		return nil
	})
	ids := func(e *v1alpha1.Etcd) []string {
		all := []string{string(e.UID), string(e.Status.ClusterID)}
		for _, m := range e.Status.Members {
			all = append(all, m.Name+"="+string(m.ID))
		}
		return all
	}
	if got, want := ids(&e), ids(released); !slices.Equal(got, want) {
		t.Errorf("Etcd %s has the IDs %v, want %v", e.Name, got, want)
	}
}

// wantKeys reads each member, and then writes.
func (i installation) wantKeys(t *testing.T, c capture, e *v1alpha1.Etcd) {
	t.Helper()
	config, scheme := clientv3.Config{Logger: zap.NewNop()}, "http"
	for _, s := range objectsOf[*corev1.Secret](t, c) {
		switch s.Name {
		case e.Name + "-root":
			config.Username, config.Password = "root", string(s.Data["etcd-root-password"])
		case e.Name + "-client-tls":
			s = current(t, i, s) // It may have been renewed.
			pair := must(tls.X509KeyPair(s.Data["tls.crt"], s.Data["tls.key"]))
			config.TLS, scheme = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}, "https"
			config.TLS.RootCAs.AppendCertsFromPEM(s.Data["ca.crt"])
		}
	}
	do := func(member string, op clientv3.Op) (response clientv3.OpResponse) {
		await(t, "an answer of "+member, func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			config.Context, config.Endpoints = ctx, []string{fmt.Sprintf("%s://%s.%s-peer.%s.svc:2379", scheme, member, e.Name, e.Namespace)}
			connection, err := clientv3.New(config)
			if err != nil {
				return err
			}
			defer func() { _ = connection.Close() }() // The request has been answered.
			response, err = connection.Do(ctx, op)
			return err
		})
		return response
	}
	want := decodeSample[map[string]liveState](t, c.dir, "live.json")[e.Name]
	for _, m := range e.Status.Members {
		response := do(m.Name, clientv3.OpGet("", clientv3.WithPrefix())).Get()
		got := liveState{Revision: response.Header.Revision}
		for _, kv := range response.Kvs {
			got.Keys = append(got.Keys, liveKey{string(kv.Key), string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease})
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s has %+v, want %+v", m.Name, got, want)
		}
	}
	do(e.Status.Members[0].Name, clientv3.OpPut("/upgraded", "yes"))
}

// wantSameObjects checks that no volume or credential was replaced, no operation has run again, and no snapshot is lost.
func (i installation) wantSameObjects(t *testing.T, c capture) {
	t.Helper()
	for _, released := range objectsOf[*corev1.PersistentVolumeClaim](t, c) {
		if pvc := current(t, i, released); pvc.UID != released.UID || pvc.DeletionTimestamp != nil {
			t.Errorf("PVC %s was replaced", pvc.Name)
		}
	}
	for _, released := range objectsOf[*corev1.Secret](t, c) {
		mayBeRenewed := released.Data["tls.crt"] != nil && time.Since(released.CreationTimestamp.Time) > firstRenewal
		if !mayBeRenewed && !reflect.DeepEqual(current(t, i, released).Data, released.Data) {
			t.Errorf("Secret %s was changed", released.Name)
		}
	}
	for _, released := range objectsOf[*v1alpha1.EtcdOperation](t, c) {
		if op := current(t, i, released); !reflect.DeepEqual(op.Spec, released.Spec) || op.Status.Phase != v1alpha1.PhaseCompleted {
			t.Errorf("EtcdOperation %s has become %+v", op.Name, op)
		}
	}
	for _, released := range objectsOf[*v1alpha1.EtcdBackup](t, c) {
		request := fmt.Sprintf(`{"metadata":{"annotations":{%q:"upgraded"}}}`, v1alpha1.AnnotationBackupRequested)
		noError(t, i.kube.Patch(t.Context(), released.DeepCopy(), client.RawPatch("application/merge-patch+json", []byte(request))))
		var status v1alpha1.TalosEtcdBackupStatus
		await(t, "a new snapshot", func(context.Context) error {
			if status = *current(t, i, released).BackupStatus(); status.ObservedBackupRequest != "upgraded" {
				return fmt.Errorf("the backup has the conditions %+v", status.Conditions)
			}
			return nil
		})
		for _, want := range released.Status.Snapshots {
			if !want.FirstPart && !slices.ContainsFunc(status.Snapshots, func(s v1alpha1.Snapshot) bool { return s.Name == want.Name }) {
				t.Errorf("the backup no longer lists %s", want.Name)
			}
		}
	}
}

func current[T any, P interface {
	*T
	client.Object
}](t *testing.T, i installation, released P) P {
	t.Helper()
	object := P(new(T))
	noError(t, i.kube.Get(t.Context(), client.ObjectKeyFromObject(released), object))
	return object
}

// The CRD of release 0.7 lacks status.peerTLS. If the API server dropped it, the members would start without TLS.
func TestOutdatedCRDHoldsAnEtcd(t *testing.T) {
	i := install(t)
	crds := must(manifests.LoadCRDs())
	crd := crds[slices.IndexFunc(crds, func(c *apiextensionsv1.CustomResourceDefinition) bool { return c.Spec.Names.Kind == "Etcd" })]
	outdated := crd.DeepCopy()
	world.StripRules(outdated)
	delete(outdated.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"].Properties, "peerTLS")
	delete(outdated.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"].Properties, "problems")
	noError(t, i.InstallCRDs(t.Context(), outdated))
	noError(t, i.StopManagers(t.Context()))
	noError(t, i.StartManagers(t.Context()))
	await(t, "the Etcd to be admitted", func(ctx context.Context) error {
		return i.Apply(ctx, "{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: new, namespace: default}, "+
			"spec: {replicas: 1, etcd: {version: 3.6.16}}}")
	})
	// The second refusal shows that a whole reconcile has ended.
	for text, count := range map[string]int{"The CRDs are outdated": 1, "strict decoding error": 2} {
		await(t, "the manager to log "+text, func(context.Context) error {
			if got := strings.Count(must(i.Managers()[0].Log()), text); got < count {
				return fmt.Errorf("it has %d of %d lines", got, count)
			}
			return nil
		})
	}
	getSet := func(ctx context.Context) error {
		return i.kube.Get(ctx, client.ObjectKey{Namespace: "default", Name: "new"}, &appsv1.StatefulSet{})
	}
	if err := getSet(t.Context()); !apierrors.IsNotFound(err) {
		t.Errorf("got %v, want no StatefulSet", err)
	}
	await(t, "the status to report the failure", func(ctx context.Context) error {
		var e v1alpha1.Etcd
		if err := i.kube.Get(ctx, client.ObjectKey{Namespace: "default", Name: "new"}, &e); err != nil {
			return err
		}
		if len(e.Status.LastErrors) == 0 || e.Status.LastErrors[0].Code != v1alpha1.ErrReconcile {
			return fmt.Errorf("its errors are %v", e.Status.LastErrors)
		}
		return nil
	})
	noError(t, i.InstallCRDs(t.Context(), crd))
	await(t, "the StatefulSet", getSet)
}
