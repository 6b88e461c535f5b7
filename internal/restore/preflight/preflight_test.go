package preflight

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
)

// The machine of a Node, by all that a machine may be known by.
//
// covers: C-42
func TestMachineOf(t *testing.T) {
	type known struct{ name, hostname, resolved, endpoint, observed, reports string }
	second := []corev1.NodeAddress{{Address: "192.0.2.2"}}
	for _, tt := range []struct {
		name     string
		machines []known
		node     []corev1.NodeAddress
		want     string
	}{
		{"resolved", []known{{"a", "", "n1", "192.0.2.1", "", ""}, {"b", "", "n2", "192.0.2.2", "", ""}}, nil, "b"},
		{"by its hostname", []known{{"a", "n1", "", "192.0.2.1", "", ""}, {"b", "N2", "", "192.0.2.2", "", ""}}, nil, "b"},
		{"an empty hostname, as Talos reports", []known{{"a", "", "", "192.0.2.1", "", "n1"}, {"b", "", "", "192.0.2.2", "", "n2"}}, nil, "b"},
		{"an empty hostname, by the Node's address", []known{{"a", "", "", "192.0.2.1", "", ""}, {"b", "", "", "192.0.2.2:50001", "", ""}}, second, "b"},
		{"a stale endpoint at another one's address", []known{{"a", "", "", "192.0.2.2", "192.0.2.1", ""}, {"b", "", "", "192.0.2.9", "192.0.2.2", ""}}, second, "b"},
		{"an endpoint that only one has", []known{{"a", "", "", "192.0.2.1", "192.0.2.1", ""}, {"b", "", "", "192.0.2.2", "192.0.2.9", ""}}, second, "b"},
		{"a name before an address", []known{{"a", "", "", "192.0.2.2", "192.0.2.2", ""}, {"b", "n2", "", "192.0.2.9", "", ""}}, second, "b"},
		{"outside", []known{{"a", "", "n1", "192.0.2.1", "", "n1"}}, second, ""},
		{"outside, without a Node", []known{{"a", "", "", "192.0.2.1", "", ""}}, nil, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			reports := map[string]string{}
			var machines []v1alpha1.TalosMachine
			for _, k := range tt.machines {
				m := &v1alpha1.TalosMachine{}
				m.Name, m.Spec.Endpoint = k.name, k.endpoint
				m.Spec.Hostname, m.Status.NodeName, m.Status.Address = k.hostname, k.resolved, k.observed
				machines, reports[k.name] = append(machines, *m), k.reports
			}
			got := machineOf(machines, "n2", tt.node, reports)
			switch {
			case got == nil && tt.want != "", got != nil && got.Name != tt.want:
				t.Errorf("got %+v, want %q", got, tt.want)
			}
		})
	}
}

// A marker stands in the way, also one that this version cannot read.
func TestReadMarker(t *testing.T) {
	for _, tt := range []struct{ name, data, operation, step string }{
		{"of an operation", `{"schema":1,"cluster":"prod","step":"Wiping","target":"cp-a","pinned":{"floor":1},"nodes":[{"machine":"cp-a"}],"operation":{"name":"first"}}`, "first", "Wiping"},
		{"by command line", `{"schema":1,"cluster":"prod","step":"Rejoining","target":"cp-a","pinned":{"floor":1},"nodes":[{"machine":"cp-a"}]}`, "etcd-restore-0", "Rejoining"},
		{"of a newer Quorate", `{"schema":99}`, "unknown", "unknown because this version cannot read the marker"},
		{"broken", `{`, "unknown", "unknown because this version cannot read the marker"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			at, err := store.NewFolder(t.TempDir())
			must(err)
			s := Sources{Store: at, Key: sample.Key("prod")}
			read := func() *restoring.OtherMarker {
				f := &Facts{Request: Request{Cluster: &v1alpha1.TalosCluster{ObjectMeta: metav1.ObjectMeta{Name: "prod"}}}}
				must(f.readMarker(t.Context(), s))
				return f.Prospect().Marker
			}
			if m := read(); m != nil {
				t.Fatalf("in an empty store: %+v", m)
			}
			version, err := at.Create(t.Context(), snapshot.MarkerName, []byte(tt.data))
			must(err)
			if whole, err := restore.Decode([]byte(tt.data)); err == nil {
				if m := read(); m.Operation != "" || !strings.Contains(m.Unproved, "it is not signed") {
					t.Errorf("before it is signed: %+v", m)
				}
				_, err = restore.Markers{Store: at, Key: s.Key}.Save(t.Context(), whole, version)
				must(err)
			}
			if m := read(); m == nil || m.Operation != tt.operation || string(m.Step) != tt.step {
				t.Errorf("got %+v", m)
			}
		})
	}
}
