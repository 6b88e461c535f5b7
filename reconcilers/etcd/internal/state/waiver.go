package state

import (
	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
)

// AreChecksWaived reports whether a person has allowed members to stop although a check has not passed.
func (s *Observed) AreChecksWaived() bool {
	return s.Etcd.Annotations[v1alpha1.AnnotationSkipRestartCheck] == "true"
}

// WaiveCommand returns the command that waives those checks.
func (s *Observed) WaiveCommand() string {
	return shell.Command("kubectl", "annotate", "-n", s.Etcd.Namespace, "etcd/"+s.Etcd.Name, v1alpha1.AnnotationSkipRestartCheck+"=true", "--overwrite")
}
