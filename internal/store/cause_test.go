package store

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/base/dial"
)

func TestCauseOfTransportErrors(t *testing.T) {
	for _, c := range []struct {
		err  error
		want string
	}{
		{&net.OpError{Op: "dial", Err: &net.DNSError{IsNotFound: true}}, causeDNS},
		{&net.OpError{Op: "dial", Err: &net.DNSError{IsTimeout: true}}, causeDNS},
		{&net.OpError{Op: "dial", Err: context.DeadlineExceeded}, causeTimeout},
		{errSilent, causeTimeout},
		{x509.UnknownAuthorityError{}, causeCertificate},
		{&net.OpError{Op: "dial", Err: dial.ErrForbidden}, dial.ErrForbidden.Error()},
		// A closed port must read like an open port that speaks another protocol.
		{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, causeConnection},
		{errors.New(`malformed HTTP response "SSH-2.0"`), causeConnection},
	} {
		err := fmt.Errorf("list objects: %w", new(bucket).classify(&url.Error{Op: "Get", URL: "https://s3.example.com", Err: c.err}))
		if got := Cause(err); got != c.want || !errors.Is(err, ErrUnreachable) {
			t.Errorf("the cause of %q is %q, want %q", err, got, c.want)
		}
	}
	if got := Cause(ErrSettings); got != "" {
		t.Errorf("an error that is not from a request has the cause %q", got)
	}
}
