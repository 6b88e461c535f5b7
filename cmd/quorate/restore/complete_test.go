package restore

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCompletion(t *testing.T) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	const newer = "etcd-20300103T150405Z.snapshot.age"
	backup := func(name, cluster, snapshot string) string {
		return fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {"etcdRef": {"name": %q}, "clusterRef": {"name": %[2]q}},
			"status": {"snapshots": [{"name": %q}, {"name": "no snapshot"}]}}`, name, cluster, snapshot)
	}
	api := http.NewServeMux()
	for kind, items := range map[string][]string{
		"Etcd":            {`{"metadata": {"name": "orders"}}`, `{"metadata": {"name": "carts"}}`},
		"TalosCluster":    {`{"metadata": {"name": "prod"}}`},
		"EtcdBackup":      {backup("daily", "orders", lostSnapshot), backup("hourly", "orders", newer), backup("other", "carts", newer)},
		"TalosEtcdBackup": {backup("nightly", "prod", lostSnapshot)},
	} {
		api.HandleFunc("/apis/quorate.dev/v1alpha1/namespaces/default/"+strings.ToLower(kind)+"s", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"apiVersion": "quorate.dev/v1alpha1", "kind": "%sList", "items": [%s]}`, kind, strings.Join(items, ","))
		})
	}
	connection := serve(t, api)
	for line, want := range map[string]string{
		"etcd":                                  "carts orders",
		"etcd -n other":                         "",
		"etcd orders":                           "",
		"etcd orders --confirm":                 "",
		"etcd orders --backup":                  "daily hourly",
		"etcd orders --snapshot":                newer + " " + lostSnapshot,
		"keys orders --backup daily --snapshot": lostSnapshot,
		"talos":                                 "prod",
		"talos --snapshot":                      lostSnapshot,
		"talos test --backup":                   "",
	} {
		words := strings.Fields(line)
		_, out, _ := lost{}.run(t, "", slices.Concat([]string{"__complete", words[0]}, connection, words[1:], []string{""})...)
		if names, _, hasDirective := strings.Cut(out, ":"); !hasDirective || strings.Join(strings.Fields(names), " ") != want {
			t.Errorf("%s: got %q, want %q", line, out, want)
		}
	}
}
