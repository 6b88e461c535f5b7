package operate

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/pause"
)

func TestServerURLs(t *testing.T) {
	for _, tt := range []struct {
		original string
		hosts    []string
		want     []string
		why      string
	}{
		{"https://k8s.example.com:443", []string{"192.0.2.11", "192.0.2.12"}, []string{"https://k8s.example.com:443", "https://192.0.2.11:443", "https://192.0.2.12:443"}, ""},
		{"https://k8s.example.com", []string{"192.0.2.11"}, []string{"https://k8s.example.com", "https://192.0.2.11:6443"}, ""},
		{"https://192.0.2.11:6443/", []string{"192.0.2.11", "192.0.2.12", "192.0.2.12", ""}, []string{"https://192.0.2.11:6443", "https://192.0.2.12:6443"}, ""},
		{"https://k8s.example.com:6443", []string{"2001:db8::11"}, []string{"https://k8s.example.com:6443", "https://[2001:db8::11]:6443"}, ""},
		{"https://192.0.2.11:6443", []string{"192.0.2.11"}, []string{"https://192.0.2.11:6443"}, "no other control plane node has a known address"},
		{"http://127.0.0.1:8080", []string{"192.0.2.11"}, []string{"http://127.0.0.1:8080"}, "the kubeconfig's server does not use TLS, so other API servers cannot be authenticated"},
		{"https://proxy.example.com/k8s/prod", []string{"192.0.2.11"}, []string{"https://proxy.example.com/k8s/prod"}, "the kubeconfig's server URL has the path /k8s/prod, which the control plane nodes do not serve"},
	} {
		original, err := url.Parse(tt.original)
		if err != nil {
			t.Fatal(err)
		}
		if got, why := serverURLs(original, tt.hosts); !slices.Equal(got, tt.want) || why != tt.why {
			t.Errorf("%s: got %v, %q", tt.original, got, why)
		}
	}
}

// If certificates are not verified, no request goes to the hosts that TalosMachines name.
func TestFollowInsecurely(t *testing.T) {
	config := &rest.Config{Host: "https://api.example.com:6443", TLSClientConfig: rest.TLSClientConfig{Insecure: true}}
	servers, why, err := NewServers(config, []string{"192.0.2.1", "192.0.2.2"})
	if err != nil || len(servers) != 1 || servers[0].URL != config.Host || !strings.Contains(why, "insecure-skip-tls-verify") {
		t.Errorf("%d servers are asked, and the reason is %q: %v", len(servers), why, err)
	}
}

// A server that has just started denies everything at once, and one without its etcd hangs.
func TestServersReturnTheBestResponse(t *testing.T) {
	after := func(d time.Duration, err error) Server {
		return Server{Get: func(ctx context.Context, _ types.NamespacedName) (*v1alpha1.TalosOperation, error) {
			return &v1alpha1.TalosOperation{}, cmp.Or(pause.For(ctx, d), err)
		}}
	}
	handleMissing, unknown := apierrors.NewNotFound(schema.GroupResource{}, "rewind"), apierrors.NewUnauthorized("")
	for name, c := range map[string]struct {
		servers Servers
		want    error
	}{
		"an operation":                           {Servers{after(0, handleMissing), after(time.Hour, io.EOF), after(time.Millisecond, nil)}, nil},
		"its absence":                            {Servers{after(0, unknown), after(time.Hour, io.EOF), after(time.Millisecond, handleMissing)}, handleMissing},
		"the silence of the kubeconfig's server": {Servers{after(0, io.EOF), after(time.Millisecond, io.ErrClosedPipe)}, io.EOF},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if _, _, err := c.servers.GetOperation(t.Context(), types.NamespacedName{}); !errors.Is(err, c.want) || time.Since(began) > time.Second {
				t.Errorf("%s: got %v after %s", name, err, time.Since(began))
			}
		})
	}
}
