package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
)

// newPing returns a function that sends one request to the API server. Any response is a success.
func newPing(config *rest.Config) (func(context.Context) error, error) {
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, fmt.Errorf("read the address of the API server: %w", err)
	}
	api, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, slowAfter)
		defer cancel()
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, base.JoinPath("version").String(), nil)
		if err != nil {
			return err
		}
		response, err := api.Do(request)
		if err != nil {
			return err
		}
		return response.Body.Close()
	}, nil
}

// load runs a view, and gives up early if the API server is unreachable. Without this the browser
// would stay blank while requests hang or the client retries them. A page that is slow because it
// lists many objects is waited for, since the API server still responds to the ping.
func (s *server) load(r *http.Request, v view) (*page, error) {
	if s.ping == nil || r.Method != http.MethodGet {
		return v(r)
	}
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	check := time.AfterFunc(heartbeat, func() {
		if err := s.ping(ctx); operate.IsUnavailable(err) {
			cancel(err)
		}
	})
	defer check.Stop()
	p, err := v(r.WithContext(ctx))
	if cause := context.Cause(ctx); cause != nil {
		return nil, cause
	}
	return p, err
}

// workaround is a command that works without the kubeconfig's API server, and when to use it.
type workaround struct{ When, Text, Command string }

// workarounds are commands rather than pages: the console learns the nodes' addresses and the object
// store's credentials from the API server, so it cannot use them if it starts during an outage.
var workarounds = []workaround{
	{
		"If a Talos restore is in progress",
		"this outage is expected and usually lasts several minutes. Wait here, or follow the restore in a terminal.",
		"quorate operation watch talosoperation/NAME --namespace NAMESPACE",
	},
	{
		"If only one control plane node or the load balancer is down",
		"start the console against another control plane node.",
		"quorate console --server https://NODE:6443",
	},
	{
		"If the etcd of a Talos control plane is lost, or a restore has stopped",
		"restore it without the API server. This command needs only the secrets bundle, the object store and the Talos API of the nodes. It resumes an interrupted restore, and shows its plan before it changes anything.",
		"quorate restore talos-offline --bundle BUNDLE.yaml --store s3://BUCKET/PREFIX --latest --node-endpoint ADDRESS",
	},
}

// unreachable describes an outage of the API server that no known restore explains.
func (s *server) unreachable(err error) trouble {
	cause := operate.UnwrapURLError(err).Error()
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		cause = errSlow.Error()
	case errors.Is(err, io.EOF):
		cause = "the connection was closed without a response"
	}
	return trouble{
		State:       report.Warn.State("The Kubernetes API server is unreachable"),
		Texts:       []string{"Cannot reach " + s.Config.Host + ": " + cause + "."},
		Workarounds: workarounds, status: http.StatusServiceUnavailable,
	}
}
