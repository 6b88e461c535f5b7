package removal

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// world implements everything that an Actor calls, and records the destructive calls.
type world struct {
	client.Client
	calls []string
	// The interlock is open for the first openChecks checks. Then it returns why and err.
	openChecks int
	why        string
	err        error
}

func (w *world) record(call string) error { w.calls = append(w.calls, call); return nil }

func (w *world) Wait(context.Context, string, string) (string, error) {
	if w.openChecks--; w.openChecks >= 0 {
		return "", nil
	}
	return w.why, w.err
}

func (w *world) Check(context.Context) error         { return nil }
func (w *world) Release(context.Context) error       { return nil }
func (w *world) VerifyCluster(context.Context) error { return nil }
func (w *world) Close() error                        { return nil }
func (w *world) Members(context.Context) ([]talos.Member, error) {
	return []talos.Member{{ID: 7}}, nil
}

func (w *world) Leave(context.Context) error                       { return w.record("leave") }
func (w *world) RemoveMember(context.Context, uint64) error        { return w.record("remove") }
func (w *world) MoveLeader(context.Context, uint64) error          { return w.record("move leader") }
func (w *world) Compact(context.Context) (int64, error)            { return 0, w.record("compact") }
func (w *world) ForfeitLeadership(context.Context) (string, error) { return "", w.record("forfeit") }
func (w *world) Step(context.Context, string) (drain.Progress, error) {
	return drain.Progress{}, w.record("drain")
}

func (w *world) Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error {
	return w.record("remove finalizer")
}

// actions has each destructive method of Actor, and the calls that it makes.
var actions = map[string]struct {
	calls []string
	do    func(context.Context, *Actor, *world) error
}{
	"DrainNode": {[]string{"drain"}, func(ctx context.Context, a *Actor, w *world) error {
		_, err := a.DrainNode(ctx, w, "cp-3")
		return err
	}},
	"StartLeave": {[]string{"forfeit", "leave"}, func(ctx context.Context, a *Actor, w *world) error {
		_, err := a.StartLeave(ctx, w, w, guard.Member{ID: 7, Leader: true})
		return err
	}},
	"RemoveThroughSurvivor": {[]string{"remove"}, func(ctx context.Context, a *Actor, w *world) error {
		survivor := v1alpha1.TalosMachine{Spec: v1alpha1.TalosMachineSpec{Role: v1alpha1.MachineControlPlane, Approved: true}}
		dial := func(*v1alpha1.TalosMachine) (Node, error) { return w, nil }
		_, _, err := a.RemoveThroughSurvivor(ctx, w, Survivors{Machines: []v1alpha1.TalosMachine{survivor, survivor}, Dial: dial}, 7)
		return err
	}},
	"ReleaseMachine": {[]string{"remove finalizer"}, func(ctx context.Context, a *Actor, w *world) error {
		frame := cycle.New(a.Machine, cycle.Options{Client: w})
		return a.ReleaseMachine(ctx, &frame)
	}},
	"CompactHistory": {[]string{"compact"}, func(ctx context.Context, a *Actor, w *world) error {
		_, err := a.CompactHistory(ctx, w)
		return err
	}},
	"TransferLeadership": {[]string{"move leader"}, func(ctx context.Context, a *Actor, w *world) error {
		return a.TransferLeadership(ctx, w, 7)
	}},
}

// act runs an action, and waits for a leave that it has started.
func act(t *testing.T, name string, w *world, annotations map[string]string) (err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &v1alpha1.TalosMachine{ObjectMeta: metav1.ObjectMeta{UID: "cp-3", Annotations: annotations, Finalizers: []string{v1alpha1.FinalizerMachine}}}
		err = actions[name].do(t.Context(), &Actor{Interlock: w, Machine: m, Clock: clock.RealClock{}}, w)
	})
	return err
}

func TestEveryCallChecksTheInterlock(t *testing.T) {
	unreadable := errors.New("the API server is unavailable")
	for name, action := range actions {
		t.Run(name, func(t *testing.T) {
			check := func(w *world, annotations map[string]string, reason string) {
				t.Helper()
				want := action.calls[:w.openChecks]
				err := act(t, name, w, annotations)
				if refusal, ok := errors.AsType[*Refusal](err); !ok || refusal.Reason != reason || w.err != nil && !errors.Is(err, w.err) || !slices.Equal(w.calls, want) {
					t.Errorf("got %v after the calls %q, want a Refusal with the reason %q after %q", err, w.calls, reason, want)
				}
			}
			for open := range action.calls {
				check(&world{openChecks: open, why: "A restore is in progress."}, nil, v1alpha1.ReasonRestoreInProgress)
				check(&world{openChecks: open, err: unreadable}, nil, "")
			}
			check(&world{}, map[string]string{v1alpha1.AnnotationHeldByRestore: "7"}, v1alpha1.ReasonHeldByRestore)
			w := &world{}
			if err := act(t, name, w, nil); err != nil || !slices.Equal(w.calls, action.calls) {
				t.Errorf("without a restore: got %v after the calls %q, want %q", err, w.calls, action.calls)
			}
		})
	}
}

func methodsOf[T any]() (names []string) {
	for m := range reflect.TypeFor[T]().Methods() {
		names = append(names, m.Name)
	}
	return names
}

func TestEveryActionIsTested(t *testing.T) {
	want := append(slices.Collect(maps.Keys(actions)), "AwaitedRestore", "CheckInterlock")
	if slices.Sort(want); !slices.Equal(methodsOf[*Actor](), want) {
		t.Errorf("Actor has the methods %v, want %v: add the new one to actions", methodsOf[*Actor](), want)
	}
}

// LeavingNode includes Node, and is all of the Talos API that this package gets.
func TestNoCallResetsANode(t *testing.T) {
	want := []string{"Close", "ForfeitLeadership", "Leave", "Members", "RemoveMember", "VerifyCluster"}
	if got := methodsOf[LeavingNode](); !slices.Equal(got, want) {
		t.Errorf("LeavingNode has the methods %v, want %v", got, want)
	}
}
