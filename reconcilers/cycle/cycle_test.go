package cycle

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// begin stores an Etcd and begins a reconcile of it.
func begin(t *testing.T) (*Frame[*v1alpha1.Etcd], client.Client, chan string) {
	t.Helper()
	scheme := runtime.NewScheme()
	must(t, v1alpha1.AddToScheme(scheme))
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main"}}
	api, recorder := fake.NewClientBuilder().WithScheme(scheme).WithStatusSubresource(e).Build(), events.NewFakeRecorder(8)
	must(t, api.Create(t.Context(), e))
	f := New(e, Options{Client: api, Events: recorder, Clock: clock.RealClock{}, Soonest: time.Second})
	return &f, api, recorder.Events
}

func TestConflictWritesAndSendsNothing(t *testing.T) {
	f, api, sent := begin(t)
	must(t, api.Update(t.Context(), f.Stored.DeepCopy()))
	f.SetCondition(v1alpha1.ConditionReady, true, "Fine", "")
	f.Inform("Fine", "It is fine.")
	f.AgainWithin(time.Hour)
	result, err := f.Result(f.WriteStatus(t.Context()))
	if err != nil || result.RequeueAfter != time.Second || len(sent) != 0 || len(f.Stored.Status.Conditions) != 0 {
		t.Errorf("the result is %v, %v, with %d events and the stored status %v", result, err, len(sent), f.Stored.Status)
	}
}

func TestFinalizerKeepsTheUnwrittenStatus(t *testing.T) {
	f, api, _ := begin(t)
	f.SetCondition(v1alpha1.ConditionReady, true, "Fine", "")
	must(t, f.AddFinalizer(t.Context(), v1alpha1.FinalizerEtcd))
	must(t, f.WriteStatus(t.Context()))
	stored, err := Get[v1alpha1.Etcd](t.Context(), api, client.ObjectKeyFromObject(f.Stored))
	must(t, err)
	if len(stored.Finalizers) != 1 || len(stored.Status.Conditions) != 1 {
		t.Errorf("the Etcd has the finalizers %v and the conditions %v", stored.Finalizers, stored.Status.Conditions)
	}
}

func TestFinalizerOfWhatIsGone(t *testing.T) {
	f, api, _ := begin(t)
	must(t, api.Delete(t.Context(), f.Stored))
	f.Stored.Finalizers = []string{v1alpha1.FinalizerEtcd}
	must(t, f.RemoveFinalizer(t.Context(), v1alpha1.FinalizerEtcd))
}

func TestLongEventEndsWithAWholeCharacter(t *testing.T) {
	f, _, sent := begin(t)
	f.Warn("Long", "x"+strings.Repeat("ü", conditions.MaxNote))
	must(t, f.WriteStatus(t.Context()))
	if text := strings.TrimPrefix(<-sent, "Warning Long "); len(text) != conditions.MaxNote-1 || !utf8.ValidString(text) {
		t.Errorf("the event has %d bytes: %q", len(text), text)
	}
}

func TestStepsEndAtTheFirstError(t *testing.T) {
	f, _, _ := begin(t)
	for cause, want := range map[error]string{ErrOver: "<nil>", errors.New("refused"): "b: refused"} {
		var ran string
		step := func(name string, err error) func(context.Context) error {
			return func(context.Context) error { ran += name; return err }
		}
		_, err := f.Result(Steps{{"a", step("a", nil)}, {"b", step("b", cause)}, {"c", step("c", nil)}}.Run(t.Context()))
		if ran != "ab" || fmt.Sprint(err) != want {
			t.Errorf("the steps %q ran and ended with %v, want ab and %s", ran, err, want)
		}
	}
}
