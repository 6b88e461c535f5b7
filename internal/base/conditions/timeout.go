package conditions

import (
	"errors"
	"net/url"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

const (
	readTimedOut  = "the Kubernetes API server did not respond in time"
	writeTimedOut = "the Kubernetes API server did not complete the request in time. Check for a slow or unreachable admission webhook " +
		"with kubectl get mutatingwebhookconfigurations,validatingwebhookconfigurations"
)

// explainTimeout returns an error's text, with a timeout of the Kubernetes API replaced by its likely cause.
func explainTimeout(err error) string {
	text := err.Error()
	if status, ok := errors.AsType[*apierrors.StatusError](err); ok && apierrors.IsTimeout(status) {
		return strings.Replace(text, status.Error(), writeTimedOut, 1)
	}
	request, ok := errors.AsType[*url.Error](err)
	switch {
	case !ok, !request.Timeout(), !strings.Contains(request.URL, "/api/v1/") && !strings.Contains(request.URL, "/apis/"):
		return text
	case request.Op == "Get":
		return strings.Replace(text, request.Error(), readTimedOut, 1)
	}
	return strings.Replace(text, request.Error(), writeTimedOut, 1)
}
