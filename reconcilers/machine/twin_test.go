package machine

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
)

// Who deletes one of two TalosMachines for one machine loses neither its Node nor its
// member: the object goes, and the machine stays.
func TestOneOfTwoForTheSameMachineIsDeleted(t *testing.T) {
	engine := newEngine(t)
	for name, c := range map[string]struct {
		role    v1alpha1.MachineRole
		visited bool // the one that stays was looked at before
	}{
		"a control plane":                        {v1alpha1.MachineControlPlane, true},
		"a control plane, declared a moment ago": {v1alpha1.MachineControlPlane, false},
		"a worker":                               {v1alpha1.MachineWorker, true},
		"a worker, declared a moment ago":        {v1alpha1.MachineWorker, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all := controlPlanes(4)[:3]
				stays := all[2].(*v1alpha1.TalosMachine)
				if c.role == v1alpha1.MachineWorker {
					stays = machineOf("w-1", c.role, 9)
					all = append(all, stays)
				}
				stays.Status.NodeSystemUUID = "uuid-of-" + stays.Name
				p := newPlayed(t, engine, all...)
				goes := deleted(stays.DeepCopy())
				goes.Name, goes.UID = stays.Name+"-old", "old"
				goes.ResourceVersion = ""
				p.add(t, goes)
				if !c.visited {
					p.unvisited(t, stays.Name)
				}
				m := immortal()
				p.reports = map[string]string{goes.Name: stays.Name}
				p.uuids = map[string]string{goes.Name: "uuid-of-" + stays.Name}
				p.lives(goes.Name, m)
				synctest.Wait()
				if len(p.sent) > 0 || slices.ContainsFunc(m.calls, func(call string) bool { return strings.HasPrefix(call, "drain") }) {
					t.Errorf("the machine that stays was touched: %v\n%s", p.sent, strings.Join(m.calls, "\n"))
				}
				var told eventsv1.EventList
				want := "TalosMachine " + goes.Name + " was released without changes to its machine, because TalosMachine " + stays.Name + " refers to the same machine."
				if err := p.api.List(t.Context(), &told); err != nil || len(told.Items) != 1 || told.Items[0].Reason != v1alpha1.EventMachineStays || told.Items[0].Note != want {
					t.Errorf("events %+v (%v), want %q", told.Items, err, want)
				}
			})
		})
	}
}

// add puts a machine that is being deleted into the world.
func (p *played) add(t *testing.T, m *v1alpha1.TalosMachine) {
	t.Helper()
	status := m.Status
	m.DeletionTimestamp = nil
	if err := p.api.Create(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	m.Status = status
	if err := p.api.Status().Update(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	if err := p.api.Delete(t.Context(), m); err != nil {
		t.Fatal(err)
	}
}

// unvisited forgets what was recorded of a machine.
func (p *played) unvisited(t *testing.T, name string) {
	t.Helper()
	m := &v1alpha1.TalosMachine{}
	if err := p.api.Get(t.Context(), types.NamespacedName{Namespace: "default", Name: name}, m); err != nil {
		t.Fatal(err)
	}
	m.Status = v1alpha1.TalosMachineStatus{}
	if err := p.api.Status().Update(t.Context(), m); err != nil {
		t.Fatal(err)
	}
}

// A namespace that is being deleted takes no event any more: its machines go all the same.
func TestMachineOfATerminatingNamespaceGoes(t *testing.T) {
	w := deleted(machineOf("w-1", v1alpha1.MachineWorker, 9))
	p := newPlayed(t, newEngine(t), w)
	cluster := &v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "quay"}}
	if err := p.api.Delete(t.Context(), cluster); err != nil {
		t.Fatal(err)
	}
	r := p.reconciler(immortal())
	r.Client = interceptor.NewClient(p.api, interceptor.Funcs{
		Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			err := apierrors.NewForbidden(eventsv1.Resource("events"), o.GetName(), nil)
			err.ErrStatus.Details.Causes = append(err.ErrStatus.Details.Causes, metav1.StatusCause{Type: corev1.NamespaceTerminatingCause})
			return err
		},
	})
	p.goes(t, r, "w-1")
	if !p.gone(types.NamespacedName{Namespace: "default", Name: "w-1"}) {
		t.Error("the machine is held by an event that nobody can write")
	}
}
