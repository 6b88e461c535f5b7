package overrides

import (
	"reflect"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/internal/override"
)

// overrideOn returns the override on an Etcd or on one of its objects.
func overrideOn(o client.Object, n render.Names, now metav1.Time) (_ v1alpha1.Override, found bool) {
	annotation := v1alpha1.AnnotationSkipProtection
	if _, isEtcd := o.(*v1alpha1.Etcd); isEtcd {
		annotation = v1alpha1.AnnotationSkipRestartCheck
	}
	if !isOwn(o, n) {
		return v1alpha1.Override{}, false
	}
	return override.On(reflect.TypeOf(o).Elem().Name(), o, annotation, now)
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

// unwatchedObjects returns the protected objects that the cache does not have: the Nodes of the pods among the cached objects, the
// Secrets that the rule tls-secret-kept names, and the NetworkPolicy.
func unwatchedObjects(n render.Names, cached []client.Object) (refs []override.Ref) {
	for _, o := range cached {
		if pod, isPod := o.(*corev1.Pod); isPod && isOwn(pod, n) {
			refs = append(refs, override.Ref{Resource: "nodes", Name: pod.Spec.NodeName})
		}
	}
	if n.Settings().TLS != nil {
		for _, name := range []string{
			n.ClientCASecret(), n.PeerCASecret(), n.IssuedSecret("server"), n.IssuedSecret("peer"), n.IssuedSecret("root"),
		} {
			refs = append(refs, override.Ref{Resource: "secrets", Name: name})
		}
	}
	if n.Etcd.Spec.NetworkPolicy != nil {
		refs = append(refs, override.Ref{Resource: "networkpolicies", Name: n.NetworkPolicy()})
	}
	return refs
}
