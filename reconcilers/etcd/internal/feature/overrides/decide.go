package overrides

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/managedfields"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// maxOverrides is the most that status.overrides can hold. An Etcd of nine members with one PVC each has 33 objects.
const maxOverrides = 40

// overrideOn returns the override on an Etcd or on one of its objects.
func overrideOn(o client.Object, n render.Names, now metav1.Time) (_ v1alpha1.Override, found bool) {
	annotation := v1alpha1.AnnotationSkipProtection
	if _, isEtcd := o.(*v1alpha1.Etcd); isEtcd {
		annotation = v1alpha1.AnnotationSkipRestartCheck
	}
	if o.GetAnnotations()[annotation] != "true" || !isOwn(o, n) {
		return v1alpha1.Override{}, false
	}
	manager, changed := managedfields.Owner(o, annotation)
	since := now
	// The annotation may be older than the manager's process. A time outside the object's life is forged, or copied from a backup.
	if changed.Before(now.Time) && !changed.IsZero() && !changed.Before(o.GetCreationTimestamp().Time) {
		since = metav1.NewTime(changed)
	}
	return v1alpha1.Override{
		Kind: reflect.TypeOf(o).Elem().Name(), Name: o.GetName(), UID: string(o.GetUID()),
		Annotation: annotation, FieldManager: manager, Since: since,
	}, true
}

// IsProtected reports whether an object has the labels and the name of one of an Etcd's objects.
func IsProtected(o client.Object) bool { return isOwn(o, namesByLabel(o)) }

func namesByLabel(o client.Object) render.Names {
	return render.Names{Etcd: &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: o.GetLabels()[render.LabelInstance]}}}
}

// isOwn also checks the name, because anybody can give any number of objects an Etcd's labels.
func isOwn(o client.Object, n render.Names) bool {
	name, isNamed := o.GetName(), false
	switch o.(type) {
	case *v1alpha1.Etcd:
		return true
	case *corev1.PersistentVolume:
		return o.GetLabels()[v1alpha1.LabelMemberOf] == n.Etcd.Name
	case *appsv1.StatefulSet, *policyv1.PodDisruptionBudget:
		isNamed = name == n.Etcd.Name
	case *corev1.Service:
		isNamed = name == n.ClientService() || name == n.PeerService()
	case *corev1.ConfigMap:
		isNamed = name == n.ConfigMap()
	case *corev1.Pod:
		_, isNamed = n.Ordinal(name)
	case *corev1.PersistentVolumeClaim:
		for i := range render.MaxOrdinals { // An adopted StatefulSet may have other templates.
			isNamed = isNamed || strings.HasSuffix(name, "-"+n.Pod(i))
		}
	}
	return isNamed && labels.SelectorFromSet(n.Labels()).Matches(labels.Set(o.GetLabels()))
}

// update returns the next status.overrides, and the overrides that have not been reported yet. found are those in force, and
// seen may have ended already. A recorded override keeps its time, because the time in managedFields moves when the same
// field manager changes another field.
func update(recorded, found, seen []v1alpha1.Override) (inForce, unreported []v1alpha1.Override) {
	for _, o := range found[:min(len(found), maxOverrides)] {
		if i := index(recorded, o); i >= 0 {
			o = recorded[i]
		} else {
			unreported = append(unreported, o)
		}
		inForce = append(inForce, o)
	}
	for _, o := range seen {
		if index(recorded, o) < 0 && index(found, o) < 0 {
			unreported = append(unreported, o)
		}
	}
	return inForce, unreported
}

func index(list []v1alpha1.Override, o v1alpha1.Override) int {
	return slices.IndexFunc(list, func(other v1alpha1.Override) bool {
		return other.Kind == o.Kind && other.Name == o.Name && other.UID == o.UID
	})
}

// describe quotes the field manager, which is a client's text.
func describe(namespace string, o v1alpha1.Override, isInForce bool) string {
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
