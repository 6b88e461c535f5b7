package etcd

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// besideBackup returns a new Etcd without restoreFrom, and the status of its backup, which has not read its store yet.
func besideBackup(t *testing.T) (*life, *bucket, *v1alpha1.TalosEtcdBackupStatus) {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("1Gi"))}})
	b := l.withBackup()
	l.apiStore.listsBackups = true
	return l, b, &one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status
}

func notReady(reason string) []metav1.Condition {
	return []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: reason}}
}

func besideEarlierData(t *testing.T) (*life, *bucket) {
	l, b, status := besideBackup(t)
	status.Conditions = notReady(v1alpha1.ReasonEtcdNotRunning)
	status.Snapshots = []v1alpha1.Snapshot{{Name: b.take(3, "main", "first").Name, Revision: 11, Keys: 10, ClusterID: "c1"}}
	return l, b
}

func (l *life) wantNoMembers(parts ...string) {
	l.t.Helper()
	if l.passFor(10 * time.Minute); len(all[*corev1.Pod](l.apiStore)) > 0 || l.etcd().Status.ClusterID != "" {
		l.fatal("the Etcd has started empty")
	}
	l.wantStatus(parts...)
}

func TestEtcdBesideItsEarlierDataIsRestoredAsAdvised(t *testing.T) {
	l, _ := besideEarlierData(t)
	l.wantNoMembers("ERR_EARLIER_DATA", "EtcdBackup hourly has the data of an earlier Etcd")
	patch := regexp.MustCompile(`-p '(\{.*?\})'`).FindStringSubmatch(edits.Says(l.etcd().Status))
	var advised v1alpha1.Etcd
	noError(t, json.Unmarshal([]byte(patch[1]), &advised))
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.RestoreFrom = advised.Spec.Etcd.RestoreFrom })
	if job := l.seedJob(); !strings.Contains(job, one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status.Snapshots[0].Name) {
		l.fatal("want the backup's snapshot: " + job)
	}
}

func TestEtcdStartsEmptyOnlyWithItsOwnAnnotation(t *testing.T) {
	l, _ := besideEarlierData(t)
	l.etcd().Annotations = map[string]string{v1alpha1.AnnotationStartEmpty: "the UID of an earlier Etcd"}
	l.wantNoMembers(v1alpha1.AnnotationStartEmpty + "=" + string(l.etcd().UID))
	l.etcd().Annotations[v1alpha1.AnnotationStartEmpty] = string(l.etcd().UID)
	l.passFor(5 * time.Minute)
	l.wantReady()
	one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status.EarlierEtcds = []v1alpha1.EarlierEtcd{{Revision: 11}}
	l.wantOutdated("")
}

func TestKeptVolumesAreAdvisedBeforeARestore(t *testing.T) {
	l, _ := besideEarlierData(t)
	l.provision(render.PVC(l.names, 0))
	l.wantNoMembers("spec.storage.adoptClusterID: c1")
	if said := edits.Says(l.etcd().Status); strings.Index(said, "adoptClusterID") > strings.Index(said, "restoreFrom") {
		l.fatal("the restore is advised first")
	}
}

func TestEtcdWaitsUntilItsBackupHasReadAnEmptyStore(t *testing.T) {
	l, _, status := besideBackup(t)
	l.etcd().CreationTimestamp = metav1.NewTime(l.clock.Now())
	l.pass()
	l.wantStatus("Waiting for EtcdBackup hourly to read its store")
	l.wantNoMembers("ERR_EARLIER_DATA", v1alpha1.AnnotationStartEmpty)
	status.Conditions = notReady(v1alpha1.ReasonStoreUnreachable)
	l.wantNoMembers("ERR_EARLIER_DATA", "has not read all of its store")
	status.Conditions = notReady(v1alpha1.ReasonEtcdNotRunning)
	l.passFor(5 * time.Minute)
	l.wantReady()
}

func TestBackupThatArrivesAfterAnEmptyStartIsReported(t *testing.T) {
	l := settledLife(t, 3)
	l.withBackup()
	l.apiStore.listsBackups = true
	l.wantOutdated("")
	one[*v1alpha1.EtcdBackup](l.apiStore, "hourly").Status.EarlierEtcds = []v1alpha1.EarlierEtcd{{Revision: 11}}
	l.wantOutdated(metav1.ConditionTrue)
	advised := regexp.MustCompile(`etcd/main (\S+)=(-?\d+)`).FindStringSubmatch(edits.Says(l.etcd().Status))
	l.etcd().Annotations = map[string]string{advised[1]: advised[2]}
	l.wantOutdated("")
}
