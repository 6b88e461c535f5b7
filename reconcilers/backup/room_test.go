package backup

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/snapshot"
)

func TestStatusWarnsBeforeSnapshotsOutgrowTheScratchSpace(t *testing.T) {
	w := newWorld(t)
	t.Cleanup(func() { snapshot.LimitScratch(snapshot.Scratch{}) })
	want := func(largest int, request, kind, text string) {
		t.Helper()
		snapshot.LimitScratch(snapshot.Scratch{Size: 7 * int64(largest)})
		w.requestSnapshot(request)
		w.reconcile()
		if c := meta.FindStatusCondition(w.backup().Status.Conditions, kind); (c == nil) != (text == "") || c != nil && !strings.Contains(c.Message, text) {
			t.Errorf("with room for %d bytes, %s is %+v, want %q", largest, kind, c, text)
		}
	}
	size := len(w.plain("cp-1"))
	want(size+size/4, "a", v1alpha1.ConditionScratchSpaceLow, "backups will fail once it exceeds")
	want(2*size, "a", v1alpha1.ConditionScratchSpaceLow, "")
	w.to(11, 31)
	want(size/2, "b", v1alpha1.ConditionReady, "raise scratch.size in the chart")
}
