package etcd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// restoredCluster is the ID of the cluster that a seed pod builds.
const restoredCluster rejoin.ID = 0x7e570000000000aa

// runHelperPods runs the pods of a restore, and switches to the new cluster
// once the status has recorded it.
func (l *life) runHelperPods() {
	for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		if claim.Status.Phase == "" {
			l.provision(claim)
		}
	}
	for _, pod := range all[*corev1.Pod](l.apiStore) {
		hasVolume := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
		switch container := (corev1.ContainerStatus{Name: render.SeedContainer}); {
		case pod.Labels[render.LabelName] == "etcd":
		case !pod.DeletionTimestamp.IsZero():
			delete(l.apiStore.objects, keyOf(pod, pod.Name))
		case jobOf(l.t, pod).Stage != nil:
			l.runStagingPod(pod)
		case hasVolume && l.claim(0).Status.Phase != corev1.ClaimBound:
			pod.Status.Phase = corev1.PodPending
		case hasVolume && l.isSeedSlow:
			container.State.Running = &corev1.ContainerStateRunning{StartedAt: pod.CreationTimestamp}
			pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{container}}
		case l.helperFailure != "":
			container.RestartCount, container.LastTerminationState.Terminated = 3, &corev1.ContainerStateTerminated{ExitCode: 1, Message: l.helperFailure}
			pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{container}}
		default:
			container.State.Terminated = &corev1.ContainerStateTerminated{Message: fmt.Sprintf(`{"clusterID":"%s","revision":5000}`, restoredCluster)}
			pod.Status = corev1.PodStatus{Phase: corev1.PodSucceeded, ContainerStatuses: []corev1.ContainerStatus{container}}
		}
	}
	l.startStagedCluster()
	if e := l.etcd(); e != nil && e.Status.ClusterID == v1alpha1.HexID(restoredCluster.String()) && l.cluster != restoredCluster {
		founder := e.Status.Recovery.Founder.Name
		for _, disk := range l.disks {
			*disk = played{}
		}
		l.joined++
		*l.diskOf(l.ordinal(founder)) = played{member: rejoin.ID(l.joined), cluster: restoredCluster}
		l.cluster, l.version, l.strangers = restoredCluster, guard.Release{}, nil
		l.seats = []guard.Member{{ID: l.joined, Name: founder, PeerURLs: []string{l.names.PeerURL(founder)}}}
	}
}

// bucket is an S3 server with the EtcdBackup hourly.
type bucket struct {
	l       *life
	key     *snapshot.Key
	spec    v1alpha1.ObjectStore
	objects sync.Map
	// down fails every request, and deniesListing only listings.
	down, deniesListing atomic.Bool
	// readOnly refuses uploads. stalls keeps uploads waiting until they are canceled, and stalled counts those.
	readOnly, stalls atomic.Bool
	stalled          atomic.Int32
	// requests counts all requests.
	requests atomic.Int32
}

func (l *life) withBackup() *bucket {
	identity, err := age.GenerateX25519Identity()
	noError(l.t, err)
	b, ref := &bucket{l: l}, v1alpha1.LocalRef{Name: "store"}
	b.key, err = snapshot.ParseKey([]byte(identity.String()))
	noError(l.t, err)
	server := httptest.NewServer(b)
	l.t.Cleanup(server.Close)
	b.spec = v1alpha1.ObjectStore{Endpoint: server.URL, Bucket: "backups", CredentialsRef: ref}
	put(l.apiStore, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: ref.Name}, Data: map[string][]byte{
		v1alpha1.KeyIdentity: []byte(identity.String()), store.KeyAccessKeyID: []byte("id"), store.KeySecretAccessKey: []byte("secret"),
	}})
	put(l.apiStore, &v1alpha1.EtcdBackup{
		ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "hourly"},
		Spec:       v1alpha1.EtcdBackupSpec{EtcdRef: v1alpha1.LocalRef{Name: "main"}, ObjectStore: b.spec, IdentityRef: ref},
	})
	l.r.Recovery = true
	l.nodes = cmp.Or(l.nodes, render.MaxOrdinals) // A staging pod needs its member's node.
	l.schedule()
	for _, pod := range l.memberPods() {
		l.probe(pod)
	}
	return b
}

