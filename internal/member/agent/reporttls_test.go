package agent

import (
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/dial"
)

const memberHost = "main-0.main-peer.plant.svc"

// issuerAt returns what writes a certificate of a new CA into a directory.
func issuerAt(t *testing.T, now time.Time) func(names ...string) (dir string) {
	t.Helper()
	issuer := certs.Issuer{Name: "ca", Now: now}
	authority, _, err := issuer.Advance(certs.Authority{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return func(names ...string) string {
		dir := t.TempDir()
		data, err := issuer.Renew(authority, certs.Subject{DNSNames: names}, map[string][]byte{})
		for name, content := range data {
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, name), content, 0o600)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
}

func configIn(t *testing.T, dir string) *tls.Config {
	t.Helper()
	config, err := (&TLS{CertFile: dir + "/tls.crt", KeyFile: dir + "/tls.key", CAFile: dir + "/ca.crt"}).config()
	if err != nil {
		t.Fatal(err)
	}
	return config
}

// serveSecret answers every path with a report, as an agent with these directories would.
func serveSecret(t *testing.T, server, client string) (address string) {
	t.Helper()
	t.Setenv(ServerTLSVariable, server)
	t.Setenv(ClientTLSVariable, client)
	s := httptest.NewUnstartedServer(withoutStrangers(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"index":7}`)
	})))
	s.Listener = tls.NewListener(s.Listener, reportServerTLS())
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func askIndex(ctx context.Context, config *tls.Config, address string) (uint64, error) {
	report, err := AskDisk(ctx, NewTLSClient(dial.HTTPOptions{}, config, memberHost), address)
	return report.Index, err
}

func TestControllerGetsReportsWithTLS(t *testing.T) {
	for name, issuedAt := range map[string]time.Time{
		"valid": time.Now(), "expired": time.Now().AddDate(-2, 0, 0), "with an expired CA": time.Now().AddDate(-11, 0, 0),
	} {
		t.Run(name, func(t *testing.T) {
			issue := issuerAt(t, issuedAt)
			client := issue()
			if index, err := askIndex(t.Context(), configIn(t, client), serveSecret(t, issue(memberHost), client)); index != 7 {
				t.Errorf("got index %d: %v", index, err)
			}
		})
	}
}

func TestRenewedCertificateGetsReportsBeforeThePodHasIt(t *testing.T) {
	issue := issuerAt(t, time.Now())
	if index, err := askIndex(t.Context(), configIn(t, issue()), serveSecret(t, issue(memberHost), issue())); index != 7 {
		t.Errorf("got index %d: %v", index, err)
	}
}

func TestReportsOfOtherPodsAreRejected(t *testing.T) {
	issue := issuerAt(t, time.Now())
	client := issue()
	for name, server := range map[string]string{
		"another CA": issuerAt(t, time.Now())(memberHost), "a client's certificate": issue(), "another Etcd": issue("a-0.a-peer.plant.svc"),
	} {
		_, err := askIndex(t.Context(), configIn(t, client), serveSecret(t, server, client))
		if err == nil || !strings.Contains(err.Error(), "does not come from a pod of this Etcd") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestStrangersGetOnlyTheStatusOfProbes(t *testing.T) {
	issue := issuerAt(t, time.Now())
	server := issue(memberHost)
	address := serveSecret(t, server, issue())
	foreign := configIn(t, issuerAt(t, time.Now())())
	for name, certificates := range map[string][]tls.Certificate{"none": nil, "another CA": foreign.Certificates} {
		config := configIn(t, server)
		config.Certificates, config.ServerName = certificates, memberHost
		for path, want := range map[string]int{healthPath: http.StatusOK, readyPath: http.StatusOK, diskPath: http.StatusForbidden} {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+address+path, nil)
			response, err := dial.NewHTTPClient(dial.HTTPOptions{TLS: config}).Do(request)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			if _ = response.Body.Close(); response.StatusCode != want || len(body) > 0 {
				t.Errorf("%s, %s: got %d %q", name, path, response.StatusCode, body)
			}
		}
	}
}

func TestUnusableSecretKeepsTheLastCertificate(t *testing.T) {
	issue := issuerAt(t, time.Now())
	server, client := issue(memberHost), issue()
	address := serveSecret(t, server, client)
	for range 2 {
		if index, err := askIndex(t.Context(), configIn(t, client), address); index != 7 {
			t.Errorf("got index %d: %v", index, err)
		}
		if err := os.WriteFile(server+"/tls.key", nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
