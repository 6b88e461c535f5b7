package store

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/backup/setting"
	"github.com/quorate/quorate/internal/base/dial"
)

// Cause returns the likely cause of a failed request to a bucket, with the remedy if one is known.
// The text is meant for a status and contains no transport error. It is empty for other errors.
func Cause(err error) string {
	e, _ := errors.AsType[explained](err)
	return e.cause
}

// explained is an error with the text that Cause returns for it.
type explained struct {
	error
	cause string
}

// Unwrap returns the error without its cause.
func (e explained) Unwrap() error { return e.error }

// explain returns an error of the given kind whose message is also fit to be its cause.
func explain(kind error, format string, args ...any) error {
	detail := fmt.Errorf(format, args...)
	err := fmt.Errorf("%w: %w", kind, detail)
	if errors.Is(kind, ErrDenied) {
		return explained{err, err.Error()} // the store's error code alone does not say "denied"
	}
	return explained{err, detail.Error()}
}

// networkCause classifies a transport error. A closed port and a port that speaks another protocol
// share one cause on purpose: otherwise anyone who may create a backup could use its status to
// find out which ports are open to the manager. See dial.Fault.
func networkCause(err error, n *setting.Names) string {
	switch cause := dial.CauseOf(err); {
	case cause.IsTLS():
		return "the store's TLS certificate is not trusted; check that it is valid for this host, and " + n.AddCA
	case cause.IsLocal():
		return string(cause)
	case errors.Is(err, errProxied):
		return "the connection through the proxy failed; check the proxy's URL and password, and that the proxy allows and can reach " +
			n.Endpoint
	case cause == dial.FailedLookup:
		return "the host name cannot be resolved; check " + n.Endpoint + " and " + n.DNS
	case isTimeout(err):
		return "the request timed out; check that the store is running and that no " + n.Blocked
	}
	return "the connection was refused, or closed without a valid response; " +
		"check that the store is running and that " + n.Endpoint + " has the right scheme and port"
}

func isTimeout(err error) bool {
	return !errors.Is(err, errProxied) && (dial.CauseOf(err) == dial.Timeout || errors.Is(err, errSilent))
}

func (o Options) names() *setting.Names { return cmp.Or(o.Names, &setting.Spec) }
