package external

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"
)

type secretData = map[string][]byte

func newPair(t *testing.T, validFor time.Duration) (certificate, key []byte) {
	certificate, key, err := cert.GenerateSelfSignedCertKeyWithOptions(cert.SelfSignedCertKeyOptions{Host: "example.com", MaxAge: validFor})
	if err != nil {
		t.Fatal(err)
	}
	return certificate, key
}

func TestSecretsOfCharts(t *testing.T) {
	certificate, key := newPair(t, time.Hour)
	for name, c := range map[string]struct {
		secret   secretData
		password string
		pairs    int
	}{
		"Bitnami's password":     {secret: secretData{"etcd-root-password": []byte("chart")}, password: "chart"},
		"both passwords":         {secret: secretData{"etcd-root-password": []byte("chart"), "password": []byte("own")}, password: "own"},
		"Bitnami's certificates": {secret: secretData{"ca.crt": certificate, "cert.pem": certificate, "key.pem": key}, pairs: 1},
		"both certificates":      {secret: secretData{"tls.crt": certificate, "tls.key": key, "cert.pem": []byte("unused")}, pairs: 1},
		"Kamaji's CA":            {secret: secretData{"ca.crt": certificate, "ca.key": key, "server.pem": certificate, "server-key.pem": key}},
	} {
		credentials, err := ParseCredentials(c.secret, []string{"https://a:2379"})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		o, password := credentials.Options("https://a:2379"), ""
		if o.Login != nil {
			password = o.Login.Password
		}
		if password != c.password || len(o.TLS.Certificates) != c.pairs {
			t.Errorf("%s: got the password %q and %d client certificates", name, password, len(o.TLS.Certificates))
		}
	}
	for want, secret := range map[string]secretData{
		"the key password is invalid":           {"username": []byte("backup"), "etcd-root-password": []byte("chart")},
		"the key etcd-root-password is invalid": {"etcd-root-password": []byte("two\nlines")},
		"cert.pem and key.pem are not":          {"cert.pem": certificate},
	} {
		if _, err := ParseCredentials(secret, []string{"https://a:2379"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestWithCATakesOnlyTheCA(t *testing.T) {
	own := secretData{"ca.crt": []byte("stale"), "password": []byte("own")}
	ca := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "certs"}, Data: secretData{"ca.crt": []byte("current"), "tls.key": []byte("x")}}
	joined, err := WithCA(own, ca)
	if err != nil || string(joined["ca.crt"]) != "current" || !slices.Equal(slices.Sorted(maps.Keys(joined)), []string{"ca.crt", "password"}) {
		t.Errorf("got %q, %v", joined, err)
	}
	if string(own["ca.crt"]) != "stale" {
		t.Error("the credentials were changed")
	}
	if joined, err := WithCA(nil, ca); err != nil || len(joined) != 1 {
		t.Errorf("without credentials, got %q, %v", joined, err)
	}
	delete(ca.Data, "ca.crt")
	if _, err := WithCA(own, ca); err == nil || err.Error() != "the key ca.crt of Secret certs is missing or empty" {
		t.Errorf("got %v", err)
	}
}

func TestPodCredentialsServeBothSchemes(t *testing.T) {
	ca, _ := newPair(t, time.Hour)
	for _, secret := range []secretData{nil, {"ca.crt": ca, "password": []byte("own")}} {
		c, err := ParsePodCredentials(secret, "")
		if err != nil {
			t.Fatal(err)
		}
		plain, secure := c.Options("http://a:2379"), c.Options("https://b:2379")
		if plain.TLS != nil || secure.TLS == nil || (plain.Login == nil) != (secret == nil) {
			t.Errorf("got %+v for http, and %+v for https", plain, secure)
		}
	}
}

func TestMessagesNameTheSecretOfTheCA(t *testing.T) {
	soon, soonKey := newPair(t, 4*time.Hour)
	late, lateKey := newPair(t, 400*time.Hour)
	for want, secret := range map[string]secretData{
		"in Secret certs is valid":  {"ca.crt": soon, "tls.crt": late, "tls.key": lateKey},
		"in Secret client is valid": {"ca.crt": late, "tls.crt": soon, "tls.key": soonKey},
	} {
		c, err := ParsePodCredentials(secret, "certs")
		if err != nil {
			t.Fatal(err)
		}
		if got := c.ExpiryProblem("client", c.expiring.NotAfter).Cause; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := remedyFor(errUntrustedServer, c.names()); !strings.HasPrefix(got, "Set ca.crt in Secret certs to") {
			t.Errorf("the remedy is %q", got)
		}
	}
}
