package operate

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/guard/shell"
)

// RefusedLimit is how long an API server may deny the user's requests. A server that has just started has not
// loaded its RBAC rules yet.
const RefusedLimit = 5 * time.Minute

// DenialMessage explains an Unauthorized or Forbidden error and its remedy, and is empty for other errors. A
// restore removes the tokens and roles that were created after the snapshot.
func DenialMessage(err error, operation string) string {
	again := "then run: " + shell.Command("quorate", "operation", "watch", operation)
	switch {
	case apierrors.IsUnauthorized(err):
		return "it rejects your credentials (401). Tokens created after the snapshot are no longer valid. Log in again or use a client certificate, " + again
	case apierrors.IsForbidden(err):
		return "it does not allow you to read the operation (403). Roles granted after the snapshot no longer exist. Ask an administrator to grant yours again, " + again
	}
	return ""
}

func refusedError(url, operation string, err error) error {
	return fmt.Errorf("%s has refused requests for %s: %s (%w)", url, RefusedLimit, DenialMessage(err, operation), err)
}

// IsUnavailable reports whether an error means that the API server did not respond, or cannot reach its etcd.
func IsUnavailable(err error) bool {
	request, ok := errors.AsType[*url.Error](err)
	return ok && (request.Timeout() || errors.As(err, new(*net.OpError)) || errors.Is(err, io.EOF)) ||
		apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) || apierrors.IsInternalError(err)
}

// WithOutageAdvice adds the commands that work during an outage to the error of an unavailable API server.
func WithOutageAdvice(err error) error {
	if !IsUnavailable(err) {
		return err
	}
	return fmt.Errorf("%w. If a restore is in progress, follow it with quorate operation watch NAME. To restore a Talos cluster without the Kubernetes API, use quorate restore talos-offline", err)
}

// UnwrapURLError removes the request's method and URL from an error.
func UnwrapURLError(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	return err
}
