package act

import (
	"context"
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// world has an Etcd with three members, and records every call that reaches Kubernetes or etcd.
type world struct {
	*Actor
	calls []string
	// refusal is the answer to every call, and restore the interlock's answer.
	refusal error
	restore string
}

func (w *world) record(call string) error {
	w.calls = append(w.calls, call)
	return w.refusal
}

func (w *world) Wait(context.Context, string, string) (string, error) { return w.restore, nil }
func (w *world) Remove(context.Context, uint64) error                 { return w.record("remove") }
func (w *world) MoveLeader(context.Context, uint64) error             { return w.record("move") }
func (w *world) Close() error                                         { return nil }

func newWorld() *world {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Status: v1alpha1.EtcdStatus{ClusterID: "c1"}}
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Set: &appsv1.StatefulSet{}, View: &etcdclient.View{}}
	for i, slot := range s.Names.Slots(3) {
		s.Pods = append(s.Pods, corev1.Pod{ObjectMeta: s.Names.Meta(slot.Name)})
		s.PVCs = append(s.PVCs, *render.PVC(s.Names, i))
		s.View.Members = append(s.View.Members, guard.Member{ID: uint64(i + 1), Name: slot.Name, PeerURLs: slot.PeerURLs, Started: true, Healthy: true, Leader: i == 0})
	}
	w := &world{}
	w.Actor = New(s, &state.Outcome{Frame: cycle.New(e, cycle.Options{})}, &Memory{}, Clients{
		Interlock: w, Remote: &remote.Client{State: s},
		Dial: func(context.Context, etcdclient.Options) (Conn, error) { return w, nil },
		Kubernetes: interceptor.NewClient(nil, interceptor.Funcs{
			Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
				return w.record("delete")
			},
			SubResourceCreate: func(context.Context, client.Client, string, client.Object, client.Object, ...client.SubResourceCreateOption) error {
				return w.record("evict")
			},
		}),
	})
	return w
}

func (w *world) begin(t *testing.T) *Action {
	t.Helper()
	action, err := w.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return action
}

func TestOneActionPerReconcile(t *testing.T) {
	ctx := t.Context()
	for name, call := range map[string]func(*Action, *state.Observed) error{
		"DeletePod":          func(a *Action, s *state.Observed) error { return a.DeletePod(ctx, s.Pod(0)) },
		"EvictPod":           func(a *Action, s *state.Observed) error { return a.EvictPod(ctx, s.Pod(0)) },
		"DeletePVCs":         func(a *Action, s *state.Observed) error { return a.DeletePVCs(ctx, s.PVC(0)) },
		"DeleteUnchangedPVC": func(a *Action, s *state.Observed) error { return a.DeleteUnchangedPVC(ctx, s.PVC(0)) },
		"RemoveMember":       func(a *Action, s *state.Observed) error { return a.RemoveMember(ctx, nil, s.Leader()) },
		"TransferLeadership": func(a *Action, s *state.Observed) error {
			if !a.TransferLeadership(ctx, s.Leader()) {
				return errors.New("no successor")
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			unused, action := w.begin(t), w.begin(t)
			if err := errors.Join(call(action, w.state), call(action, w.state)); err != nil || len(w.calls) != 2 {
				t.Fatalf("two calls of one action: %v, %q", err, w.calls)
			}
			if w.begin(t) != nil {
				t.Error("a second action may begin")
			}
			if err := call(unused, w.state); len(w.calls) != 2 {
				t.Errorf("an action that began earlier could still make a call: %v", err)
			}
		})
	}
}

func TestOnlyARefusalLeavesTheTurn(t *testing.T) {
	for refusal, acted := range map[error]bool{
		apierrors.NewForbidden(corev1.Resource("pods"), "main-0", errors.New("a policy")): false,
		apierrors.NewTooManyRequests("a PodDisruptionBudget", 0):                          false,
		context.DeadlineExceeded: true, // The call may have had its effect.
	} {
		w := newWorld()
		w.refusal = refusal
		if err := w.begin(t).EvictPod(t.Context(), w.state.Pod(0)); !errors.Is(err, refusal) || w.HasActed() != acted {
			t.Errorf("after %v: HasActed() = %t, want %t", err, w.HasActed(), acted)
		}
	}
}

func TestNoActionDuringARestore(t *testing.T) {
	w := newWorld()
	w.restore = "Kubernetes is being restored."
	if w.begin(t) != nil || w.out.Wait.Message != w.restore {
		t.Errorf("an action may begin, or the wait is %+v", w.out.Wait)
	}
	if isDeleted, err := w.OrphanStatefulSet(t.Context()); isDeleted || err != nil || len(w.calls) > 0 {
		t.Errorf("the StatefulSet was deleted: %v", err)
	}
	if err := w.DeleteHelperPod(t.Context(), w.state.Pod(0)); err == nil || len(w.calls) > 0 {
		t.Errorf("a member's pod was deleted as the seed pod: %v", err)
	}
}

func TestPodWithNeededDataIsNotStopped(t *testing.T) {
	w := newWorld()
	for i := range 2 {
		w.state.PVCs[i].DeletionTimestamp, w.state.PVCs[i].Status.Phase = new(metav1.Now()), corev1.ClaimBound
	}
	action, pod := w.begin(t), w.state.Pod(0)
	for _, err := range []error{action.DeletePod(t.Context(), pod), action.EvictPod(t.Context(), pod)} {
		if !errors.Is(err, errDataNeeded) || len(w.calls) > 0 {
			t.Errorf("got %v after the calls %q", err, w.calls)
		}
	}
}

func (w *world) SetPeerURLs(context.Context, uint64, []string) error {
	return w.record("set peer URLs")
}
