package dial

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"
)

// Cause is why a connection or a call failed. Its text has no address and no time, and is empty if the cause is unknown.
type Cause string

// The causes that [CauseOf] and [CauseInText] return.
const (
	Forbidden          Cause = "the manager does not connect to user-supplied loopback, link-local or metadata addresses (list exceptions in its --allow-addresses flag)"
	TooLong            Cause = "the response is too large"
	SilentDNS          Cause = "DNS is not responding"
	FailedLookup       Cause = "the host name cannot be resolved"
	ExpiredCertificate Cause = "a TLS certificate has expired or is not valid yet"
	UntrustedCA        Cause = "a TLS certificate is signed by an untrusted CA"
	WrongName          Cause = "a TLS certificate lacks the member's DNS name"
	FailedHandshake    Cause = "the TLS handshake failed"
	Refused            Cause = "the connection was refused"
	ConnectTimeout     Cause = "the connection timed out"
	Closed             Cause = "the connection was closed"
	Timeout            Cause = "the request timed out"
)

// IsLocal reports whether this process gave up by one of its own limits, so that the cause reveals nothing about the server.
func (c Cause) IsLocal() bool { return c == Forbidden || c == TooLong || c == SilentDNS }

// IsTLS reports whether the TLS handshake failed, for any reason.
func (c Cause) IsTLS() bool {
	return c == ExpiredCertificate || c == UntrustedCA || c == WrongName || c == FailedHandshake
}

// CauseOf classifies an error by the types that it wraps, including those that [Fault] hides. It does not
// tell a closed port from an open one. Its TLS causes are all about the server's certificate.
func CauseOf(err error) Cause {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	network, isNetwork := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, ErrForbidden):
		return Forbidden
	case errors.Is(err, ErrTooLong):
		return TooLong
	case errors.Is(err, ErrNames):
		return SilentDNS
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return UntrustedCA
	case isInvalid && invalid.Reason == x509.Expired:
		return ExpiredCertificate
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return FailedHandshake
	case errors.As(err, new(*net.DNSError)):
		return FailedLookup
	case isNetwork && network.Timeout():
		return Timeout
	}
	return ""
}

// causeTexts maps parts of an error's text to its cause. The first match counts.
var causeTexts = []struct {
	cause Cause
	parts []string
}{
	{ExpiredCertificate, []string{"certificate has expired", "expired certificate"}},
	{UntrustedCA, []string{"unknown authority", "unknown certificate authority"}},
	{WrongName, []string{"certificate is valid for"}},
	{FailedHandshake, []string{"x509: ", "tls: "}},
	{SilentDNS, []string{ErrNames.Error()}},
	{Refused, []string{"connection refused"}},
	{ConnectTimeout, []string{ErrSilent.Error(), "i/o timeout"}},
	{Closed, []string{"connection reset", "broken pipe", "EOF"}},
	{Timeout, []string{"deadline exceeded", "DeadlineExceeded", "timed out"}},
}

// CauseInText classifies an error by its text. Use it where gRPC has flattened the error of a
// connection into text, or where the result must not reveal what [Fault] hides.
func CauseInText(text string) Cause {
	for _, known := range causeTexts {
		if slices.ContainsFunc(known.parts, func(part string) bool { return strings.Contains(text, part) }) {
			return known.cause
		}
	}
	return ""
}
