package external

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/util/cert"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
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
	// caSecret is the name in an ExternalEtcd's spec.caRef.
	caSecret string
}

type certificates struct {
	tls *tls.Config
	// expiring is the client certificate or the CA, whichever expires first.
	expiring     *x509.Certificate
	isCAExpiring bool
}

// current returns usable certificates even if it reports that their files have become invalid.
func (c Credentials) current() (certificates, error) {
	if c.files != nil {
		return c.files.load()
	}
	return c.certificates, nil
}

// Options returns the options for a connection to one URL. They have no TLS configuration for a URL with http.
func (c Credentials) Options(url string) etcd.Options {
	o := etcd.Options{Endpoints: []string{url}, Login: c.login}
	if isHTTPS(url) {
		current, _ := c.current() // ExpiryProblem reports the error.
		o.TLS = current.tls
	}
	return o
}

// settingNames are the parts of a message that differ between an ExternalEtcdBackup and the command.
type settingNames struct{ endpoints, ca, caPlace, pair, pairPlace, client, retrying string }

var (
	specNames = settingNames{
		endpoints: "spec.endpoints", client: "the manager", retrying: " " + engine.Retrying,
		ca: "ca.crt", caPlace: " in the Secret of spec.credentialsRef",
		pair: "tls.crt and tls.key", pairPlace: " in the Secret of spec.credentialsRef",
	}
	flagNames = settingNames{endpoints: "--endpoints", ca: "--cacert", pair: "--cert and --key", client: "this machine"}
)

func (c Credentials) names() settingNames {
	if c.isFromFlags {
		return flagNames
	}
	names := specNames
	if c.caSecret != "" {
		names.caPlace = " in Secret " + c.caSecret
	}
	return names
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

func parseTLS(ca, certificate, key []byte, names settingNames) (certificates, error) {
	var expiring *x509.Certificate
	isCAExpiring := len(ca) > 0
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
			expiring, isCAExpiring = pair.Leaf, false
		}
	}
	return certificates{config, expiring, isCAExpiring}, nil
}

// ExpiryProblem returns the problem of the condition CertificateExpiring, or zero. secret is the name in spec.credentialsRef.
// For credentials from flags, it ignores secret, and also reports a renewal that cannot be loaded.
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
	if current.isCAExpiring {
		secret = cmp.Or(c.caSecret, secret)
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
