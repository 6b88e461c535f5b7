package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/plan"
)

func TestOldPlanIsNotOrdered(t *testing.T) {
	s := testServer(t)
	p := &planJob{Path: "/plans/", done: make(chan struct{}), plan: &plan.Plan{}, ended: now().Add(-planLifetime - time.Second)}
	close(p.done)
	s.plans = append(s.plans, p)
	got, err := s.submitRestore(httptest.NewRequest(http.MethodPost, "/", nil))
	if err != nil || p.requested != nil || !strings.Contains(fmt.Sprint(got.data), "More changes would now be lost") {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestUndoSnapshotIsNotSuggested(t *testing.T) {
	all := make([]v1alpha1.TalosEtcdBackup, 1)
	all[0].Status.Snapshots = []v1alpha1.Snapshot{{Name: "newest", UndoOf: "rewind"}, {Name: "older"}}
	if got := suggested(all).Name; got != "older" {
		t.Errorf("got %q", got)
	}
}
