package agent

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// A member is asked where it listens, whatever its name leads to.
func TestOwnAddress(t *testing.T) {
	const name = "main-0.main-peer.plant.svc"
	for _, c := range []struct {
		what, listen, advertised, beside, want string
	}{
		{"all addresses", "http://0.0.0.0:2379", "http://" + name + ":2379", "", "127.0.0.1:2379"},
		{"all addresses, also of the probes", "http://0.0.0.0:2379", "http://" + name + ":2379", "0.0.0.0", "127.0.0.1:2379"},
		{"TLS", "https://0.0.0.0:2379", "https://" + name + ":2379", "", "127.0.0.1:2379"},
		{"IPv6", "https://[::]:2379", "https://" + name + ":2379", "::", "[::1]:2379"},
		{"another port than the one that is advertised", "http://0.0.0.0:12379", "http://" + name + ":2379", "", "127.0.0.1:12379"},
		{"the probes have an address of the pod", "http://0.0.0.0:2379", "http://" + name + ":2379", "10.1.2.3", "10.1.2.3:2379"},
		{"one address", "http://10.1.2.3:2379", "http://" + name + ":2379", "", "10.1.2.3:2379"},
		{"one address for each member", "http://{name}.local:2379", "http://" + name + ":2379", "", "main-0.local:2379"},
		{"two, of which one is for clients elsewhere", "http://127.0.0.1:2381, https://0.0.0.0:2379", "https://" + name + ":2379", "", "127.0.0.1:2379"},
		{"none of that scheme, behind a proxy say", "http://0.0.0.0:2379", "https://" + name + ":2379", "", ""},
		{"etcd's own default", "", "http://" + name + ":2379", "", "localhost:2379"},
	} {
		config := &Config{Etcd: map[string]any{}}
		if c.listen != "" {
			config.Etcd["listen-client-urls"] = c.listen
		}
		if got := config.ownAddress(Identity{Name: "main-0", ClientURLs: []string{c.advertised}}, c.beside); got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

// A member is asked at the port that its etcd was started with, and with TLS only if that was,
// whatever the configuration says by now.
func TestReadinessFollowsTheRunningEtcd(t *testing.T) {
	a := &Agent{EtcdConfig: filepath.Join(t.TempDir(), "etcd.yaml")}
	const plain = "listen-client-urls: http://0.0.0.0:2379\nadvertise-client-urls: http://main-0:2379\n"
	const secure = "listen-client-urls: https://0.0.0.0:2379\nadvertise-client-urls: https://main-0:2379\n" +
		"client-transport-security: {cert-file: own.crt, key-file: own.key, trusted-ca-file: ca.crt}\n"
	agents := &TLS{CertFile: "agent.crt"}
	for _, c := range []struct {
		name, started, scheme string
		tls                   *TLS
		asked                 string
		by                    *TLS
	}{
		{"it was not started", "", "https", agents, "127.0.0.1:4001", agents},
		{"another port", plain, "http", nil, "127.0.0.1:2379", nil},
		{"TLS is switched on", plain, "https", agents, "127.0.0.1:2379", nil},
		{"TLS is switched off", secure, "http", nil, "127.0.0.1:2379", &TLS{"own.crt", "own.key", "ca.crt"}},
		{"TLS stays", secure, "https", agents, "127.0.0.1:2379", agents},
	} {
		if err := os.WriteFile(a.EtcdConfig, []byte(c.started), 0o600); err != nil {
			t.Fatal(err)
		}
		config := &Config{TLS: c.tls, Etcd: map[string]any{"listen-client-urls": c.scheme + "://0.0.0.0:4001"}}
		id := Identity{Name: "main-0", ClientURLs: []string{c.scheme + "://main-0:4001"}}
		if err := a.asStarted(config, &id); err != nil {
			t.Fatal(err)
		}
		if got := config.ownAddress(id, ""); got != c.asked || !reflect.DeepEqual(config.TLS, c.by) {
			t.Errorf("%s: asked at %s by %+v, want %s by %+v", c.name, got, config.TLS, c.asked, c.by)
		}
	}
}
