package backup

import (
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"sigs.k8s.io/controller-runtime/pkg/event"
)

// isSetBack reports whether a restore of the control plane has brought back an earlier version of an object. A
// manager that outlives the restore gets no other sign that the status lacks snapshots, and that a merge is due.
func isSetBack(e event.UpdateEvent) bool {
	order, err := resourceversion.CompareResourceVersion(e.ObjectNew.GetResourceVersion(), e.ObjectOld.GetResourceVersion())
	return err == nil && order < 0
}
