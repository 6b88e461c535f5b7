package external

import (
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/util/cert"
)

func TestExternalCredentials(t *testing.T) {
	const day = 24 * time.Hour
	certificate, key, err := cert.GenerateSelfSignedCertKey("etcd.example.com", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	parse := func(endpoint string, data map[string]string) (Credentials, error) {
		secret := map[string][]byte{}
		for name, value := range data { // Windows saves the files like this.
			secret[name] = []byte("\ufeff" + strings.ReplaceAll(value+"\n", "\n", "\r\n"))
		}
		return ParseCredentials(secret, []string{endpoint})
	}
	complete := map[string]string{"ca.crt": string(certificate), "tls.crt": string(certificate), "tls.key": string(key), "password": "open sesame "}
	c, err := parse("https://a:2379", complete)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.tls.Certificates) != 1 || c.login.Password != "open sesame " {
		t.Errorf("got %+v", c)
	}
	for left, warns := range map[time.Duration]bool{31 * day: false, 29 * day: true, -day: true} {
		if text := c.ExpiryProblem("etcd", c.expiring.NotAfter.Add(-left)).Cause; (text != "") != warns {
			t.Errorf("%s before the expiry, the warning is %q", left, text)
		}
	}

	if _, err := parse("http://a:2379", complete); err == nil {
		t.Error("a password that was meant for TLS is sent without it")
	}
	for want, data := range map[string]map[string]string{
		"none of the keys":        {"healthcheck-client.crt": string(certificate)},
		"not a matching pair":     {"tls.crt": string(certificate)},
		"ca.crt is not a PEM":     {"ca.crt": "/etc/kubernetes/pki/etcd/ca.crt"},
		"key password is invalid": {"username": "backup"},
	} {
		if _, err := parse("https://a:2379", data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
