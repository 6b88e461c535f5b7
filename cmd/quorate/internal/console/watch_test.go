package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/pause"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
	"github.com/quorate/quorate/internal/restore"
)

// viewer is a client of an event stream.
type viewer struct {
	*httptest.ResponseRecorder
	mu   sync.Mutex
	seen update
}

func (v *viewer) Write(event []byte) (int, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(event), json.Unmarshal(bytes.TrimPrefix(event, []byte("data: ")), &v.seen)
}

// soon returns a part of the page after five seconds of synctest time.
func (v *viewer) soon(part string) string {
	<-time.After(5 * time.Second)
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.seen.Parts[part]
}

func testServer(t *testing.T, objects ...client.Object) *server {
	scheme := runtime.NewScheme()
	if err := errors.Join(v1alpha1.AddToScheme(scheme), coordinationv1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	return newServer(t.Context(), fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build(), 1, Options{Config: &rest.Config{}, ShowLink: func(string) {}})
}

func open(s *server, v view) *viewer {
	w, r := &viewer{ResponseRecorder: httptest.NewRecorder()}, httptest.NewRequestWithContext(s.ctx, http.MethodGet, "/", nil)
	r.SetPathValue("name", "rewind")
	go s.stream(w, r, v)
	return w
}

// moment is what the API and the store return for a while, and what the page must show.
type moment struct {
	// api and store are a step, a phase, or an error. errSlow comes only at the deadline.
	api, store any
	says       string
	// alarms is whether the page must show a warning or an error.
	alarms bool
	lasts  time.Duration
}

func operationAt(at any) *v1alpha1.TalosOperation {
	op := &v1alpha1.TalosOperation{ObjectMeta: metav1.ObjectMeta{Name: "rewind"}}
	op.Status = v1alpha1.TalosOperationStatus{Phase: v1alpha1.PhaseRunning, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: v1alpha1.StepWiping}}
	switch at := at.(type) {
	case v1alpha1.RestoreStep:
		op.Status.EtcdRestore.Step = at
	case v1alpha1.OperationPhase:
		op.Status.Phase = at
	}
	return op
}

func sourcesOf(current func() moment) *operate.Sources {
	fails := func(ctx context.Context, answer any, deadline time.Duration) error {
		err, _ := answer.(error)
		if errors.Is(err, errSlow) {
			_ = pause.For(ctx, deadline)
		}
		return err
	}
	return &operate.Sources{
		OfflineCommand: "quorate restore talos-offline",
		Servers: operate.Servers{{Get: func(ctx context.Context, _ client.ObjectKey) (*v1alpha1.TalosOperation, error) {
			return operationAt(current().api), fails(ctx, current().api, 5*time.Second)
		}}},
		Marker: func(ctx context.Context) (*restore.Marker, error) {
			if err := fails(ctx, current().store, 3*time.Second); err != nil {
				return nil, err
			}
			m, op := &restore.Marker{Operation: restore.Operation{Name: "rewind"}}, operationAt(current().store)
			if m.Step = op.Status.EtcdRestore.Step; operate.HasStopped(op) {
				m.Failure = "cp-3 does not come back."
			}
			return m, nil
		},
	}
}

func TestPageIsRightWithinFiveSeconds(t *testing.T) {
	const wiping, recovering, rejoining = v1alpha1.StepWiping, v1alpha1.StepRecovering, v1alpha1.StepRejoining
	missing, denied := apierrors.NewNotFound(schema.GroupResource{}, "rewind"), apierrors.NewUnauthorized("")
	begins := moment{api: v1alpha1.RestoreStep(""), store: restore.ErrNoMarker, says: `busy">Preparing`}
	for name, course := range map[string][]moment{
		"a whole restore": {
			{api: begins.api, store: wiping, says: `busy">Wiping`},
			{api: errSlow, store: wiping, says: "The Kubernetes API is down, as expected"},
			{api: errSlow, store: recovering, says: `busy">Recovering`},
			{api: errSlow, store: errSlow, says: "Progress is currently unknown"},
			{api: denied, store: rejoining, says: "The API server is starting"},
			{api: missing, store: rejoining, says: "Waiting for the controller to recreate this operation"},
			{api: v1alpha1.StepReconciling, store: errSlow, says: `busy">Reconciling`},
			{api: v1alpha1.PhaseCompleted, store: restore.ErrNoMarker, says: "is restored to"},
		},
		"it stops, and is finished by hand": {
			{api: io.EOF, store: wiping, lasts: operate.UsualOutage, says: "for longer than a restore usually takes", alarms: true},
			{api: io.EOF, store: v1alpha1.PhasePaused, says: "<h2>How to continue without the API", alarms: true},
			{api: missing, store: rejoining, says: `busy">Rejoining`},
		},
		"nobody resumes it":       {{api: missing, store: rejoining, lasts: operate.MissingLimit, says: "the restore has not resumed", alarms: true}},
		"the rewind took a token": {{api: denied, store: rejoining, lasts: startingFor, says: "Log in again", alarms: true}},
		"another outage":          {{api: io.EOF, store: restore.ErrNoMarker, lasts: startingFor, says: "The API server is unreachable", alarms: true}},
	} {
		for offset := time.Duration(0); offset < 6*time.Second; offset += 330 * time.Millisecond {
			if course[0].lasts > 0 && offset > 0 {
				break
			}
			synctest.Test(t, func(t *testing.T) {
				var current atomic.Pointer[moment]
				current.Store(&begins)
				s := testServer(t, operationAt(v1alpha1.PhaseCompleted))
				s.watch(operationAt(begins.api), sourcesOf(func() moment { return *current.Load() }))
				page := open(s, s.operation)
				for _, m := range append([]moment{begins}, course...) {
					<-time.After(offset)
					current.Store(&m)
					<-time.After(m.lasts)
					got := page.soon("content")
					if alarms := strings.Contains(got, "warn") || strings.Contains(got, " bad"); !strings.Contains(got, m.says) || alarms != m.alarms {
						t.Fatalf("%s, %s between changes: want %+v, got\n%s", name, offset, m, screen.Line(got))
					}
				}
			})
		}
	}
}

func TestOldPageStaysAndSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		s := testServer(t)
		shown := open(s, func(r *http.Request) (*page, error) {
			if hangs.Load() {
				<-r.Context().Done()
			}
			return s.clusters(r)
		})
		if got := shown.soon("notice"); got != "" {
			t.Errorf("a fresh page says %s", got)
		}
		hangs.Store(true)
		if notice, content := shown.soon("notice"), shown.soon("content"); !strings.Contains(notice, "The Kubernetes API server is unreachable") || !strings.Contains(content, "No clusters yet") {
			t.Errorf("got %s above %s", notice, content)
		}
	})
}

func TestStatusesWithoutAManagerAreCalledOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := testServer(t, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: lease.Election}, Spec: coordinationv1.LeaseSpec{RenewTime: new(metav1.NowMicro())}})
		page := open(s, s.clusters)
		for _, want := range []bool{false, true} {
			if got := page.soon("content"); strings.Contains(got, "No manager has run") != want {
				t.Errorf("want the warning %t: %s", want, got)
			}
			<-time.After(report.ManagerAbsentAfter)
		}
		// A restore also brings back an old Lease.
		s.watch(operationAt(nil), sourcesOf(func() moment { return moment{api: apierrors.NewNotFound(schema.GroupResource{}, "rewind")} }))
		if got := page.soon("content"); strings.Contains(got, "No manager") || !strings.Contains(got, "Watch the restore") {
			t.Errorf("after a rewind: %s", got)
		}
		if got := s.troubleOf(errSlow); got.Severity != report.Busy {
			t.Errorf("an API that is silent in a restore is %+v", got)
		}
	})
}

func TestPlaneState(t *testing.T) {
	at, mute := new(now()), &restoring.Seen{Mute: "no answer"}
	wiped := restore.Node{Machine: "cp-3", BootID: "old", ResetAt: at}
	for _, c := range []struct {
		restoring.State
		node restore.Node
		seen *restoring.Seen
		want string
	}{
		{restoring.State{Step: v1alpha1.StepWiping}, restore.Node{Machine: "cp-2", LeftAt: at}, nil, "Left etcd"},
		{restoring.State{Step: v1alpha1.StepWiping}, wiped, nil, "Being wiped"},
		{restoring.State{Step: v1alpha1.StepWiping}, wiped, mute, "Rebooting"},
		{restoring.State{Step: v1alpha1.StepWiping, Failure: "too late"}, wiped, mute, "Unreachable"},
		{restoring.State{Step: v1alpha1.StepWiping}, wiped, &restoring.Seen{BootID: "new"}, "Wiped"},
		{restoring.State{Step: v1alpha1.StepWiping}, wiped, &restoring.Seen{BootID: "new", Data: true, Etcd: &restoring.Etcd{Revision: 99}}, "Being wiped"},
		{restoring.State{Step: v1alpha1.StepRecovering}, wiped, nil, "Wiped"},
		{restoring.State{Step: v1alpha1.StepRecovering, Target: "cp-3", BootstrapAt: at}, wiped, nil, "Starting etcd"},
		{restoring.State{Step: v1alpha1.StepRejoining}, wiped, &restoring.Seen{BootID: "new", Data: true}, "Joining"},
		{restoring.State{Step: v1alpha1.StepRejoining}, wiped, &restoring.Seen{Etcd: &restoring.Etcd{Revision: 100}}, "Restored"},
	} {
		if got, _ := controlPlaneState(&restore.Marker{State: c.State, Pinned: restore.Pinned{Floor: 100}}, c.node, c.seen); got.Label != c.want {
			t.Errorf("at %s, seen %+v: got %q, want %q", c.Step, c.seen, got.Label, c.want)
		}
	}
}
