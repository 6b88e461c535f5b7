package agent

import (
	"os"
	"testing"

	"sigs.k8s.io/yaml"
)

// etcd may read its configuration only after the agent has written it again.
func TestRewriteKeepsARaisedSnapshotCount(t *testing.T) {
	a := upgraded(t, false)
	a.Options = map[string]any{snapshotCountOption: float64(10_000)}
	writeFile(t, a.EtcdConfig, "advertise-client-urls: http://127.0.0.1:1\nsnapshot-count: 25000\n")
	if done, err := a.keep(t.Context()); !done || err != nil {
		t.Fatalf("got %t, %v; want true and no error", done, err)
	}
	content, err := os.ReadFile(a.EtcdConfig)
	if err != nil {
		t.Fatal(err)
	}
	var got map[string]any
	if err := yaml.Unmarshal(content, &got); err != nil {
		t.Fatal(err)
	}
	if got["initial-cluster-state"] != "existing" {
		t.Errorf("the configuration was not rewritten:\n%s", content)
	}
	if got[snapshotCountOption] != float64(25_000) {
		t.Errorf("the snapshot count is %v, want 25000", got[snapshotCountOption])
	}
}
