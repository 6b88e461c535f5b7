package agent

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/dial"
)

// With these variables, the agent's port uses TLS. Each names a directory with tls.crt, tls.key and ca.crt. The reports
// decide which data a recovery keeps, and that has to work after the certificates have expired.
const (
	// ServerTLSVariable has the certificate that the agent presents, and the CAs of its callers.
	ServerTLSVariable = "QUORATE_SERVER_TLS"
	// ClientTLSVariable has the certificate that the controller presents.
	ClientTLSVariable = "QUORATE_CLIENT_TLS"
)

func filesIn(variable string) *TLS {
	dir := os.Getenv(variable)
	return &TLS{CertFile: filepath.Join(dir, "tls.crt"), KeyFile: filepath.Join(dir, "tls.key"), CAFile: filepath.Join(dir, "ca.crt")}
}

// reportServerTLS returns nil without ServerTLSVariable. It keeps the last usable certificate, so that a mistake in a Secret
// does not fail the probes of all members. The kubelet has no client certificate, so withoutStrangers checks the callers.
func reportServerTLS() *tls.Config {
	if os.Getenv(ServerTLSVariable) == "" {
		return nil
	}
	var usable atomic.Pointer[tls.Certificate]
	load := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		files := filesIn(ServerTLSVariable)
		pair, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
		if err == nil {
			usable.Store(&pair)
		}
		if last := usable.Load(); last != nil {
			return last, nil
		}
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert, GetCertificate: load}
}

// withoutStrangers gives a caller without a trusted certificate only the status codes of the probes.
func withoutStrangers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isTrusted(r.TLS.PeerCertificates):
			next.ServeHTTP(w, r)
		case r.URL.Path == healthPath, r.URL.Path == readyPath:
			next.ServeHTTP(withoutBody{w}, r)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	})
}

type withoutBody struct{ http.ResponseWriter }

func (withoutBody) Write(body []byte) (int, error) { return len(body), nil }

// isTrusted accepts the controller's certificate even if it has expired, and any valid one, because the kubelet
// delivers a renewed certificate late.
func isTrusted(presented []*x509.Certificate) bool {
	if len(presented) == 0 {
		return false
	}
	if own, err := filesIn(ClientTLSVariable).config(); err == nil && bytes.Equal(own.Certificates[0].Leaf.Raw, presented[0].Raw) {
		return true
	}
	server, err := filesIn(ServerTLSVariable).config()
	return err == nil && verify(presented, server.RootCAs, "", time.Now()) == nil
}

func verify(presented []*x509.Certificate, roots *x509.CertPool, host string, at time.Time) error {
	intermediates := x509.NewCertPool()
	for _, cert := range presented[1:] {
		intermediates.AddCert(cert)
	}
	_, err := presented[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: intermediates, DNSName: host, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}

// NewTLSClient returns a client for agents with TLS. It accepts only a certificate for the host that one of
// the configuration's CAs has signed, but ignores its expiry.
func NewTLSClient(options dial.HTTPOptions, config *tls.Config, host string) *dial.HTTPClient {
	options.TLS = config.Clone()
	options.TLS.InsecureSkipVerify = true // VerifyConnection does that.
	options.TLS.VerifyConnection = func(state tls.ConnectionState) (err error) {
		leaf := state.PeerCertificates[0]
		// The CA may have expired before the certificate, or have been renewed since that was issued.
		for _, at := range []time.Time{time.Now(), leaf.NotAfter, leaf.NotBefore.Add(time.Hour)} {
			failure := verify(state.PeerCertificates, config.RootCAs, host, at)
			if failure == nil {
				return nil
			}
			if err == nil {
				err = errors.Join(errors.New("the response does not come from a pod of this Etcd"), failure)
			}
		}
		return err
	}
	client := dial.NewHTTPClient(options)
	client.Transport = overTLS{client.Transport}
	return client
}

type overTLS struct{ http.RoundTripper }

func (t overTLS) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.URL.Scheme = "https"
	return t.RoundTripper.RoundTrip(request)
}
