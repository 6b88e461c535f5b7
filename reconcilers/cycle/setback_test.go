package cycle

import (
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestOnlyAnEarlierVersionIsASetBack(t *testing.T) {
	for version, want := range map[string]bool{"99": true, "100": false, "1000": false, "": false} {
		was, is := &v1alpha1.TalosEtcdBackup{}, &v1alpha1.TalosEtcdBackup{}
		was.ResourceVersion, is.ResourceVersion = "100", version
		if got := SetBack().Update(event.UpdateEvent{ObjectOld: was, ObjectNew: is}); got != want {
			t.Errorf("from 100 to %q: got %t", version, got)
		}
	}
}
