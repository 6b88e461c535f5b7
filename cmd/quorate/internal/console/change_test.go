package console

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate/report"
)

const restorePath = "/etcds/shop/orders/restore/hourly?to=latest"

// form returns the fields with which a browser would confirm a dialog.
func (s *shop) form(path string) url.Values {
	page, _ := s.send(asHTML, path, nil, http.StatusOK, "Allowed")
	return url.Values{
		"seen": matches(page, `name="seen" value="(.*?)"`), "token": matches(page, `name="token" value="(.*?)"`),
		"choice": {"yes"}, "confirm": {"orders"},
	}
}

func (s *shop) operations() []v1alpha1.EtcdOperation {
	var all v1alpha1.EtcdOperationList
	must(s.t, s.kube.List(s.t.Context(), &all))
	return all.Items
}

func TestRestoreIsRequestedOnceAndCanBeCanceled(t *testing.T) {
	s := newShop(t)
	s.record()
	first, secondTab := s.form(restorePath), s.form(restorePath)
	s.send(asHTML, restorePath, first, http.StatusSeeOther)
	s.send(asHTML, restorePath, first, http.StatusSeeOther)
	s.send(asHTML, restorePath, secondTab, http.StatusConflict, "is in progress")
	all := s.operations()
	if len(all) != 1 {
		t.Fatalf("got %d operations, want 1", len(all))
	}

	cancel := pathOf(&all[0]) + "/cancel"
	s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK, "<h2>A restore is pending</h2>", cancel)
	form := s.form(cancel)
	all[0].Status.Phase = v1alpha1.PhaseCompleted
	must(t, s.kube.Update(t.Context(), &all[0]))
	s.send(asHTML, cancel, form, http.StatusConflict, "has already ended")
	all[0].Status.Phase = v1alpha1.PhaseRunning
	must(t, s.kube.Update(t.Context(), &all[0]))
	s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK, "<h2>A restore is running</h2>")
	if s.send(asHTML, cancel, form, http.StatusSeeOther); len(s.operations()) > 0 {
		t.Error("the operation still exists")
	}
}

func TestChangesThatCanOnlyFailAreRefused(t *testing.T) {
	s := newShop(t)
	s.record()
	s.report(func(e *v1alpha1.Etcd) {
		e.Status.Disks = []v1alpha1.MemberDisk{{Name: "orders-0", State: v1alpha1.DiskEmpty}}
	})
	page, _ := s.send(asHTML, restorePath, nil, http.StatusOK, "Refused", "no safety snapshot can be taken")
	got := matches(page, `<code class="command">(.*?)</code>`)
	if len(got) != 1 || !strings.HasSuffix(got[0], "--backup hourly --latest --plan") {
		t.Errorf("want the command for this plan, got %q", got)
	}
	s.report(func(e *v1alpha1.Etcd) { e.Spec.Replicas = new(int32(0)) })
	s.send(asHTML, "/etcdbackups/shop/hourly/now", nil, http.StatusOK, "Refused", "hibernated")
}

func TestRecoveryNeedsALostQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*v1alpha1.EtcdStatus)
		isOffered bool
	}{
		"lost":         {func(*v1alpha1.EtcdStatus) {}, true},
		"never formed": {func(s *v1alpha1.EtcdStatus) { s.ClusterID, s.Conditions[1].Status = "", metav1.ConditionTrue }, false},
		"resuming":     {func(s *v1alpha1.EtcdStatus) { s.Problems[0].Severity = v1alpha1.SeverityInfo }, false},
	} {
		s := newShop(t)
		s.report(func(e *v1alpha1.Etcd) {
			e.Status.Conditions = []metav1.Condition{
				{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionFalse},
				{Type: v1alpha1.ConditionStalled, Status: metav1.ConditionFalse},
			}
			e.Status.Problems = []v1alpha1.Problem{{ID: v1alpha1.ReasonNoQuorum, Conditions: []string{v1alpha1.ConditionQuorate}}}
			c.change(&e.Status)
		})
		if page, _ := s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK); strings.Contains(page, "/recover") != c.isOffered {
			t.Errorf("%s: want an offer to recover: %t\n%s", name, c.isOffered, page)
		}
	}
}

func TestInvalidInputKeepsItsForm(t *testing.T) {
	s := newShop(t)
	s.record()
	talos := &v1alpha1.TalosEtcdBackup{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "mill"}}
	talos.Spec.ClusterRef.Name = "mill"
	must(t, s.kube.Create(t.Context(), talos))
	s.send(asHTML, "/etcds/shop/orders/restore/hourly?to=time&time=noon", nil, http.StatusBadRequest, "is not a time", `value="noon"`)
	s.send(asHTML, "/talosclusters/shop/mill/restore/mill", url.Values{"to": {"revision"}, "revision": {"0"}},
		http.StatusBadRequest, "is not a revision", `value="0"`)
	same := url.Values{"from": {"a"}, "to": {"a"}, "prefix": {"/p"}}
	s.send(asHTML, comparePath, same, http.StatusBadRequest, "two different snapshots", `value="/p"`)
	s.denied = true
	s.send(asHTML, comparePath, same, http.StatusForbidden, "secrets", `value="/p"`)
}

func TestDeletedEtcdHasAPageWhileItHasABackup(t *testing.T) {
	const path = "/etcds/shop/orders"
	s := newShop(t)
	must(t, s.kube.Delete(t.Context(), &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}))
	s.send(asHTML, "/", nil, http.StatusOK, path, "Absent")
	if page, _ := s.send(asHTML, path, nil, http.StatusOK, "The Etcd does not exist"); strings.Contains(page, "/scale") {
		t.Errorf("the page offers a change:\n%s", page)
	}
	s.send(asJSON, path, nil, http.StatusNotFound)
	must(t, s.kube.Delete(t.Context(), s.backup))
	s.send(asHTML, path, nil, http.StatusNotFound)
}

func TestPageOmitsExceptionsForOtherNames(t *testing.T) {
	s := newShop(t)
	rule := &v1alpha1.AdmissionRule{ObjectMeta: metav1.ObjectMeta{Name: "no-fridays"}}
	for _, name := range []string{"carts", "orders", "data-orders-0"} {
		rule.Spec.Exceptions = append(rule.Spec.Exceptions, v1alpha1.RuleException{
			Name: "for-" + name, Names: []string{name}, Expires: metav1.NewTime(report.Now().AddDate(0, 0, 1)),
		})
	}
	must(t, s.kube.Create(t.Context(), rule))
	page, _ := s.send(asHTML, "/etcds/shop/orders", nil, http.StatusOK, "for-orders", "for-data-orders-0")
	if strings.Contains(page, "for-carts") {
		t.Errorf("the page has another Etcd's exception:\n%s", page)
	}
}
