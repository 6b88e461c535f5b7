package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/restore/plan"
)

// record gives the backup two ranges with a gap of ten minutes.
func (s *shop) record() {
	at := func(hour, minute int) metav1.Time {
		return metav1.NewTime(time.Date(2020, 1, 2, hour, minute, 0, 0, time.UTC))
	}
	s.backup.Spec.Continuous = &v1alpha1.ContinuousBackup{}
	s.backup.Status.Snapshots = []v1alpha1.Snapshot{{Name: "etcd-20200102T130000Z.snapshot.age", Time: at(13, 0), Revision: 100}}
	s.backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionRecording, Status: metav1.ConditionTrue}}
	s.backup.Status.Continuous = &v1alpha1.ContinuousStatus{RecordedUntil: new(metav1.NewTime(now().Add(-90 * time.Second))), Ranges: []v1alpha1.RestorableRange{
		{From: at(14, 10), To: at(15, 0), FromRevision: 300, ToRevision: 4000}, {From: at(13, 0), To: at(14, 0), FromRevision: 100, ToRevision: 200},
	}}
	s.save()
}

func TestRecordingIsShown(t *testing.T) {
	const path = "/etcds/shop/orders"
	s := newShop(t)
	if page, _ := s.send(asHTML, path, nil, http.StatusOK); strings.Contains(page, "ecording") {
		t.Errorf("a backup without spec.continuous shows a recording:\n%s", page)
	}
	s.record()
	s.send(asHTML, path, nil, http.StatusOK, `good">Recording<`, "1 min behind", "2020-01-02 14:10:00", "100 to 200", "Gap of 10 min", path+`/restore/hourly"`)
	s.backup.Status.Continuous.RecordedUntil.Time = now().Add(-time.Hour)
	s.save()
	s.send(asHTML, path, nil, http.StatusOK, `warn">Recording is behind<`)
	s.backup.Status.Conditions[0].Status, s.backup.Status.Conditions[0].Message = metav1.ConditionFalse, "No member sends its changes."
	s.save()
	s.send(asHTML, path, nil, http.StatusOK, `warn">Not recording<`, "No member sends its changes.")
}

func TestImportedAndDerivedSnapshotsAreMarked(t *testing.T) {
	s := newShop(t)
	others := []v1alpha1.Snapshot{{Name: "derived", DerivedFrom: "0"}, {Name: "imported", Imported: true}}
	for i := range others {
		others[i].Time, others[i].Verified = metav1.Now(), new(metav1.Now())
	}
	s.backup.Status.OtherSnapshots = others
	s.save()
	if body, _ := s.send(asJSON, "/", nil, http.StatusOK, "orders"); strings.Contains(body, "lastProvedBackup") {
		t.Error("they count as the last backup")
	}
	talos := []v1alpha1.TalosEtcdBackup{{Status: s.backup.Status}}
	if got := suggested(talos); got.Name != "" {
		t.Errorf("%s is suggested", got.Name)
	}
	s.backup.Status.Snapshots = make([]v1alpha1.Snapshot, 2*report.MaxRecent)
	s.save()
	s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK, "<small>imported</small>", "/restore/hourly/imported", "<small>built by a restore</small>")
}

func TestEtcdIsRestoredToATarget(t *testing.T) {
	const path = "/etcds/shop/orders/restore/hourly"
	for query, want := range map[string]string{
		"to=time&time=2020-01-02+14:30:05&revision=": "the state at 2020-01-02T14:30:05Z",
		"to=time&time=2020-01-02T15:30:05%2B01:00":   "the state at 2020-01-02T14:30:05Z",
		"to=revision&revision=3%C2%A0500&time=x":     "revision 3500",
		"to=latest":                                  "the latest state",
	} {
		s := newShop(t)
		s.record()
		s.send(asHTML, path, nil, http.StatusOK, `method="get"`, `value="time"`, `value="revision"`, `value="latest"`, "Gap of 10 min")
		s.send(asHTML, path+"?"+query, nil, http.StatusOK, want, path+"?to=", "Allowed")
		var dialog changeDialog
		body, _ := s.send(asJSON, path+"?"+query, nil, http.StatusOK)
		must(t, json.Unmarshal([]byte(body), &dialog))
		form := url.Values{"seen": {dialog.Seen}, "choice": {"yes"}, "confirm": {"orders"}}
		s.send(asJSON, path+"?to=revision&revision=150", form, http.StatusConflict)

		s.backup.Status.Continuous.Ranges[0].ToRevision++ // The recording goes on while the user reads.
		s.save()
		s.send(asJSON, path+"?"+query, form, http.StatusOK)
		var all v1alpha1.EtcdOperationList
		if must(t, s.kube.List(t.Context(), &all)); len(all.Items) != 1 || fmt.Sprint(all.Items[0].Spec.Restore.Target) != want {
			t.Errorf("%s: got %+v, want a restore to %s", query, all.Items, want)
		}
	}
}

