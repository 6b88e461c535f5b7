package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/restore/gate"
)

// Findings are the operations, and the objects that a restore holds.
type Findings struct {
	Operations     []v1alpha1.TalosOperation `json:"operations"`
	EtcdOperations []v1alpha1.EtcdOperation  `json:"etcdOperations,omitempty"`
	Held           []Held                    `json:"held"`
}

// Held is an object that a restore holds until the user releases it.
type Held struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Cluster is the name of the TalosCluster. It is empty for an Etcd.
	Cluster string `json:"cluster,omitempty"`
	// Epoch identifies the restore that holds the object.
	Epoch string `json:"epoch,omitempty"`
	// Then describes what happens once the object is released.
	Then string `json:"then"`

	Created time.Time `json:"-"`
}

// Find lists the operations and held objects in a namespace, or in all namespaces if it is empty.
func Find(ctx context.Context, kube client.Reader, namespace string) (Findings, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	var (
		operations v1alpha1.TalosOperationList
		machines   v1alpha1.TalosMachineList
		etcds      v1alpha1.EtcdList
	)
	for what, list := range map[string]client.ObjectList{"TalosOperations": &operations, "TalosMachines": &machines, "Etcds": &etcds} {
		if err := kube.List(ctx, list, client.InNamespace(namespace)); err != nil {
			return Findings{}, fmt.Errorf("list the %s: %w", what, WithOutageAdvice(err))
		}
	}
	var ofEtcds v1alpha1.EtcdOperationList
	if err := kube.List(ctx, &ofEtcds, client.InNamespace(namespace)); err != nil && !IsKindUnavailable(err) {
		return Findings{}, fmt.Errorf("list the EtcdOperations: %w", err)
	}
	slices.SortFunc(ofEtcds.Items, func(a, b v1alpha1.EtcdOperation) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
	found := Findings{Operations: operations.Items, EtcdOperations: ofEtcds.Items, Held: []Held{}}
	for i := range operations.Items {
		found.addIfHeld("TalosOperation", operations.Items[i].Spec.ClusterRef.Name, &operations.Items[i])
	}
	for i := range machines.Items {
		found.addIfHeld("TalosMachine", machines.Items[i].Spec.ClusterRef.Name, &machines.Items[i])
	}
	for i := range etcds.Items {
		found.addIfHeld("Etcd", "", &etcds.Items[i])
	}
	slices.SortFunc(found.Operations, func(a, b v1alpha1.TalosOperation) int {
		return b.CreationTimestamp.Compare(a.CreationTimestamp.Time)
	})
	return found, nil
}

func (f *Findings) addIfHeld(kind, cluster string, o client.Object) {
	if epoch, held := gate.Held(o); held {
		f.Held = append(f.Held, Held{kind, o.GetNamespace(), o.GetName(), cluster, epoch, ReleaseEffect(o), o.GetCreationTimestamp().Time})
	}
}

var (
	errNotHeld    = errors.New("the object is neither held nor paused, so there is nothing to release")
	errNotStarted = errors.New("the operation was paused before it changed anything and cannot be resumed. Fix the problem reported in its status, then delete the operation and create it again")
	errReleased   = errors.New("the operation is already released, and the controller has not resumed it yet")
)

// Release returns a change that releases a held object or a paused operation. The change fails with a conflict
// if the object was modified after it was read.
func Release(o client.Object) (Change, error) {
	named := strings.ToLower(KindOf(o)) + "/" + o.GetName() + " in " + o.GetNamespace()
	released := o.DeepCopyObject().(client.Object)
	if err := markReleased(released); err != nil {
		return Change{}, fmt.Errorf("%s: %w", named, err)
	}
	epoch, held := gate.Held(o)
	reason := fmt.Sprintf("%s is held after a restore (epoch %s).", named, epoch)
	if !held {
		reason = named + " is paused: " + Message(o.(*v1alpha1.TalosOperation))
	}
	return patchOf(screen.Line(reason+" When released: "+ReleaseEffect(o)), released, client.MergeFromWithOptions(o, client.MergeFromWithOptimisticLock{})), nil
}

// markReleased releases the object in memory, or returns why it cannot be released.
func markReleased(found client.Object) error {
	if op, is := found.(*v1alpha1.EtcdOperation); is && op.Status.Phase == v1alpha1.PhasePaused {
		return errNotStarted
	}
	op, is := found.(*v1alpha1.TalosOperation)
	switch {
	case is && gate.Released(op):
		return errReleased
	case is && op.Status.Phase == v1alpha1.PhasePaused && Step(op) == "":
		return errNotStarted
	}
	if !gate.Release(found) {
		return errNotHeld
	}
	return nil
}
