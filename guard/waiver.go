package guard

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

// AreChecksWaived reports whether a person has allowed the controller to continue although a check has not passed.
// See [v1alpha1.AnnotationSkipRestartCheck] for the checks that can be waived.
func AreChecksWaived(e *v1alpha1.Etcd) bool {
	return e.Annotations[v1alpha1.AnnotationSkipRestartCheck] == "true"
}

// WaiveCommand returns the kubectl command that makes AreChecksWaived true.
func WaiveCommand(e *v1alpha1.Etcd) string {
	return shell.Command("kubectl", "annotate", "-n", e.Namespace, "etcd/"+e.Name,
		v1alpha1.AnnotationSkipRestartCheck+"=true", "--overwrite")
}

// IsUnprotected reports whether an object of an Etcd has [v1alpha1.AnnotationSkipProtection].
func IsUnprotected(o metav1.Object) bool {
	return o.GetAnnotations()[v1alpha1.AnnotationSkipProtection] == "true"
}

// IsNamespaced reports whether the objects of an override's kind are in the namespace of their cluster.
func IsNamespaced(kind string) bool {
	return kind != "Node" && kind != "PersistentVolume" && kind != "Namespace"
}

// RemoveOverrideCommand returns the kubectl command that removes an override's annotation.
func RemoveOverrideCommand(namespace string, o v1alpha1.Override) string {
	words := []string{"kubectl", "annotate"}
	if IsNamespaced(o.Kind) {
		words = append(words, "-n", namespace)
	}
	return shell.Command(append(words, strings.ToLower(o.Kind)+"/"+o.Name, o.Annotation+"-")...)
}
