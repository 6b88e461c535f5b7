package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

func TestOtherProtocols(t *testing.T) {
	closed := Protocols{PeerTLS: true, ClientTLS: true}
	for name, c := range map[string]struct {
		// peers and clients are the schemes on the disk.
		peers, clients  string
		comparesClients bool
		want            *Protocols
	}{
		"the same":                       {"https", "https", true, nil},
		"an open cluster":                {"http", "http", true, &Protocols{}},
		"clients would be locked out":    {"https", "http", true, &Protocols{PeerTLS: true}},
		"the spec switches the clients":  {"https", "http", false, nil},
		"the spec cannot switch members": {"http", "https", false, &Protocols{ClientTLS: true}},
		"no member has ever served":      {"https", "", true, nil},
	} {
		t.Run(name, func(t *testing.T) {
			member := tombstone.Member{PeerURLs: []string{c.peers + "://main-1.main-peer.plant.svc:2380"}}
			if c.clients != "" {
				member.ClientURLs = []string{c.clients + "://main-1.main-peer.plant.svc:2379"}
			}
			id := Identity{Name: "main-0", PeerURLs: []string{"https://main-0.main-peer.plant.svc:2380"}}
			if diff := cmp.Diff(c.want, otherProtocols([]tombstone.Member{member}, id, closed, c.comparesClients)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// The ConfigMap names the peer certificate before the rolling update has given it to every pod.
func TestMemberStartsBeforeItHasThePeerCertificate(t *testing.T) {
	mounted := filepath.Join(t.TempDir(), "tls.crt")
	if err := os.WriteFile(mounted, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		scheme, file string
		wantSecurity bool
	}{{"http", mounted, true}, {"http", mounted + ".absent", false}, {"https", mounted + ".absent", true}} {
		config := loaded(t, good)
		config.Etcd["listen-peer-urls"] = c.scheme + "://0.0.0.0:2380"
		config.Etcd["peer-transport-security"] = map[string]any{"cert-file": c.file}
		got := options(t, config, "main-0", func(Identity) start { return config.founding() })["peer-transport-security"]
		if (got != nil) != c.wantSecurity {
			t.Errorf("with %s and %s, etcd gets %v", c.scheme, c.file, got)
		}
	}
}
