package etcd

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/test/harness/s3"
)

func (v *vault) awaitRestoreReady() {
	v.p.t.Helper()
	v.until("the check of the store", func(s v1alpha1.TalosEtcdBackupStatus) bool {
		return meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRestoreReady) &&
			meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionRestoreReady).Reason == v1alpha1.ReasonStoreChecked
	})
}

func TestBucketThatNeverForgets(t *testing.T) {
	t.Parallel()
	server, err := s3.StartSelected(t.Context(), t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, server.Stop()) })
	proxy, err := s3.NewProxy(server.Endpoint, false)
	must(t, err)
	t.Cleanup(proxy.Close)
	proxy.Set(func(r *http.Request) s3.Fault {
		_, err := os.Stat(filepath.Join(server.Buckets, s3.Bucket, path.Base(r.URL.Path)))
		if isOverwrite := err == nil && (r.Method == http.MethodPut || r.Method == http.MethodPost); isOverwrite || r.Method == http.MethodDelete {
			return s3.Fault{Status: http.StatusForbidden, Code: "AccessDenied", Message: "Access Denied"}
		}
		return s3.Fault{}
	})
	p := newPlant(t, 1)
	credentials := map[string]string{"accessKeyID": s3.AccessKeyID, "secretAccessKey": s3.SecretAccessKey}
	v := p.backUpTo(v1alpha1.ObjectStore{Endpoint: proxy.URL, Bucket: s3.Bucket}, credentials, continuously)
	v.Server = server
	v.patch(`{"retention":1,"keep":{}}`)
	v.awaitRecorded(1, time.Time{})
	v.awaitRestoreReady()

	v.restoreAndUndo("first")
	v.until("a ready backup that reports the refused deletions", func(s v1alpha1.TalosEtcdBackupStatus) bool {
		return meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) && meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRetentionFailed)
	})

	isHealthy := func(s v1alpha1.TalosEtcdBackupStatus) bool {
		return meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) && meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionRetentionFailed) == nil
	}
	v.patch(`{"schedule":"@daily","lifecycleExpirationDays":10}`) // The age has to fit both the schedule and the interval.
	v.until("the lifecycle rule to end the pruning", isHealthy)
	earlier := len(proxy.Seen())
	v.restoreAndUndo("second")
	v.until("a ready backup", isHealthy)
	for _, request := range proxy.Seen()[earlier:] {
		if strings.HasPrefix(request, http.MethodDelete) {
			t.Errorf("with a lifecycle rule, the store received %s", request)
		}
	}
}

// restoreAndUndo restores to a time that only the recording has, and then the merged safety snapshot. The bucket must keep its parts.
func (v *vault) restoreAndUndo(prefix string) {
	p := v.p
	v.take()
	p.put(prefix)
	revision, before := p.contents()
	moment := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
	v.awaitRecorded(revision, moment)
	p.deletePrefix("/" + prefix + "/")
	p.put("after-" + prefix)
	last, latest := p.contents()
	v.awaitRecorded(last, moment)

	p.quorate(restoreLine+" --time "+moment.Format(time.RFC3339), 0, fmt.Sprintf("Restored the data of revision %d (", revision))
	p.settled(1)
	p.wantContents(before, last)

	isMerged := func(s v1alpha1.Snapshot) bool { return s.UndoOf != "" && !s.Time.Time.Before(moment) && !s.InParts }
	all := v.until("the merge", func(s v1alpha1.TalosEtcdBackupStatus) bool { return slices.ContainsFunc(s.Snapshots, isMerged) }).Snapshots
	safety := all[slices.IndexFunc(all, isMerged)].Name
	if _, err := os.Stat(v.path(snapshot.PartsName(safety))); err != nil {
		p.t.Errorf("safety snapshot %s was not taken in parts: %v", safety, err)
	}
	last, _ = p.contents()
	p.quorate(restoreLine+" --without-undo --snapshot "+safety, 0, "completed")
	p.settled(1)
	p.wantContents(latest, last)
	last, _ = p.contents()
	v.awaitRecorded(last, moment)
}
