package backup

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
)

func TestCompletion(t *testing.T) {
	w := newBackupWorld(t)
	daily := metav1.ObjectMeta{Namespace: "factory", Name: "daily"}
	check(t, w.api.Create(t.Context(), &v1alpha1.EtcdBackup{ObjectMeta: daily}))
	check(t, w.api.Create(t.Context(), &v1alpha1.ExternalEtcdBackup{ObjectMeta: daily}))
	// The number is cobra's directive. Only 0 lets the shell offer files.
	const ambiguous, snapshots = "etcdbackup/daily externaletcdbackup/daily ", threeOClock + " " + twoOClock + " :36"
	for line, want := range map[string]string{
		"now -n factory ":                           ambiguous + "hourly :36",
		"list -n factory talosetcdbackup/":          ambiguous + "talosetcdbackup/hourly :36",
		"list -n other ":                            ":36",
		"verify -n factory hourly --snapshot ":      snapshots,
		"export -n factory hourly --snapshot ":      snapshots,
		"delete -n factory hourly --snapshot ":      snapshots,
		"diff -n factory teb/hourly --to-snapshot ": snapshots,
		"save -n factory missing --snapshot ":       ":36",
		"get -n factory hourly ":                    ":4",
		"get -n factory --file a.db ":               ":4",
		"get -n factory --store bucket ":            ":4",
		"import -n factory hourly ":                 ":0",
		"keygen ":                                   ":0",
	} {
		if _, got, _ := w.run(strings.Split("__complete "+line, " ")...); strings.Join(strings.Fields(got), " ") != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}
