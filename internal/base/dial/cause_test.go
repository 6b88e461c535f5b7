package dial

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"syscall"
	"testing"
)

func TestCauseOf(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Cause
	}{
		{ErrForbidden, Forbidden},
		{ErrTooLong, TooLong},
		{ErrNames, SilentDNS},
		{&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}, UntrustedCA},
		{&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}, ExpiredCertificate},
		{&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.IncompatibleUsage}}, FailedHandshake},
		{&net.DNSError{IsTimeout: true}, FailedLookup},
		{context.DeadlineExceeded, Timeout},
		{syscall.ECONNREFUSED, ""},
	} {
		if got := CauseOf(fmt.Errorf("connect: %w", fault{c.err})); got != c.want {
			t.Errorf("the cause of %q is %q, want %q", c.err, got, c.want)
		}
	}
}
