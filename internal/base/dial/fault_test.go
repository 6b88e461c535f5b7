package dial

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// A status tells the kind of a failure. An open port, a closed one and what answers there
// read alike, and only the log tells them apart.
func TestFaultsAreCoarse(t *testing.T) {
	refused := fmt.Errorf("dial tcp 10.0.0.1:22: connect: %w", syscall.ECONNREFUSED)
	spoken := errors.New("malformed HTTP response \"SSH-2.0-OpenSSH_10.0\"")
	if got := Fault(refused); got.Error() != refused.Error() || Said("reason") != "reason" {
		t.Errorf("a person who asks gets %q", got)
	}
	var details []error
	Restrict(nil, func(err error) { details = append(details, err) })
	t.Cleanup(func() { fence.Store(nil) })
	one, other := Fault(refused), Fault(spoken)
	if one.Error() != other.Error() || strings.Contains(one.Error(), "10.0.0.1") || !errors.Is(one, syscall.ECONNREFUSED) || Said("reason") != "" {
		t.Errorf("got %q and %q", one, other)
	}
	if got := Detail(fmt.Errorf("list objects: %w", one)); got != refused.Error() {
		t.Errorf("the detail for the log is %q", got)
	}
	if again := Fault(fmt.Errorf("list the members: %w", one)); len(details) != 2 || again.Error() != "list the members: "+one.Error() {
		t.Errorf("got %q; the log has %v", again, details)
	}
	for err, want := range map[error]string{
		fmt.Errorf("connect: %w", ErrForbidden):                                                 ErrForbidden.Error(),
		&tls.CertificateVerificationError{Err: errors.New("it is for db.internal.example.com")}: "the server's certificate is not trusted",
	} {
		if got := Fault(err); got.Error() != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
