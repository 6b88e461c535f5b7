package operate

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/api/v1alpha1"
)

// serverTimeout limits one request to one API server. It is short, because the display is not updated meanwhile.
const serverTimeout = 5 * time.Second

// defaultAPIPort is the default of Kubernetes and of Talos.
const defaultAPIPort = "6443"

// Server is one API server from which an operation can be read.
type Server struct {
	URL string
	Get func(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error)
}

// Servers are all API servers of a cluster, beginning with the one in the kubeconfig.
type Servers []Server

// denialGrace is how long to wait for the other servers after one has responded without the operation. A server
// that has just started has not loaded CRDs and roles yet.
const denialGrace = 500 * time.Millisecond

// GetOperation queries all servers at once, and returns the first operation with the index of its server. If no
// server returns the operation, it prefers NotFound or a denial to the error of an unreachable server.
func (r Servers) GetOperation(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type response struct {
		server int
		op     *v1alpha1.TalosOperation
		err    error
	}
	responses := make(chan response, len(r))
	for i, s := range r {
		go func() {
			op, err := s.Get(ctx, name)
			responses <- response{i, op, err}
		}()
	}
	var (
		best  response
		grace <-chan time.Time
	)
	for range r {
		select {
		case <-grace:
			return nil, best.server, best.err
		case a := <-responses:
			switch {
			case a.err == nil:
				return a.op, a.server, nil
			case apierrors.IsNotFound(a.err), grace == nil && DenialMessage(a.err, name.Name) != "":
				best, grace = a, time.After(denialGrace)
			case grace == nil && a.server == 0:
				best = a
			}
		}
	}
	return nil, best.server, best.err
}

// NewServers returns the configuration's API server, followed by those on the given control plane hosts. If it
// uses none of the hosts, why has the reason. Anyone who can edit a TalosMachine can choose a host, so a host
// gets the user's credentials only after its certificate shows that it is the API server.
func NewServers(config *rest.Config, hosts []string) (servers Servers, why string, err error) {
	original, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, "", fmt.Errorf("read the address of the API server: %w", err)
	}
	urls, why := serverURLs(original, hosts)
	if config.Insecure {
		urls, why = urls[:1], "insecure-skip-tls-verify is set, so an unverified host could capture your credentials"
	}
	for i, u := range urls {
		c := rest.CopyConfig(config)
		c.Timeout, c.QPS = serverTimeout, -1 // The callers limit their own request rate.
		if i > 0 {
			c.Host = u
			if c.ServerName == "" {
				c.ServerName = original.Hostname() // The host must have a certificate for the original server's name.
			}
		}
		get, err := operationGetter(c)
		if err != nil {
			return nil, "", err
		}
		servers = append(servers, Server{u, get})
	}
	return servers, why, nil
}

// operationGetter returns a function that sends one request without retries. By default, a client retries a
// reset connection ten times, which would delay the next server.
func operationGetter(config *rest.Config) (func(context.Context, types.NamespacedName) (*v1alpha1.TalosOperation, error), error) {
	config.APIPath, config.GroupVersion = "/apis", &v1alpha1.GroupVersion
	config.NegotiatedSerializer = serializer.NewCodecFactory(Scheme()).WithoutConversion()
	api, err := rest.RESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create the Kubernetes client: %w", err)
	}
	return func(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error) {
		o := &v1alpha1.TalosOperation{}
		return o, api.Get().Namespace(name.Namespace).Resource("talosoperations").Name(name.Name).MaxRetries(0).Do(ctx).Into(o)
	}, nil
}

// serverURLs returns the original URL, followed by one with the same port for each other host.
func serverURLs(original *url.URL, hosts []string) (urls []string, why string) {
	urls = []string{strings.TrimSuffix(original.String(), "/")}
	switch {
	case original.Scheme != "https":
		return urls, "the kubeconfig's server does not use TLS, so other API servers cannot be authenticated"
	case strings.Trim(original.Path, "/") != "":
		return urls, "the kubeconfig's server URL has the path " + original.Path + ", which the control plane nodes do not serve"
	}
	port := cmp.Or(original.Port(), defaultAPIPort)
	for _, h := range hosts {
		u := "https://" + net.JoinHostPort(h, port)
		if h != "" && h != original.Hostname() && !slices.Contains(urls, u) {
			urls = append(urls, u)
		}
	}
	if len(urls) == 1 {
		why = "no other control plane node has a known address"
	}
	return urls, why
}
