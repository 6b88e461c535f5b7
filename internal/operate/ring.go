package operate

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/api/v1alpha1"
)

// ringTimeout bounds one question to one API server: nothing new is shown meanwhile.
const ringTimeout = 5 * time.Second

// defaultAPIPort is Kubernetes' own, on Talos too.
const defaultAPIPort = "6443"

// Server is one of the API servers that may answer.
type Server struct {
	URL string
	Get func(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error)
}

// Ring is the API servers that are asked for an operation, the kubeconfig's own first.
type Ring []Server

// betterAnswer is how long the others are waited for once a server has denied the operation. One
// that has just started knows neither kinds nor roles yet.
const betterAnswer = 500 * time.Millisecond

// Ask asks all servers at once, and returns the first operation with the index of who gave it.
// Failing that it returns a denial, and failing that a silence.
func (r Ring) Ask(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		at  int
		op  *v1alpha1.TalosOperation
		err error
	}
	answers := make(chan answer, len(r))
	for i, s := range r {
		go func() {
			op, err := s.Get(ctx, name)
			answers <- answer{i, op, err}
		}()
	}
	var (
		best   answer
		enough <-chan time.Time
	)
	for range r {
		select {
		case <-enough:
			return nil, best.at, best.err
		case a := <-answers:
			switch {
			case a.err == nil:
				return a.op, a.at, nil
			case apierrors.IsNotFound(a.err), enough == nil && Refusal(a.err, name.Name) != "":
				best, enough = a, time.After(betterAnswer)
			case enough == nil && a.at == 0:
				best = a
			}
		}
	}
	return nil, best.at, best.err
}

// NewRing returns the configuration's API server, then those of the other control planes.
// Why says why there are no others: whoever edits TalosMachines chooses those hosts, and each
// is sent the person's credentials once it has proved to be the API server.
func NewRing(config *rest.Config, hosts []string) (servers Ring, why string, err error) {
	original, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, "", fmt.Errorf("read the address of the API server: %w", err)
	}
	urls, why := ringURLs(original, hosts)
	if config.Insecure {
		urls, why = urls[:1], "insecure-skip-tls-verify is set, so an unverified host could capture your credentials"
	}
	for i, u := range urls {
		c := rest.CopyConfig(config)
		c.Timeout, c.QPS = ringTimeout, -1 // the follower paces itself
		if i > 0 {
			c.Host = u
			if c.ServerName == "" {
				c.ServerName = original.Hostname() // whoever answers must prove to be this one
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

// operationGetter asks an API server once: a client would try one that breaks
// connections off ten times before the next one has its turn.
func operationGetter(config *rest.Config) (func(context.Context, types.NamespacedName) (*v1alpha1.TalosOperation, error), error) {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("build the scheme: %w", err)
	}
	config.APIPath, config.GroupVersion = "/apis", &v1alpha1.GroupVersion
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	api, err := rest.RESTClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create the Kubernetes client: %w", err)
	}
	return func(ctx context.Context, name types.NamespacedName) (*v1alpha1.TalosOperation, error) {
		o := &v1alpha1.TalosOperation{}
		return o, api.Get().Namespace(name.Namespace).Resource("talosoperations").Name(name.Name).MaxRetries(0).Do(ctx).Into(o)
	}, nil
}

// ringURLs are the original's, then one for each other host at its port.
func ringURLs(original *url.URL, hosts []string) (urls []string, why string) {
	urls = []string{strings.TrimSuffix(original.String(), "/")}
	switch {
	case original.Scheme != "https":
		return urls, "the kubeconfig's server does not use TLS, so other API servers cannot be authenticated"
	case strings.Trim(original.Path, "/") != "":
		return urls, "the kubeconfig's server URL has the path " + original.Path + ", which the control plane nodes do not serve"
	}
	port := original.Port()
	if port == "" {
		port = defaultAPIPort
	}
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
