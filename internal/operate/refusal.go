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

// RefusedLimit is for an API server that answers and lets the caller read nothing: one that
// has just started knows no rules yet.
const RefusedLimit = 5 * time.Minute

// Refusal says what an API server means that lets the caller read nothing, with the way
// out; empty if that is not what it answers. The rewind takes tokens and roles with it that
// were made after the snapshot.
func Refusal(err error, operation string) string {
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
	return fmt.Errorf("%s has refused requests for %s: %s (%w)", url, RefusedLimit, Refusal(err, operation), err)
}

// Unanswered reports whether no API server has answered, or one without its etcd.
func Unanswered(err error) bool {
	request, ok := errors.AsType[*url.Error](err)
	return ok && (request.Timeout() || errors.As(err, new(*net.OpError)) || errors.Is(err, io.EOF)) ||
		apierrors.IsServiceUnavailable(err) || apierrors.IsTimeout(err) || apierrors.IsInternalError(err)
}

// WithoutAPI adds the way out to the error of an API server that does not answer.
func WithoutAPI(err error) error {
	if !Unanswered(err) {
		return err
	}
	return fmt.Errorf("%w. If a restore is in progress, follow it with quorate operation watch NAME. To restore a Talos cluster without the Kubernetes API, use quorate restore talos-offline", err)
}

// Innermost is an error without the request that met it.
func Innermost(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	return err
}
