package offline

import (
	"slices"
	"testing"
)

// The plan warns of an etcd that cannot be reached, and says whether it runs.
//
// covers: C-38
func TestPort(t *testing.T) {
	const wants = " Port 2379 must be reachable from this machine. Otherwise the recovery of etcd cannot be verified, and the restore pauses."
	r, n := world(t)
	for _, tt := range []struct {
		shut, up bool
		want     []string
	}{
		{false, false, nil},
		{true, false, []string{"etcd on node-192.0.2.11 is unreachable from this machine, which is expected while etcd is down: dial: etcd cannot be reached." + wants}},
		{true, true, []string{"The Talos API reports etcd on node-192.0.2.11 as healthy, but etcd is unreachable from this machine: dial: etcd cannot be reached." + wants}},
	} {
		n.shut["192.0.2.11"], n.up["192.0.2.11"] = tt.shut, tt.up
		plan, err := r.Prepare(t.Context())
		must(t, err)
		tt.want = append(tt.want, withoutCRDs, withoutEtcd)
		if !slices.Equal(plan.Warnings, tt.want) {
			t.Errorf("shut %t, up %t: got %q, want %q", tt.shut, tt.up, plan.Warnings, tt.want)
		}
	}
	n.shut["192.0.2.11"], n.up["192.0.2.11"] = false, false
	plan, err := r.Prepare(t.Context())
	must(t, err)
	must(t, r.begin(t.Context(), plan, "the controller that died"))
	n.shut["192.0.2.11"] = true
	plan, err = r.Prepare(t.Context())
	if err != nil || !plan.GoesOn || len(plan.Warnings) != 1 {
		t.Errorf("going on: %v, %+v", err, plan)
	}
}
