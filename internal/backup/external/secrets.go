package external

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/plaintext"
	"github.com/quorate/quorate/internal/etcd/login"
)

// These are the defaults of auth.client.certFilename and auth.client.certKeyFilename in Bitnami's chart.
const bitnamiCertKey, bitnamiPrivateKeyKey = "cert.pem", "key.pem"

var errNoKnownKey = errors.New("the Secret has none of the keys ca.crt, tls.crt, tls.key, cert.pem, key.pem, password and " +
	v1alpha1.KeyRootPassword)

// trimText decodes a value, and removes the line break that echo appends.
func trimText(text []byte) []byte { return []byte(strings.TrimRight(plaintext.Decode(text), "\r\n")) }

// secretValues are the values of the keys that Quorate knows in a Secret. A chart's Secret may have many others.
type secretValues struct {
	ca, certificate, key []byte
	user, password       string
	// pairKeys and passwordKey name the keys that were read.
	pairKeys, passwordKey string
}

// readValues prefers the keys of Kubernetes' own types of Secret to a chart's.
func readValues(secret map[string][]byte) secretValues {
	value := func(key string) []byte { return trimText(secret[key]) }
	v := secretValues{
		ca: value(corev1.ServiceAccountRootCAKey), certificate: value(corev1.TLSCertKey), key: value(corev1.TLSPrivateKeyKey),
		user: string(value(corev1.BasicAuthUsernameKey)), password: string(value(corev1.BasicAuthPasswordKey)),
		pairKeys: specNames.pair, passwordKey: corev1.BasicAuthPasswordKey,
	}
	if len(v.certificate)+len(v.key) == 0 {
		v.certificate, v.key, v.pairKeys = value(bitnamiCertKey), value(bitnamiPrivateKeyKey), bitnamiCertKey+" and "+bitnamiPrivateKeyKey
	}
	if root := string(value(v1alpha1.KeyRootPassword)); root != "" && v.password == "" && cmp.Or(v.user, login.User) == login.User {
		v.password, v.passwordKey = root, v1alpha1.KeyRootPassword
	}
	return v
}

func (v secretValues) hasCertificates() bool { return len(v.ca)+len(v.certificate)+len(v.key) > 0 }

func (v secretValues) hasLogin() bool { return v.user != "" || v.password != "" }

// HasCertificates reports whether the data of a Secret has a CA or a client certificate.
func HasCertificates(secret map[string][]byte) bool { return readValues(secret).hasCertificates() }

// WithCA returns a copy of the data of spec.credentialsRef, with the ca.crt of the Secret of spec.caRef. It takes nothing else from that
// Secret, which may hold the CA's private key. credentials is nil if the spec names none.
func WithCA(credentials map[string][]byte, caSecret *corev1.Secret) (map[string][]byte, error) {
	ca := caSecret.Data[corev1.ServiceAccountRootCAKey]
	if len(trimText(ca)) == 0 {
		return nil, fmt.Errorf("the key ca.crt of Secret %s is missing or empty", caSecret.Name)
	}
	joined := map[string][]byte{}
	maps.Copy(joined, credentials)
	joined[corev1.ServiceAccountRootCAKey] = ca
	return joined, nil
}

// ParseCredentials reads the data of the Secret of spec.credentialsRef, for endpoints that a user has listed. secret is nil if the spec
// names none.
func ParseCredentials(secret map[string][]byte, endpoints []string) (Credentials, error) {
	hasTLS, err := usesTLS(endpoints, specNames)
	if err != nil {
		return Credentials{}, err
	}
	if !hasTLS && HasCertificates(secret) {
		return Credentials{}, errors.New("the Secret has certificates, but the endpoints do not begin with https://")
	}
	return parseSecret(secret)
}

// ParsePodCredentials is ParseCredentials for the pods of an ExternalEtcd. Each pod's own settings decide its scheme, and the Secret gets
// its certificates before the first pod does, so the credentials serve both schemes. caSecret is the name in spec.caRef, for messages.
func ParsePodCredentials(secret map[string][]byte, caSecret string) (Credentials, error) {
	c, err := parseSecret(secret)
	c.hasDerivedEndpoints, c.caSecret = true, caSecret
	return c, err
}

func parseSecret(secret map[string][]byte) (c Credentials, err error) {
	v := readValues(secret)
	switch {
	case v.hasLogin():
		if err := login.CheckPassword(v.password); err != nil {
			return c, fmt.Errorf("the key %s is invalid: %w", v.passwordKey, err)
		}
		c.login = login.ForUser(cmp.Or(v.user, login.User), v.password)
	case secret != nil && !v.hasCertificates():
		return c, errNoKnownKey
	}
	names := specNames
	names.pair = v.pairKeys
	c.certificates, err = parseTLS(v.ca, v.certificate, v.key, names)
	return c, err
}
