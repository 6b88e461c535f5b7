package etcdclient

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/utils/clock"

	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/backup/external"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// pemFiles are paths, any of which may be empty.
type pemFiles struct{ ca, cert, key string }

// issueFiles creates a CA, and a certificate of it for servers and clients.
func issueFiles(t *testing.T, caName, host string) pemFiles {
	issuer := certs.Issuer{Name: caName, Now: time.Now(), IsLoaded: func(*x509.Certificate) bool { return true }}
	authority, _, err := issuer.Advance(certs.Authority{}, nil)
	must(t, err)
	addresses := []net.IP{net.ParseIP(host), net.IPv4(127, 0, 0, 1)}
	data, err := issuer.Renew(authority, certs.Subject{DNSNames: []string{"etcd.example.com"}, IPAddresses: addresses}, nil)
	must(t, err)
	dir := t.TempDir()
	for name, content := range data {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return pemFiles{filepath.Join(dir, "ca.crt"), filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")}
}

// startWithTLS starts one member that requires certificates on both ports, as kubeadm's do.
func startWithTLS(t *testing.T, release etcdcluster.Release, maxTLS string) (host string, files pemFiles) {
	c, err := etcdcluster.New(etcdcluster.Options{Dir: t.TempDir(), Release: release, Token: "t"})
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	host, _, err = net.SplitHostPort(c.Network.Address(0, "2379"))
	must(t, err)
	files = issueFiles(t, "etcd-ca", host)
	c.Flags = []string{"--tls-max-version=" + maxTLS}
	for _, flag := range []string{"client-cert-auth", "trusted-ca-file=" + files.ca, "cert-file=" + files.cert, "key-file=" + files.key} {
		c.Flags = append(c.Flags, "--"+flag, "--peer-"+flag)
	}
	m := c.Member("m-0")
	m.ClientURL, m.PeerURL = "https://"+host+":2379", "https://"+host+":2380"
	must(t, m.StartAsFounder(m))
	return host, files
}

func checkAvailable(ctx context.Context, endpoint string, credentials external.Credentials) error {
	tracker := external.NewTracker(external.Known{}, external.ReadProgress, clock.RealClock{})
	return tracker.Survey(ctx, []string{endpoint}, credentials).CheckAvailable(ctx)
}

// checkMistakes makes each mistake with each etcd. Every message must have one cause, and none of the unwanted texts.
func checkMistakes(t *testing.T, load func(endpoint string, files pemFiles) external.Credentials, unwanted ...string) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for _, release := range releases {
		for _, maxTLS := range []string{"TLS1.2", "TLS1.3"} { // They reject a client at different points.
			host, right := startWithTLS(t, release, maxTLS)
			endpoint, foreign := "https://"+host+":2379", issueFiles(t, "kubernetes", host)
			must(t, cluster.Until(t.Context(), "etcd accepts the right settings", func(ctx context.Context) error {
				return checkAvailable(ctx, endpoint, load(endpoint, right))
			}))
			mistakes := map[string]struct {
				endpoint string
				files    pemFiles
			}{
				"expects TLS":                    {"http://" + host + ":2379", pemFiles{}},
				"certificate is not trusted":     {endpoint, pemFiles{}},
				"requires a client certificate":  {endpoint, pemFiles{ca: right.ca}},
				"rejects the client certificate": {endpoint, pemFiles{right.ca, foreign.cert, foreign.key}},
				"port for peers":                 {"https://" + host + ":2380", right},
			}
			for want, mistake := range mistakes {
				message := fmt.Sprint(checkAvailable(t.Context(), mistake.endpoint, load(mistake.endpoint, mistake.files)))
				t.Logf("etcd %s with %s: %s", release.Version, maxTLS, message)
				for cause := range mistakes {
					if strings.Contains(message, cause) != (cause == want) {
						t.Errorf("want only the cause %q", want)
					}
				}
				for _, text := range unwanted {
					if strings.Contains(message, text) {
						t.Errorf("the message contains %q", text)
					}
				}
			}
		}
	}
}

func TestConnectionMistakesWithFlags(t *testing.T) {
	t.Parallel()
	checkMistakes(t, func(endpoint string, files pemFiles) external.Credentials {
		_, credentials, err := external.Flags{Endpoints: []string{endpoint}, CACert: files.ca, Cert: files.cert, Key: files.key}.Load()
		must(t, err)
		return credentials
	}, "spec.", "Secret", "manager")
}

func TestConnectionMistakesInAStatus(t *testing.T) {
	t.Parallel()
	const childVariable = "QUORATE_TEST_RESTRICTED"
	if os.Getenv(childVariable) == "" { // dial.Restrict cannot be undone, so it gets a process of its own.
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
		child.Env, child.Stdout, child.Stderr = append(os.Environ(), childVariable+"=1"), t.Output(), t.Output()
		must(t, child.Run())
		return
	}
	dial.Restrict([]netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, func(error) {})
	load := func(endpoint string, files pemFiles) external.Credentials {
		secret := map[string][]byte{}
		for key, path := range map[string]string{"ca.crt": files.ca, "tls.crt": files.cert, "tls.key": files.key} {
			if path != "" {
				content, err := os.ReadFile(path)
				must(t, err)
				secret[key] = content
			}
		}
		if len(secret) == 0 {
			secret = nil
		}
		credentials, err := external.ParseCredentials(secret, []string{endpoint})
		must(t, err)
		return credentials
	}
	checkMistakes(t, load, "--endpoints", "--cacert", "--cert", "x509", "rpc error")

	open, closed := httptest.NewServer(http.NotFoundHandler()), httptest.NewServer(http.NotFoundHandler())
	defer open.Close()
	closed.Close()
	for _, scheme := range []string{"http://", "https://"} {
		describe := func(server *httptest.Server) string {
			endpoint := scheme + server.Listener.Addr().String()
			return strings.ReplaceAll(fmt.Sprint(checkAvailable(t.Context(), endpoint, load(endpoint, pemFiles{}))), endpoint, "URL")
		}
		if ofOpen, ofClosed := describe(open), describe(closed); ofOpen != ofClosed {
			t.Errorf("an open port gives %q, and a closed one %q", ofOpen, ofClosed)
		}
	}
}
