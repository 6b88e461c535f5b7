package cycle

import (
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
)

// SetBack passes an update in which a restore of the control plane has brought back an earlier version of an object.
// A controller that ignores changes of the status and does not requeue gets no other sign that work is due again.
func SetBack() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		order, err := resourceversion.CompareResourceVersion(e.ObjectNew.GetResourceVersion(), e.ObjectOld.GetResourceVersion())
		return err == nil && order < 0
	}}
}
