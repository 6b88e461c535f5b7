package controlplane

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	netdial "github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
	"github.com/quorate/quorate/internal/talos"
)

// ErrNotTLS: spec.endpoint of a TalosCluster is to be reached without TLS.
var ErrNotTLS = errors.New("the endpoint must begin with https://")

// Kubernetes is the Kubernetes API of a TalosCluster.
type Kubernetes struct {
	// Reader reads from the API server itself.
	Reader client.Reader
	Client kubernetes.Interface
}

// Elsewhere reaches the Kubernetes APIs of TalosClusters other than the one that this
// process runs in. It is safe for use by many at once.
type Elsewhere struct {
	here   []byte // the authorities that the own API is known by, in PEM
	scheme *runtime.Scheme

	mu   sync.Mutex
	made map[string]reached // by endpoint
}

// reached is the API at an endpoint, by the bundle that its client was made from.
type reached struct {
	bundle *talos.Bundle
	api    *Kubernetes
}

// NewElsewhere is told by a client configuration which API is the own one.
func NewElsewhere(own *rest.Config, scheme *runtime.Scheme) (*Elsewhere, error) {
	here := own.CAData
	if len(here) == 0 && own.CAFile != "" {
		var err error
		if here, err = os.ReadFile(own.CAFile); err != nil {
			return nil, fmt.Errorf("read the CA of the Kubernetes API: %w", err)
		}
	}
	return &Elsewhere{here: here, scheme: scheme, made: map[string]reached{}}, nil
}

// IsHere tells whether the bundle is of the cluster that has the own API server; known is
// false where that one is reached without an authority of its own, so that nothing tells.
func (e *Elsewhere) IsHere(b *talos.Bundle) (here, known bool, err error) {
	here, err = b.Serves(e.here)
	return here, here || x509.NewCertPool().AppendCertsFromPEM(e.here), err
}

// connectTimeout bounds connecting to another cluster's API server.
const connectTimeout = 15 * time.Second

// maxKubernetes bounds an answer of another cluster's API, in bytes: the pods of a full Node
// have less.
const maxKubernetes = 4 << 20

// bounded lets no answer through that is too long, or would be too large once it is decoded.
type bounded struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := b.RoundTripper.RoundTrip(r)
	if err != nil {
		return nil, netdial.Fault(err)
	}
	text, err := io.ReadAll(netdial.Bounded(answer.Body, maxKubernetes))
	_ = answer.Body.Close() // nothing was written to it
	if err == nil {
		err = netdial.CheckWeight(r.Context(), text)
	}
	if err != nil {
		return nil, netdial.Fault(err)
	}
	// The client decodes by this header, and only JSON was weighed.
	answer.Header.Set("Content-Type", runtime.ContentTypeJSON)
	answer.Body = io.NopCloser(bytes.NewReader(text))
	return answer, nil
}

// Kubernetes is the API of the cluster, and nil if that is the own one: whoever has the
// key of the authority that the own API server is known by is its administrator.
func (e *Elsewhere) Kubernetes(b *talos.Bundle, cluster *v1alpha1.TalosCluster) (*Kubernetes, error) {
	own, err := b.Serves(e.here)
	if own || err != nil {
		return nil, err
	}
	endpoint := string(cluster.Spec.Endpoint)
	e.mu.Lock()
	defer e.mu.Unlock()
	if r, ok := e.made[endpoint]; ok && r.bundle == b {
		return r.api, nil
	}
	api, err := e.reach(b, endpoint)
	if err != nil {
		return nil, fmt.Errorf("connect to the Kubernetes API of TalosCluster %s at %s: %w", cluster.Name, endpoint, err)
	}
	e.made[endpoint] = reached{b, api}
	return api, nil
}

func (e *Elsewhere) reach(b *talos.Bundle, endpoint string) (*Kubernetes, error) {
	if !strings.HasPrefix(endpoint, "https://") {
		return nil, ErrNotTLS
	}
	config, err := b.KubernetesTLS()
	if err != nil {
		return nil, err
	}
	// Not by the fields of rest.Config: client-go keeps a connection for each certificate
	// for ever, and these last for an hour.
	web := netdial.NewHTTPClient(netdial.HTTPOptions{TLS: config, ConnectTimeout: connectTimeout, IdleTimeout: time.Minute})
	web.Timeout, web.Transport = kube.WriteTimeout, bounded{web.Transport}
	to := &rest.Config{Host: endpoint, UserAgent: "quorate", ContentConfig: rest.ContentConfig{ContentType: runtime.ContentTypeJSON, AcceptContentTypes: runtime.ContentTypeJSON}}
	reader, err := client.New(to, client.Options{HTTPClient: web, Scheme: e.scheme, Mapper: nodesAlone()})
	if err != nil {
		return nil, err
	}
	set, err := kubernetes.NewForConfigAndClient(to, web)
	if err != nil {
		return nil, err
	}
	return &Kubernetes{Reader: reader, Client: set}, nil
}

// nodesAlone knows what is asked of another cluster, so that nobody has to discover it.
func nodesAlone() meta.RESTMapper {
	m := meta.NewDefaultRESTMapper(nil)
	m.Add(corev1.SchemeGroupVersion.WithKind("Node"), meta.RESTScopeRoot)
	m.Add(storagev1.SchemeGroupVersion.WithKind("VolumeAttachment"), meta.RESTScopeRoot)
	return m
}
