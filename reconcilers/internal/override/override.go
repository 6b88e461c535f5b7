// Package override finds and reports the annotations that skip a check, for every kind that has status.overrides. The API server sends
// no request for an object with skip-protection to the webhook, so only a controller can report that annotation.
package override

import (
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/managedfields"
)

// Max is the most that status.overrides can hold. An Etcd of nine members with one PVC each has 48 objects and Nodes.
const Max = 64

// On returns the override that an annotation makes on an object of this kind.
func On(kind string, o metav1.Object, annotation string, now metav1.Time) (_ v1alpha1.Override, found bool) {
	if o.GetAnnotations()[annotation] != "true" {
		return v1alpha1.Override{}, false
	}
	manager, changed := managedfields.Owner(o, annotation)
	since := now.Rfc3339Copy()
	// The annotation may be older than the manager's process. A time outside the object's life is forged, or copied from a backup.
	if changed.Before(now.Time) && !changed.IsZero() && !changed.Before(o.GetCreationTimestamp().Time) {
		since = metav1.NewTime(changed)
	}
	return v1alpha1.Override{
		Kind: kind, Name: o.GetName(), UID: string(o.GetUID()), Annotation: annotation, FieldManager: manager, Since: since,
	}, true
}

// Update returns the next status.overrides, and the overrides that have not been reported yet. found are those in force, and
// seen may have ended already. A recorded override keeps its time, because the time in managedFields moves when the same
// field manager changes another field.
func Update(recorded, found, seen []v1alpha1.Override) (inForce, unreported []v1alpha1.Override) {
	for _, o := range found[:min(len(found), Max)] {
		if i := Index(recorded, o); i >= 0 {
			o = recorded[i]
		} else {
			unreported = append(unreported, o)
		}
		inForce = append(inForce, o)
	}
	for _, o := range seen {
		if Index(recorded, o) < 0 && Index(found, o) < 0 {
			unreported = append(unreported, o)
		}
	}
	return inForce, unreported
}

// Index returns the position of the override on the same object, or -1.
func Index(list []v1alpha1.Override, o v1alpha1.Override) int {
	return slices.IndexFunc(list, func(other v1alpha1.Override) bool {
		return other.Kind == o.Kind && other.Name == o.Name && other.UID == o.UID
	})
}

// Report logs a new override, and sends an event for the cluster. It must follow the write of the status, which keeps later
// reconciles from repeating that. The event names the annotated object as related, or the recorder would merge the events.
func Report(recorder events.EventRecorder, log logr.Logger, cluster client.Object, o v1alpha1.Override, isInForce bool) {
	log.Info("an annotation skips a check", "annotation", o.Annotation, "kind", o.Kind, "name", o.Name, "fieldManager", o.FieldManager)
	related := &corev1.ObjectReference{Kind: o.Kind, Name: o.Name, UID: types.UID(o.UID)}
	if guard.IsNamespaced(o.Kind) {
		related.Namespace = cluster.GetNamespace()
	}
	text := Describe(cluster.GetNamespace(), o, isInForce)
	recorder.Eventf(cluster, related, corev1.EventTypeWarning, v1alpha1.EventCheckSkipped, v1alpha1.EventCheckSkipped, "%s", text)
}

// Describe returns the text of the event CheckSkipped. It quotes the field manager, which is a client's text.
func Describe(namespace string, o v1alpha1.Override, isInForce bool) string {
	manager := "An unknown field manager"
	if o.FieldManager != "" {
		manager = fmt.Sprintf("Field manager %q", o.FieldManager)
	}
	effect := "turns off the protection of that object"
	if o.Annotation == v1alpha1.AnnotationSkipRestartCheck {
		effect = "lets Quorate stop pods without checking that new ones can start"
	}
	text := fmt.Sprintf("%s has set %s on %s %s, which %s.", manager, o.Annotation, o.Kind, o.Name, effect)
	if !isInForce {
		return text + " The annotation, the object or its labels have been removed since."
	}
	return text + " To remove the annotation, run: " + guard.RemoveOverrideCommand(namespace, o)
}
