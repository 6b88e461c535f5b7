package external

import (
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

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/plaintext"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
)

// certificateNotice is how long before its expiry a certificate is reported, unless that is more than a quarter of
// its lifetime. cert-manager renews a certificate when a third is left.
const certificateNotice = 30 * 24 * time.Hour

// Credentials give access to an external cluster. Every field may be empty.
type Credentials struct {
	// certificates are those of a Secret. With flags, files takes their place.
	certificates
	files       *certificateFiles
	login       *login.Credentials
	isFromFlags bool
	// hasDerivedEndpoints is set if an ExternalEtcd supplies the endpoints, so that no message may ask to change them.
	hasDerivedEndpoints bool
}

// WithDerivedEndpoints returns the credentials for a backup whose endpoints an ExternalEtcd supplies.
func (c Credentials) WithDerivedEndpoints() Credentials {
	c.hasDerivedEndpoints = true
	return c
}

type certificates struct {
	tls *tls.Config
	// expiring is the client certificate or the CA, whichever expires first.
	expiring *x509.Certificate
}

// current returns usable certificates even if it reports that their files have become invalid.
func (c Credentials) current() (certificates, error) {
	if c.files != nil {
		return c.files.load()
	}
	return c.certificates, nil
}

// Options returns the options for a connection to one URL.
func (c Credentials) Options(url string) etcd.Options {
	current, _ := c.current() // ExpiryProblem reports the error.
	return etcd.Options{Endpoints: []string{url}, TLS: current.tls, Login: c.login}
}

// settingNames are the parts of a message that differ between an ExternalEtcdBackup and the command.
type settingNames struct{ endpoints, ca, pair, place, client, retrying string }

var (
	specNames = settingNames{
		endpoints: "spec.endpoints", ca: "ca.crt", pair: "tls.crt and tls.key", place: " in the Secret of spec.credentialsRef",
		client: "the manager", retrying: " " + engine.Retrying,
	}
	flagNames = settingNames{endpoints: "--endpoints", ca: "--cacert", pair: "--cert and --key", client: "this machine"}
)

func (c Credentials) names() settingNames {
	if c.isFromFlags {
		return flagNames
	}
	return specNames
}

// AccessDenied returns engine.AccessDenied, with the names of the settings that the credentials came from.
func (c Credentials) AccessDenied() engine.Problem {
	problem := engine.AccessDenied
	if c.isFromFlags {
		problem.Text = "etcd denies access. Set --user and --password, or --cert and --key, to those of a user with the role root."
	}
	return problem
}

func isHTTPS(endpoint string) bool { return strings.HasPrefix(endpoint, "https://") }

func usesTLS(endpoints []string, names settingNames) (bool, error) {
	hasTLS := isHTTPS(endpoints[0])
	if slices.ContainsFunc(endpoints, func(url string) bool { return isHTTPS(url) != hasTLS }) {
		return false, fmt.Errorf("%s mixes http and https", names.endpoints)
	}
	return hasTLS, nil
}

// trimText decodes a value, and removes the line break that echo appends.
func trimText(text []byte) []byte { return []byte(strings.TrimRight(plaintext.Decode(text), "\r\n")) }

// ParseCredentials reads the data of the Secret of spec.credentialsRef. secret is nil if the spec names none.
func ParseCredentials(secret map[string][]byte, endpoints []string) (c Credentials, err error) {
	hasTLS, err := usesTLS(endpoints, specNames)
	if err != nil {
		return c, err
	}
	value := func(key string) []byte { return trimText(secret[key]) }
	ca, certificate, key := value(corev1.ServiceAccountRootCAKey), value(corev1.TLSCertKey), value(corev1.TLSPrivateKeyKey)
	user, password := string(value(corev1.BasicAuthUsernameKey)), string(value(corev1.BasicAuthPasswordKey))
	hasCertificates := len(ca)+len(certificate)+len(key) > 0
	switch {
	case hasCertificates && !hasTLS:
		return c, errors.New("the Secret has certificates, but the endpoints do not begin with https://")
	case user != "" || password != "":
		if err := login.CheckPassword(password); err != nil {
			return c, fmt.Errorf("the key password is invalid: %w", err)
		}
		c.login = login.ForUser(cmp.Or(user, login.User), password)
	case secret != nil && !hasCertificates:
		return c, errors.New("the Secret has none of the keys ca.crt, tls.crt, tls.key and password")
	}
	if hasTLS {
		c.certificates, err = parseTLS(ca, certificate, key, specNames)
	}
	return c, err
}

func parseTLS(ca, certificate, key []byte, names settingNames) (certificates, error) {
	var expiring *x509.Certificate
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(ca) > 0 {
		roots, err := cert.ParseCertsPEM(ca)
		if err != nil {
			return certificates{}, fmt.Errorf("%s is not a PEM file in UTF-8: %w", names.ca, err)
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
			return certificates{}, fmt.Errorf("%s are not a matching pair of PEM files in UTF-8: %w", names.pair, err)
		}
		config.Certificates = []tls.Certificate{pair}
		if expiring == nil || pair.Leaf.NotAfter.Before(expiring.NotAfter) {
			expiring = pair.Leaf
		}
	}
	return certificates{config, expiring}, nil
}

// ExpiryProblem returns the problem of the condition CertificateExpiring, or zero. For credentials from flags, it ignores
// secret, and also reports a renewal that cannot be loaded.
func (c Credentials) ExpiryProblem(secret string, now time.Time) v1alpha1.Problem {
	current, err := c.current()
	if err != nil {
		return v1alpha1.Problem{
			Cause: "The previous certificates are still in use, because their files cannot be loaded", Detail: conditions.OneLine(err),
		}
	}
	e := current.expiring
	if e == nil || e.NotAfter.Sub(now) > min(certificateNotice, e.NotAfter.Sub(e.NotBefore)/4) {
		return v1alpha1.Problem{}
	}
	place, remedy := "Secret "+secret, "Renew the certificate, and update the Secret"
	if c.isFromFlags {
		place, remedy = "--cert or --cacert", "Renew the certificate. The new file is loaded automatically"
	}
	return v1alpha1.Problem{
		Cause: fmt.Sprintf("Certificate %.64q in %s is valid only until %s.", e.Subject.CommonName, place, conditions.Time(e.NotAfter)),
		Risk:  "Backups fail after that time.", Steps: conditions.Do(remedy),
	}
}
