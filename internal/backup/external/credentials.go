package external

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/cert"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/etcd/login"
)

// certificateNotice is how long before its expiry a certificate is reported, unless that is more than a quarter of
// its lifetime. cert-manager renews a certificate when a third is left.
const certificateNotice = 30 * 24 * time.Hour

// Credentials give access to an external cluster. Every field may be nil.
type Credentials struct {
	tls   *tls.Config
	login *login.Credentials
	// expiring is the client certificate or the CA, whichever expires first.
	expiring *x509.Certificate
}

// ParseCredentials reads the data of the Secret of spec.credentialsRef. secret is nil if the spec names none.
func ParseCredentials(secret map[string][]byte, endpoints []string) (c Credentials, err error) {
	hasTLS := strings.HasPrefix(endpoints[0], "https://")
	if slices.ContainsFunc(endpoints, func(url string) bool { return strings.HasPrefix(url, "https://") != hasTLS }) {
		return c, errors.New("spec.endpoints mixes http and https")
	}
	// echo ends a value with a line break, and some editors begin it with a byte order mark.
	value := func(key string) []byte {
		return bytes.TrimRight(bytes.TrimPrefix(secret[key], []byte("\ufeff")), "\r\n")
	}
	ca, certificate, key := value(corev1.ServiceAccountRootCAKey), value(corev1.TLSCertKey), value(corev1.TLSPrivateKeyKey)
	user, password := string(value(corev1.BasicAuthUsernameKey)), string(value(corev1.BasicAuthPasswordKey))
	hasCertificates := len(ca)+len(certificate)+len(key) > 0
	switch {
	case hasCertificates && !hasTLS:
		return c, errors.New("the Secret has certificates, but spec.endpoints do not begin with https://")
	case user != "" || password != "":
		if err := login.CheckPassword(password); err != nil {
			return c, fmt.Errorf("the key password is invalid: %w", err)
		}
		c.login = login.ForUser(cmp.Or(user, login.User), password)
	case secret != nil && !hasCertificates:
		return c, errors.New("the Secret has none of the keys ca.crt, tls.crt, tls.key and password")
	}
	if hasTLS {
		c.tls, c.expiring, err = parseTLS(ca, certificate, key)
	}
	return c, err
}

func parseTLS(ca, certificate, key []byte) (_ *tls.Config, expiring *x509.Certificate, _ error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(ca) > 0 {
		roots, err := cert.ParseCertsPEM(ca)
		if err != nil {
			return nil, nil, fmt.Errorf("ca.crt is not a PEM file in UTF-8: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		for _, root := range roots {
			config.RootCAs.AddCert(root)
		}
		// A bundle keeps an old CA beside its successor.
		expiring = slices.MaxFunc(roots, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	}
	if len(certificate)+len(key) > 0 {
		pair, err := tls.X509KeyPair(certificate, key)
		if err != nil {
			return nil, nil, fmt.Errorf("tls.crt and tls.key are not a matching pair of PEM files in UTF-8: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
		if expiring == nil || pair.Leaf.NotAfter.Before(expiring.NotAfter) {
			expiring = pair.Leaf
		}
	}
	return config, expiring, nil
}

// ExpiryText returns the message of the condition CertificateExpiring, or "".
func (c Credentials) ExpiryText(secret string, now time.Time) string {
	e := c.expiring
	if e == nil || e.NotAfter.Sub(now) > min(certificateNotice, e.NotAfter.Sub(e.NotBefore)/4) {
		return ""
	}
	return fmt.Sprintf("Certificate %.64q in Secret %s is valid only until %s. Backups fail after that time. Renew the certificate, and update the Secret.",
		e.Subject.CommonName, secret, conditions.Time(e.NotAfter))
}
