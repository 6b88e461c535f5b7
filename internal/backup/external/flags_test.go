package external

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/cert"

	"github.com/quorate/quorate/internal/base/conditions"
)

func TestFlags(t *testing.T) {
	secure := []string{"https://a:2379"}
	for want, flags := range map[string]Flags{
		"[http://a:2379 http://[::1]:2379] <nil>": {Endpoints: []string{"a:2379", " http://[::1]:2379/"}},
		"[https://a:2379 https://b:2379] <nil>":   {Endpoints: []string{"a:2379", "https://b:2379"}},
		"[https://a:2379] <nil>":                  {Endpoints: []string{"a:2379"}, InsecureSkipTLSVerify: true},
		"--endpoints is empty":                    {},
		"value 1 of --endpoints":                  {Endpoints: []string{"https://a"}},
		"value 2 of --endpoints":                  {Endpoints: []string{"a:2379", "http://root:secret@b:2379"}},
		"--endpoints mixes":                       {Endpoints: []string{"http://a:2379", "https://b:2379"}},
		"do not begin with https://":              {Endpoints: []string{"http://a:2379"}, CACert: "ca.crt"},
		"must be used together":                   {Endpoints: secure, Cert: "tls.crt"},
		"--cacert: open missing.crt":              {Endpoints: secure, CACert: "missing.crt"},
		os.DevNull + " is empty":                  {Endpoints: secure, CACert: os.DevNull},
		"not its content":                         {Endpoints: secure, CACert: "-----BEGIN secret"},
		"--user needs a password":                 {Endpoints: secure, User: "root"},
	} {
		endpoints, _, err := flags.Load()
		if got := fmt.Sprint(endpoints, err); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRenewedFilesAreReloaded(t *testing.T) {
	t.Chdir(t.TempDir())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	writeCertificate := func(name string) (key []byte) {
		certificate, key, err := cert.GenerateSelfSignedCertKey(name, nil, nil)
		must(err)
		must(os.WriteFile("tls.crt", certificate, 0o600))
		return key
	}
	must(os.WriteFile("tls.key", writeCertificate("old.example.com"), 0o600))
	endpoints, credentials, err := Flags{Endpoints: []string{"a:2379"}, Cert: "tls.crt", Key: "tls.key"}.Load()
	must(err)
	expect := func(name string, at time.Time, warning string) {
		t.Helper()
		used := tracked{credentials: credentials}.options(endpoints[0]).TLS.Certificates[0].Leaf.DNSNames[0]
		text := conditions.Describe(credentials.ExpiryProblem("", at))
		if used != name || !strings.Contains(text, warning) || (text == "") != (warning == "") {
			t.Errorf("got %s and the warning %q, want %s and %q", used, text, name, warning)
		}
	}
	key := writeCertificate("new.example.com")
	expect("old.example.com", time.Now(), "--cert and --key are not a matching pair")
	must(os.WriteFile("tls.key", key, 0o600))
	expect("new.example.com", time.Now(), "")
	expect("new.example.com", time.Now().AddDate(1, 0, 0), "in --cert or --cacert is valid only until")
}
