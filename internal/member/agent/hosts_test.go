package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// records is a DNS server that notes when it was first asked.
type records struct {
	answers map[string][]string
	askedAt time.Time
}

func (r *records) LookupHost(ctx context.Context, host string) ([]string, error) {
	r.askedAt = time.Now()
	return r.LookupAddr(ctx, host)
}

func (r *records) LookupAddr(_ context.Context, key string) ([]string, error) {
	if found, ok := r.answers[key]; ok {
		return found, nil
	}
	return nil, errors.New("no such host")
}

func TestHostsOfARestoredCluster(t *testing.T) {
	const service = "main-peer.plant.svc.cluster.local."
	published := map[string][]string{
		service:    {"10.1.0.1", "10.1.0.9", "10.1.0.2", "10.1.0.3"},
		"10.1.0.1": {"main-0." + service},
		"10.1.0.2": {"main-1." + service},
		"10.1.0.3": {"10-1-0-3.main.plant.svc.cluster.local.", "main-2." + service},
	}
	const peers = "10.1.0.1 main-0.main-peer.plant.svc.cluster.local main-0.main-peer.plant.svc\n" +
		"10.1.0.3 main-2.main-peer.plant.svc.cluster.local main-2.main-peer.plant.svc\n"
	usualDNS, usualDomain, usualDelay := clusterDNS, clusterDomain, publishDelay
	t.Cleanup(func() { clusterDNS, clusterDomain, publishDelay = usualDNS, usualDomain, usualDelay })
	clusterDomain, publishDelay = func() string { return "cluster.local" }, func() time.Duration { return 2 * time.Second }
	kubelets, _ := os.ReadFile(podHostsFile) // A machine may have none.

	for _, c := range []struct {
		name     string
		replicas int
		unstaged bool
		answers  map[string][]string
		want     string
		wait     time.Duration
	}{
		{name: "the first start", replicas: 3, answers: published, want: peersHeading + peers, wait: 2 * time.Second},
		{name: "DNS fails", replicas: 3, wait: 2 * time.Second},
		{name: "a start without staged data", replicas: 3, unstaged: true, answers: published},
		{name: "one member", replicas: 1, answers: published},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir, dns, began := t.TempDir(), &records{answers: c.answers}, time.Now()
				clusterDNS = dns
				a := &Agent{Name: "main-1", Replaced: []string{"2"}, EtcdConfig: filepath.Join(dir, "etcd.yaml"), Log: slog.New(slog.DiscardHandler), ConfigFile: write(t, fmt.Sprintf(`dataDir: %s
peerURLs: ["http://{name}.main-peer.plant.svc:2380"]
clientURLs: ["http://{name}.main-peer.plant.svc:2379"]
cluster: {token: token, id: "1", replicas: %d}`, dir, c.replicas))}
				if err := a.writeHosts(t.Context(), began, !c.unstaged); err != nil {
					t.Fatal(err)
				}
				if waited := time.Since(began); waited != c.wait || c.wait > 0 && dns.askedAt.Sub(began) != c.wait {
					t.Errorf("waited for %s and asked at %s, want %s", waited, dns.askedAt, c.wait)
				}
				added := func() string {
					content, err := os.ReadFile(a.hostsFile())
					rest, ok := strings.CutPrefix(string(content), string(kubelets))
					if err != nil || !ok {
						t.Fatalf("the kubelet's entries are missing from %q: %v", content, err)
					}
					return rest
				}
				if got := added(); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}

				written := time.Now()
				if err := os.Chtimes(a.hostsFile(), written, written); err != nil {
					t.Fatal(err)
				}
				before, _ := os.Stat(a.hostsFile())
				a.expireHosts(t.Context())
				after, _ := os.Stat(a.hostsFile())
				if got := added(); got != "" || time.Since(written) != cachedFor || !os.SameFile(before, after) {
					t.Errorf("after %s, the file has %q, or was replaced", time.Since(written), got)
				}
			})
		})
	}
}
