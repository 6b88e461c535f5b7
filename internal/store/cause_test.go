package store

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/dial"
)

const (
	causeDNS        = "the host name cannot be resolved; check spec.objectStore.endpoint and the cluster's DNS"
	causeTimeout    = "the request timed out; check that the store is running and that no firewall or NetworkPolicy blocks the manager"
	causeConnection = "the connection was refused, or closed without a valid response; " +
		"check that the store is running and that spec.objectStore.endpoint has the right scheme and port"
	causeCertificate = "the store's TLS certificate is not trusted; check that it is valid for this host, " +
		"and add its CA to the credentials Secret as ca.crt"
	causeProxy = "the connection through the proxy failed; check the proxy's URL and password, and that the proxy allows " +
		"and can reach spec.objectStore.endpoint"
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
		ofCommand := Cause((&bucket{options: Options{Names: &setting.Flags}}).classify(c.err))
		if ofCommand == "" || regexp.MustCompile(`spec\.|Secret|NetworkPolicy`).MatchString(ofCommand) {
			t.Errorf("for a command, the cause of %q is %q", err, ofCommand)
		}
	}
	if got := Cause(ErrSettings); got != "" {
		t.Errorf("an error that is not from a request has the cause %q", got)
	}
}
