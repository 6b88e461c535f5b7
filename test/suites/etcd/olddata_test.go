package etcd

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
)

// oldData waits until the status has measured this many entries, and checks that the volume has as many.
func (p *plant) oldData(count int) (listed []v1alpha1.OldData) {
	p.t.Helper()
	p.until("the list of old data", func(e *v1alpha1.Etcd) error {
		listed = e.Status.Lineage.OldData
		if len(listed) != count || listed[count-1].Size == nil {
			return fmt.Errorf("it is %+v", listed)
		}
		return nil
	})
	dirs, err := filepath.Glob(filepath.Join(p.dataDir(0), "member.replaced*", "wal"))
	if err != nil || len(dirs) != count {
		p.t.Fatalf("the volume has %v (%v), and the status lists %+v", dirs, err, listed)
	}
	return listed
}

func TestOldDataStaysUntilItsCommandRuns(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	p.put("kept")
	p.backUp().take()
	p.quorate(restoreLine+" --without-undo", 0, "stays on the volumes until you delete it")
	only := p.oldData(1)[0]
	p.quorate(restoreLine, 0, "stays on the volumes for 24 hours", only.Name)
	saved := p.oldData(2)[1]
	if !only.Expires.IsZero() || saved.Expires.IsZero() {
		t.Fatalf("without a safety snapshot: %+v; with one: %+v", only, saved)
	}
	result, err := shared.KubectlInput(t.Context(), shared.Admin().Kubeconfig, "", strings.Fields(only.DeleteCommand)[1:]...)
	if err != nil || !strings.Contains(result.Stdout, "annotated") {
		t.Fatalf("%s: %+v, %v", only.DeleteCommand, result, err)
	}
	if left := p.oldData(1)[0]; left.Name != saved.Name {
		t.Errorf("the old data that is left is %+v, want %s", left, saved.Name)
	}
	p.kept()
}
