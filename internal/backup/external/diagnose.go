package external

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/etcd"
)

// alertTimeout is how long a server may take to reject a client certificate. TLS 1.3 does not confirm an accepted one.
const alertTimeout = time.Second

// These causes appear in a status, which a tenant reads. The first two reveal that a port speaks TLS. The next two reveal
// how a server treats client certificates, if the tenant has the certificate of that server's CA. The last two
// follow from the URL. A closed port, a silent one and one with another protocol all look the same.
var (
	errExpectsTLS          = errors.New("the server expects TLS")
	errUntrustedServer     = errors.New("the server's certificate is not trusted")
	errMissingCertificate  = errors.New("the server requires a client certificate")
	errRejectedCertificate = errors.New("the server rejects the client certificate")
	errPeerPort            = errors.New("2380 is usually etcd's port for peers")
	errMetricsPort         = errors.New("2381 is usually etcd's port for metrics")
)

var otherPorts = map[string]error{"2380": errPeerPort, "2381": errMetricsPort}

// ReadProgress is etcd.ReadProgress, and also finds out why a connection has failed.
func ReadProgress(ctx context.Context, o etcd.Options) (etcd.Progress, error) {
	endpoint, err := url.Parse(o.Endpoints[0])
	if err != nil {
		return etcd.Progress{}, err
	}
	// Both connections share one time limit, so that a frozen member delays a survey only once.
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.CallTimeout, etcd.DefaultCallTimeout))
	defer cancel()
	progress, err := etcd.ReadProgress(ctx, o)
	if !errors.Is(err, etcd.ErrUnreached) {
		return progress, err
	}
	if !errors.Is(err, dial.ErrSilent) && !dial.CauseOf(err).IsLocal() {
		if cause := tryHandshake(ctx, endpoint, o.TLS).cause(o.TLS); cause != nil {
			err = fmt.Errorf("%w: %w", etcd.ErrUnreached, cause)
		}
	}
	if hint := otherPorts[endpoint.Port()]; hint != nil {
		err = fmt.Errorf("%w: %w", hint, err)
	}
	return progress, err
}

// handshake is the outcome of a TLS handshake.
type handshake struct {
	isComplete bool
	// wantsCertificate is set if a trusted server has asked for a client certificate.
	wantsCertificate bool
	err              error
}

// tryHandshake opens a connection of its own, because gRPC flattens errors into text, and often reports a broken
// pipe instead of the server's alert. It sends no request. config may be nil.
func tryHandshake(ctx context.Context, endpoint *url.URL, config *tls.Config) (h handshake) {
	plain, err := new(dial.Dialer).Dial(ctx, endpoint.Host)
	if err != nil {
		return handshake{err: err}
	}
	defer func() { _ = plain.Close() }() // No data is written.
	config = cmp.Or(config.Clone(), &tls.Config{MinVersion: tls.VersionTLS12})
	config.ServerName = endpoint.Hostname()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		h.wantsCertificate = true
		if len(config.Certificates) == 0 {
			return &tls.Certificate{}, nil
		}
		return &config.Certificates[0], nil
	}
	connection := tls.Client(plain, config)
	h.err = connection.HandshakeContext(ctx)
	h.isComplete = h.err == nil
	if h.isComplete && h.wantsCertificate && connection.SetDeadline(time.Now().Add(alertTimeout)) == nil {
		_, h.err = connection.Read(make([]byte, 1))
	}
	return h
}

// cause returns nil if the handshake shows no mistake. config is nil for an endpoint with http.
func (h handshake) cause(config *tls.Config) error {
	untrusted, isUntrusted := errors.AsType[*tls.CertificateVerificationError](h.err)
	// crypto/tls has no exported type for an alert that it has received.
	failed, isNetwork := errors.AsType[*net.OpError](h.err)
	isRejected := h.wantsCertificate && isNetwork && failed.Op == "remote error"
	switch {
	case config == nil && (h.isComplete || isUntrusted || isRejected):
		return errExpectsTLS
	case isUntrusted:
		// The detail can list the names in a stranger's certificate.
		if detail := dial.Said(untrusted.Err.Error()); detail != "" {
			return fmt.Errorf("%w (%s)", errUntrustedServer, detail)
		}
		return errUntrustedServer
	case isRejected && len(config.Certificates) == 0:
		return errMissingCertificate
	case isRejected:
		own := config.Certificates[0].Leaf
		return fmt.Errorf("%w (issued by %.64q, valid until %s)", errRejectedCertificate, own.Issuer.CommonName, conditions.Time(own.NotAfter))
	}
	return nil
}

// remedyFor says what to do about the joined failures of all members.
func remedyFor(failure error, names settingNames) string {
	switch {
	case errors.Is(failure, errReplaced), errors.Is(failure, errTwoClusters):
		return "Set " + names.endpoints + " to the members of the cluster to back up."
	case errors.Is(failure, errPeerPort), errors.Is(failure, errMetricsPort):
		return "Check that " + names.endpoints + " has the port for clients, which is usually 2379."
	case errors.Is(failure, errExpectsTLS):
		return "Use https:// in " + names.endpoints + "."
	case errors.Is(failure, errUntrustedServer):
		return "Set " + names.ca + names.caPlace + " to etcd's CA, and check that the server's certificate names this host and has not expired."
	case errors.Is(failure, errMissingCertificate), errors.Is(failure, errRejectedCertificate):
		return "Set " + names.pair + names.pairPlace +
			" to a valid client certificate from etcd's CA, which is usually not the CA of Kubernetes."
	}
	return "Check that etcd has a quorum, that " + names.client + " can reach " + names.endpoints +
		", and that the scheme and the port are right." + names.retrying
}

func isAboutCertificates(failure error) bool {
	return errors.Is(failure, errUntrustedServer) || errors.Is(failure, errMissingCertificate) || errors.Is(failure, errRejectedCertificate)
}
