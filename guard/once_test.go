package guard_test

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
)

// Fingerprints are stored, so a later release must compute the same ones.
func TestFingerprintIsStable(t *testing.T) {
	spec := v1alpha1.EtcdOperationSpec{Kind: "restore", EtcdRef: v1alpha1.LocalRef{Name: "orders"}, Confirm: "orders"}
	if !guard.HasCompleted([]string{"4153c0cf1dc19f8b"}, "again", spec) {
		t.Error("an EtcdOperation that release 0.7 has recorded would run again")
	}
	talos := v1alpha1.TalosOperationSpec{Kind: "etcd-restore", ClusterRef: v1alpha1.LocalRef{Name: "factory"}}
	if !guard.HasCompleted([]string{"dddc71ad0ac501a6"}, "again", talos) {
		t.Error("a TalosOperation that release 0.7 has recorded would run again")
	}
	recorded := []string{"35563a758a9996e5"}
	if !guard.HasCompleted(recorded, "again", spec) || guard.HasCompleted(recorded, "other", spec) {
		t.Errorf("want only the name again to have the fingerprint %s", recorded)
	}
}

// The specs have every field of release 0.7, so renaming, reordering or removing one changes a fingerprint.
func TestFingerprintsOfAllFieldsAreStable(t *testing.T) {
	const target = `{"time":"2030-01-02T15:04:05Z","revision":7,"latest":true,"baseSnapshot":"base"}`
	wantFingerprint[v1alpha1.EtcdOperationSpec](t, "7a2e0f47e4a6eccf", `
		{"kind":"restore","etcdRef":{"name":"orders"},"confirm":"orders","clusterID":"c1",
		"restore":{"backupRef":{"name":"hourly"},"snapshot":"a","target":`+target+`,"withoutUndo":true,
			"allowDisablingAuthentication":true,"writeStopDeadlineSeconds":60},
		"restoreKeys":{"prefix":"/a","backupRef":{"name":"hourly"},"snapshot":"a","target":`+target+`,"overwrite":true,
			"plannedRevision":9,"includeLeased":true,"dryRun":true},
		"without":["orders-1"],"withoutForeign":["f1"],"allowUncheckedForeign":true}`)
	wantFingerprint[v1alpha1.TalosOperationSpec](t, "5bfe8627c96cafb4", `
		{"kind":"etcd-restore","clusterRef":{"name":"factory"},
		"etcdRestore":{"backupRef":{"name":"hourly"},"snapshot":"a","target":`+target+`,"confirm":"factory","reason":"drill",
			"withoutUndo":true,"allowUnconditionalStore":true,"allowUnsignedSnapshot":true,"allowApplicationDataLoss":true,
			"writeStopDeadlineSeconds":60}}`)
}

func wantFingerprint[Spec v1alpha1.EtcdOperationSpec | v1alpha1.TalosOperationSpec](t *testing.T, recorded, manifest string) {
	t.Helper()
	var spec Spec
	if err := json.Unmarshal([]byte(manifest), &spec); err != nil {
		t.Fatal(err)
	}
	if !guard.HasCompleted([]string{recorded}, "again", spec) {
		t.Errorf("a completed %T would run again: its fingerprints are %v, and lack %s", spec, guard.Fingerprints("again", spec), recorded)
	}
}

func TestWithCompletedKeepsTheNewest(t *testing.T) {
	var all []string
	for i := range 40 {
		all = guard.WithCompleted(all, strconv.Itoa(i), strconv.Itoa(i))
	}
	if len(all) != 32 || !slices.Equal(all[:2], []string{"8", "9"}) {
		t.Errorf("got %v, want 8 to 39", all)
	}
}

func TestOperationIsBoundToItsCluster(t *testing.T) {
	e := &v1alpha1.Etcd{Spec: v1alpha1.EtcdSpec{Replicas: new(int32(1))}, Status: v1alpha1.EtcdStatus{ClusterID: "c2", Replicas: 1}}
	for id, want := range map[v1alpha1.HexID]bool{"": false, "c2": false, "c1": true} {
		blocked := guard.PlanRecovery(e, v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore, ClusterID: id}).Blocked
		if (blocked != "") != want || want && !strings.Contains(blocked, "created for cluster c1") {
			t.Errorf("clusterID %q: blocked by %q", id, blocked)
		}
	}
}

func TestWithCompletedEarlierDisplacesNone(t *testing.T) {
	var all []string
	for i := range 40 {
		all = guard.WithCompletedEarlier(all, strconv.Itoa(i))
	}
	if len(all) != 32 || all[0] != "0" {
		t.Errorf("got %v, want 0 to 31", all)
	}
}
