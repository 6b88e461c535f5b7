package restore

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

func TestTargetReachesTheOperation(t *testing.T) {
	want := &v1alpha1.RestoreTarget{Latest: true, BaseSnapshot: lostSnapshot}
	created := make(chan v1alpha1.EtcdOperationSpec, 2)
	got := execute(t, "", "etcd orders --override --yes --confirm orders --latest --snapshot "+lostSnapshot, serve(t, etcdAPI("orders", created))...)
	if got.code != cli.ExitOK || len(created) != 1 {
		t.Fatalf("%d operations, %+v", len(created), got)
	}
	if r := (<-created).Restore; r.Snapshot != "" || !reflect.DeepEqual(r.Target, want) {
		t.Errorf("created %+v", r)
	}

	api := &liveAPI{allowed: true}
	got = execute(t, "y\nprod\n", "talos --override --latest --snapshot "+lostSnapshot, serve(t, api)...)
	if got.code != cli.ExitOK || len(api.created) != 1 || !strings.Contains(got.stdout, "Target: the latest state") {
		t.Fatalf("%d operations, %+v", len(api.created), got)
	}
	if r := api.created[0].Spec.EtcdRestore; r.Snapshot != "" || !reflect.DeepEqual(r.Target, want) {
		t.Errorf("created %+v", r)
	}
}

func TestTargetExcludesOtherFlags(t *testing.T) {
	for _, line := range []string{"etcd orders --plan --recover-quorum", "talos --plan --allow-unsigned", "talos-offline --allow-unsigned"} {
		if got := execute(t, "", line+" --revision 7"); got.code != cli.ExitUsage || !strings.Contains(got.stderr, "cannot be combined with --time") {
			t.Errorf("%s: got %+v", line, got)
		}
	}
}
