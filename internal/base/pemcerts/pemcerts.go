// Package pemcerts reads bundles of certificates in PEM.
package pemcerts

import (
	"crypto/x509"
	"encoding/pem"
)

// Parse returns the certificates of a bundle, and skips the blocks that are not valid certificates.
func Parse(bundle []byte) (certs []*x509.Certificate) {
	for block, rest := pem.Decode(bundle); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			certs = append(certs, cert)
		}
	}
	return certs
}
