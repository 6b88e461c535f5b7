//go:build linux

package realnodes

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/process"
	"github.com/quorate/quorate/test/harness/realnode"
)

// checkEtcdQueries has a real Prometheus scrape the members with the labels of the chart's PodMonitor. Every
// query of the dashboard and of the alerts that reads etcd's own metrics must have a result.
func checkEtcdQueries(t *testing.T, e realnode.Etcd) {
	t.Helper()
	binary := os.Getenv("QUORATE_PROMETHEUS")
	if binary == "" {
		t.Log("the queries are not checked, because QUORATE_PROMETHEUS is not set")
		return
	}
	var targets []string
	for _, pod := range members(t, e) {
		door, err := shared.Forward(net.JoinHostPort(pod.Status.PodIP, "2381"))
		must(t, err)
		t.Cleanup(func() { must(t, door.Close()) })
		targets = append(targets, fmt.Sprintf("{targets: [%q], labels: {namespace: %s, etcd: %s, pod: %s}}", door.Addr(), e.Namespace, e.Name, pod.Name))
	}
	network, err := etcdcluster.FreeNetwork()
	must(t, err)
	dir, address := t.TempDir(), network.Address(0, "9090")
	config := filepath.Join(dir, "config.yaml")
	must(t, os.WriteFile(config, fmt.Appendf(nil, "{global: {scrape_interval: 1s}, scrape_configs: [{job_name: etcd, static_configs: [%s]}]}", strings.Join(targets, ", ")), 0o600))
	running, err := process.Start(filepath.Join(dir, "log"), binary, "--config.file="+config, "--storage.tsdb.path="+dir, "--web.listen-address="+address)
	must(t, err)
	t.Cleanup(func() { must(t, running.Stop(syscall.SIGKILL)) })

	var queries []string
	for file, pattern := range map[string]string{"alerts.yaml": `expr: (.*\(etcd_.*) > `, "dashboard.json": `"expr": (".*\(etcd_.*"),`} {
		content, err := os.ReadFile(filepath.Join(shared.Root(), "manifests", "chart", "files", file))
		must(t, err)
		for _, found := range regexp.MustCompile(pattern).FindAllSubmatch(content, -1) {
			query := string(found[1])
			if file == "dashboard.json" {
				must(t, json.Unmarshal(found[1], &query))
			}
			queries = append(queries, strings.ReplaceAll(query, "$namespace", e.Namespace))
		}
	}
	if len(queries) != 6 {
		t.Errorf("found %d queries, want 6", len(queries))
	}
	for _, query := range queries {
		must(t, cluster.UntilStable(within(t, limit), query, func(ctx context.Context) error {
			out, err := exec.CommandContext(ctx, filepath.Join(filepath.Dir(binary), "promtool"), "query", "instant", "http://"+address, "("+query+") >= 0").CombinedOutput() //nolint:gosec // The environment names the program.
			if err == nil && !strings.Contains(string(out), `namespace="`+e.Namespace+`"`) {
				err = fmt.Errorf("%w: %s", errNotYet, out)
			}
			return err
		}))
	}
}