// archived is the content of an object that the bucket lists, and refuses to give.
var archived = []byte("archived")

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.requests.Add(1)
	content, found := b.objects.Load(path.Base(r.URL.Path))
	switch {
	case b.down.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.Method == http.MethodPut:
		b.upload(w, r)
	case r.URL.Query().Has("list-type") && b.deniesListing.Load():
		w.WriteHeader(http.StatusForbidden)
	case r.URL.Query().Has("list-type"):
		var entries []string
		for name, content := range b.objects.Range {
			if strings.HasPrefix(name.(string), r.URL.Query().Get("prefix")) {
				entries = append(entries, fmt.Sprintf("<Contents><Key>%s</Key><Size>%d</Size></Contents>", name, len(content.([]byte))))
			}
		}
		_, _ = fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", strings.Join(slices.Sorted(slices.Values(entries)), ""))
	case !found:
		w.WriteHeader(http.StatusNotFound)
	case bytes.Equal(content.([]byte), archived):
		w.WriteHeader(http.StatusForbidden)
	default:
		http.ServeContent(w, r, "", destroyedAt, bytes.NewReader(content.([]byte)))
	}
}

func (b *bucket) upload(w http.ResponseWriter, r *http.Request) {
	switch content, err := io.ReadAll(r.Body); {
	case err != nil, b.readOnly.Load():
		w.WriteHeader(http.StatusForbidden)
	case b.stalls.Load():
		b.stalled.Add(1)
		<-r.Context().Done()
		b.stalled.Add(-1)
	default:
		b.objects.Store(path.Base(r.URL.Path), content)
	}
}

// add stores a snapshot of the Etcd main that is so many hours old, and returns its name.
func (b *bucket) add(hours int, change func(*snapshot.Meta)) v1alpha1.SnapshotName {
	at := destroyedAt.Add(-time.Duration(hours) * time.Hour)
	m := snapshot.Meta{
		Protocols: &snapshot.Protocols{},
		Schema:    1, Name: snapshot.SnapshotName(at), Time: at, Namespace: "plant", Cluster: "main", EtcdUID: "first",
		Size: 1, PlainSize: 100 << 20, Sum: "sha256:0", PlainSum: "sha256:0", Revision: 10, ClusterVersion: "3.6.0",
	}
	if change != nil {
		change(&m)
	}
	signed, err := m.Sign(b.key)
	noError(b.l.t, err)
	b.objects.Store(m.Name, []byte("x"))
	b.objects.Store(snapshot.MetaName(m.Name), signed)
	return v1alpha1.SnapshotName(m.Name)
}

// restore creates an operation without a safety snapshot. Its status is updated in place.
func (l *life) restore(name v1alpha1.SnapshotName) *v1alpha1.EtcdOperation {
	op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: fmt.Sprint("restore-", l.apiStore.version)}, Spec: v1alpha1.EtcdOperationSpec{
		Kind: v1alpha1.OperationRestore, EtcdRef: v1alpha1.LocalRef{Name: "main"},
		Restore: &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "hourly"}, Snapshot: name, WithoutUndo: true},
	}}
	put(l.apiStore, op)
	return op
}

// reconcileRestore lets time pass like passFor. A restore stops the members, so it may cost the quorum.
func (l *life) reconcileRestore(d time.Duration) {
	for end := l.clock.Now().Add(d); l.clock.Now().Before(end); {
		l.pass()
	}
	l.broken = ""
}

func (l *life) wantPhase(op *v1alpha1.EtcdOperation, phase v1alpha1.OperationPhase, message string) {
	l.t.Helper()
	if op.Status.Phase != phase || !strings.Contains(op.Status.Message, message) {
		l.fatal(fmt.Sprintf("the operation is %s: %s\nwant %s: %s", op.Status.Phase, op.Status.Message, phase, message))
	}
	if phase == v1alpha1.PhasePaused && !strings.Contains(op.Status.Message, ": quorate restore etcd main -n plant ") {
		l.fatal("the message has no command: " + op.Status.Message)
	}
}