func TestInvalidTargets(t *testing.T) {
	const path = "/etcds/shop/orders/restore/hourly"
	s := newShop(t)
	s.record()
	for query, want := range map[string]string{
		"to=time&time=": "is not a time", "to=time&time=02/01/2020+14:30": "is not a time", "to=revision&revision=0": "is not a revision",
		"to=soon": "Choose a point in time", "revision=150": "Choose a point in time",
	} {
		s.send(asJSON, path+"?"+query, nil, http.StatusBadRequest, want)
	}
	s.send(asJSON, path, url.Values{}, http.StatusBadRequest, "Choose a point in time")
	s.send(asHTML, path+"?to=time&time=2020-01-02+14:05:00", nil, http.StatusOK, "Refused", "No backup can restore")
	s.send(asHTML, "/etcds/shop/other/restore/hourly", nil, http.StatusNotFound, "another cluster")
}

func TestTalosPlanHasTheTarget(t *testing.T) {
	const path = "/talosclusters/shop/mill/restore"
	s, named := newShop(t), metav1.ObjectMeta{Namespace: "shop", Name: "mill"}
	s.record()
	must(t, s.kube.Create(t.Context(), &v1alpha1.TalosCluster{ObjectMeta: named}))
	must(t, s.kube.Create(t.Context(), &v1alpha1.TalosEtcdBackup{ObjectMeta: named, Spec: v1alpha1.TalosEtcdBackupSpec{ClusterRef: v1alpha1.LocalRef{Name: "mill"}}, Status: s.backup.Status}))
	s.send(asHTML, path, nil, http.StatusOK, path+`/mill"`)
	s.send(asHTML, path+"/mill", nil, http.StatusOK, `method="post"`, "without-undo")
	s.send(asJSON, path+"/mill", url.Values{}, http.StatusBadRequest, "Choose a point in time")
	s.send(asHTML, "/talosclusters/shop/none/restore/mill", url.Values{"to": {"revision"}, "revision": {"150"}}, http.StatusBadRequest, "none")
	if r := s.plans[0].Request; r.Backup != "mill" || r.Snapshot != "" || fmt.Sprint(r.Target) != "revision 150" {
		t.Errorf("the request is %+v", r)
	}
}

// etcd stores no times, so a revision from a snapshot's history has none.
func TestTalosPagesNameATargetWithoutATime(t *testing.T) {
	target := &v1alpha1.RestoreTarget{Revision: 150}
	s, v := testServer(t), review{planJob: &planJob{Began: now(), Request: plan.Request{Target: target}}, Plan: &plan.Plan{Steps: make([]string, plan.HarmlessSteps)}}
	for name, want := range map[string]string{"plan": "The changes after revision 150 would be lost", "order": "to revision 150?"} {
		if page := s.render(name, "content", v); !strings.Contains(page, want) || strings.Contains(page, "0001") || strings.Contains(page, " days") {
			t.Errorf("want %q, and no time:\n%s", want, page)
		}
	}
}

func TestEarlierEtcdIsShown(t *testing.T) {
	s := newShop(t)
	s.record()
	s.backup.Status.EarlierEtcds = []v1alpha1.EarlierEtcd{{Time: metav1.Now(), Revision: 9000, RestoreCommand: "quorate restore etcd orders --latest"}}
	s.save()
	for _, path := range []string{"/etcds/shop/orders", "/etcds/shop/orders/restore/hourly?to=latest"} {
		s.send(asHTML, path, nil, http.StatusOK, "data of an earlier Etcd", "quorate restore etcd orders")
	}
}
