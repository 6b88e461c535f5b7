package manager

import (
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	marker "github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/gate"
)

// A folder with the marker of a restore that did not end here keeps the gate of each term
// closed, whatever the rewound TalosEtcdBackups name: here there is none at all. Its end
// opens the gate.
func TestFolderWithAMarkerClosesTheGate(t *testing.T) {
	o := Defaults()
	o.RestoreDir, o.RestoreKeysDir, o.Log = t.TempDir(), t.TempDir(), logr.Discard()
	r, err := newRestores(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.jobs.Stop)
	quay := types.NamespacedName{Namespace: "factory", Name: "quay"}
	folder, err := r.jobs.Folder(quay)
	if err != nil {
		t.Fatal(err)
	}
	if err := folder.SaveMarker(markerOf("quay")); err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	const closed = "A restore is in progress, so irreversible actions are paused until it completes: this manager's restore directory has the marker of an unfinished restore of TalosCluster quay from etcd-20300102T140405Z.snapshot.age (Rejoining); if that restore has ended, delete the manager's pod to clear the directory. See quorate operation list. If the restore is stuck, finish it with quorate restore talos-offline."
	var g *gate.Gate
	waits := func(cluster, want string) {
		t.Helper()
		if got, err := g.Wait(t.Context(), "factory", cluster); err != nil || got != want {
			t.Errorf("cluster %q\ngot  %q, %v\nwant %q", cluster, got, err, want)
		}
	}
	for range 2 { // terms
		g = gate.New(fake.NewClientBuilder().WithScheme(scheme).Build(), storeMarks{}, unproven{}, clock.RealClock{}, logr.Discard())
		r.term(g)
		waits("quay", closed)
		waits("", closed)
		waits("mill", "")
	}
	if err := (access{r, nil}).End(t.Context(), quay); err != nil {
		t.Fatal(err)
	}
	waits("quay", "")
	waits("", "")
}

// markerOf is the marker of a cluster's restore that is not over.
func markerOf(cluster string) *marker.Marker {
	now := time.Now()
	return &marker.Marker{
		Schema: marker.Schema, Cluster: cluster, Snapshot: marker.Snapshot{Name: "etcd-20300102T140405Z.snapshot.age"}, StartedAt: now,
		Pinned: marker.Pinned{Floor: 7},
		State:  restoring.State{Step: v1alpha1.StepRejoining, Since: now, Nodes: []restoring.Node{{Machine: "cp-1", Address: "192.0.2.1", Role: v1alpha1.MachineControlPlane}}, Target: "cp-1"},
	}
}
