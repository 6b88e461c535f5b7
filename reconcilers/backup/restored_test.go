package backup

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// A restore of a control plane brings back a status that lists a snapshot which the window has left since.
func TestRestoredStatusReportsNoVanishedSnapshot(t *testing.T) {
	whileRecording(t, func(w *watchedWorld) {
		b := w.backup()
		was := b.Status.DeepCopy().Snapshots
		b.Spec.Retention = 48
		must(t, w.api.Update(t.Context(), b))
		w.hours(3)
		if len(was) != 1 || slices.Contains(w.files(), was[0].Name) {
			t.Fatalf("%+v was not deleted from %v", was, w.files())
		}
		w.r.recordings.end(talosKind, nightly)
		b = w.backup()
		b.Status.Snapshots = was
		must(t, w.api.Status().Update(t.Context(), b))
		w.reconcile()
		w.is(v1alpha1.ConditionSnapshotsVanished, "", "", "")
	})
}
