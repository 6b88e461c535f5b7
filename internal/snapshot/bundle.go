package snapshot

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"

	"github.com/quorate/quorate/internal/base/plaintext"
)

// bundle is what this package needs of a secrets bundle, as it is written there.
type bundle struct {
	Cluster struct {
		ID     string `yaml:"id"`
		Secret string `yaml:"secret"`
	} `yaml:"cluster"`
	Secrets struct {
		Secretbox string `yaml:"secretboxencryptionsecret"`
		// AESCBC is what a bundle from before Talos 1.3 has instead.
		AESCBC string `yaml:"aescbcencryptionsecret"`
	} `yaml:"secrets"`
	Certs struct {
		Etcd authority `yaml:"etcd"`
		K8s  authority `yaml:"k8s"`
		OS   authority `yaml:"os"`
	} `yaml:"certs"`
}

type authority struct {
	Crt string `yaml:"crt"`
}

func readBundle(data []byte) (*bundle, error) {
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, fmt.Errorf("%w: the bundle is empty", ErrBundle)
	}
	read := &bundle{}
	err := yaml.Unmarshal(data, read)
	if _, ok := errors.AsType[*yaml.TypeError](err); ok || err != nil && plaintext.MayQuote(err) {
		// What the error quotes may be part of a key.
		return nil, fmt.Errorf("%w: the bundle is not in the format of talosctl gen secrets", ErrBundle)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: the bundle is not valid YAML: %w", ErrBundle, err)
	}
	return read, nil
}

// What may be wrong with a field.
var (
	errMissing       = errors.New("is missing")
	errNoBase64      = errors.New("is not base64")
	errNoCertificate = errors.New("is not a PEM certificate")
)

// Fingerprints are those of a cluster's authorities: the SHA-256 of the certificate's
// DER, as "sha256:<hex>". A restored etcd holds objects that these have signed.
type Fingerprints struct {
	Etcd string `json:"etcd"`
	K8s  string `json:"k8s"`
	OS   string `json:"os"`
}

// ClusterID is that of the Talos cluster in a secrets bundle in YAML. It fails with
// ErrBundle.
func ClusterID(data []byte) (string, error) {
	b, err := readBundle(data)
	if err != nil {
		return "", err
	}
	return b.Cluster.ID, nil
}

// EncryptionSecrets returns the keys, in base64, with which Talos' API servers encrypt Secrets. One of
// them may be empty. It fails with ErrBundle.
func EncryptionSecrets(data []byte) (secretbox, aescbc string, err error) {
	b, err := readBundle(data)
	if err != nil {
		return "", "", err
	}
	if b.Secrets.Secretbox == "" && b.Secrets.AESCBC == "" {
		return "", "", fmt.Errorf("%w: secrets.secretboxencryptionsecret %w", ErrBundle, errMissing)
	}
	return b.Secrets.Secretbox, b.Secrets.AESCBC, nil
}

// Authorities reads them from a secrets bundle in YAML. It fails with ErrBundle.
func Authorities(data []byte) (Fingerprints, error) {
	b, err := readBundle(data)
	if err != nil {
		return Fingerprints{}, err
	}
	var f Fingerprints
	for _, a := range []struct {
		field string
		crt   string
		to    *string
	}{{"certs.etcd.crt", b.Certs.Etcd.Crt, &f.Etcd}, {"certs.k8s.crt", b.Certs.K8s.Crt, &f.K8s}, {"certs.os.crt", b.Certs.OS.Crt, &f.OS}} {
		if *a.to, err = certificate(a.crt); err != nil {
			return Fingerprints{}, fmt.Errorf("%w: %s %w", ErrBundle, a.field, err)
		}
	}
	return f, nil
}

// certificate is the fingerprint of the first one in PEM, itself in base64.
func certificate(crt string) (string, error) {
	if crt == "" {
		return "", errMissing
	}
	text, err := base64.StdEncoding.DecodeString(crt)
	if err != nil {
		return "", errNoBase64
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != "CERTIFICATE" {
		return "", errNoCertificate
	}
	return fingerprint(block.Bytes), nil
}
