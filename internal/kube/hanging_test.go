package kube

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// apiServer is one with HTTP/2, as all have it.
func apiServer(t *testing.T, answer http.HandlerFunc) net.Addr {
	t.Helper()
	s := httptest.NewUnstartedServer(answer)
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return s.Listener.Addr()
}

// service is one address that leads the first connection to the first server, and all others
// to the second.
func service(t *testing.T, first, second net.Addr) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var relayed sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); relayed.Wait() })
	relayed.Go(func() {
		for to := first; ; to = second {
			from, err := l.Accept()
			if err != nil {
				return
			}
			// The client keeps a connection that is busy when the test ends open for 90 seconds.
			context.AfterFunc(t.Context(), func() { _ = from.Close() })
			relayed.Go(func() { relay(from, to) })
		}
	})
	return "https://" + l.Addr().String()
}

func relay(from net.Conn, to net.Addr) {
	onward, err := net.Dial("tcp", to.String())
	if err != nil {
		_ = from.Close()
		return
	}
	var both sync.WaitGroup
	for _, way := range [][2]net.Conn{{from, onward}, {onward, from}} {
		both.Go(func() {
			_, _ = io.Copy(way[0], way[1]) // it ends with either side
			_, _ = way[0].Close(), way[1].Close()
		})
	}
	both.Wait()
}

func clientOf(t *testing.T, host string) kubernetes.Interface {
	t.Helper()
	config := &rest.Config{Host: host, TLSClientConfig: rest.TLSClientConfig{Insecure: true}, Timeout: time.Minute}
	LeaveHanging(config)
	config.Wrap(func(rt http.RoundTripper) http.RoundTripper {
		rt.(*overseer).patience = 20 * time.Millisecond // what it waits for takes no time here
		return rt
	})
	c, err := kubernetes.NewForConfig(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { utilnet.CloseIdleConnectionsFor(c.CoreV1().RESTClient().(*rest.RESTClient).Client.Transport) })
	return c
}

func serves(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"default"}}`)
}

func get(ctx context.Context, c kubernetes.Interface) (*corev1.Namespace, error) {
	return c.CoreV1().Namespaces().Get(ctx, "default", metav1.GetOptions{})
}

// A client leaves an API server that accepts and hangs, and finds the one beside it, whether
// the server hangs as a whole or only where it needs its etcd.
func TestServerThatHangs(t *testing.T) {
	for _, c := range []struct {
		name  string
		ready func(http.ResponseWriter, *http.Request)
	}{
		{"as a whole", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }},
		{"without its etcd", func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "[-]etcd failed", http.StatusInternalServerError)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var hung atomic.Int32
			hangs := apiServer(t, func(w http.ResponseWriter, r *http.Request) {
				if strings.HasSuffix(r.URL.Path, "/readyz") {
					c.ready(w, r)
					return
				}
				hung.Add(1)
				<-r.Context().Done()
			})
			client := clientOf(t, service(t, hangs, apiServer(t, serves)))
			if _, err := get(t.Context(), client); err != nil && hung.Load() == 0 {
				t.Fatalf("the server that hangs was not asked: %v", err)
			}
			if found, err := get(t.Context(), client); err != nil || found.Name != "default" || hung.Load() != 1 {
				t.Errorf("got %v, and the server that hangs was asked %d times; want the answer of the other one", err, hung.Load())
			}
		})
	}
}

// A server that takes long for one request, and is ready, keeps its connection.
func TestServerThatIsSlow(t *testing.T) {
	asked := make(chan struct{})
	var once sync.Once
	slow := apiServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			once.Do(func() { close(asked) })
			return
		}
		select {
		case <-asked:
			serves(w, r)
		case <-r.Context().Done():
		}
	})
	hangs := apiServer(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	if found, err := get(t.Context(), clientOf(t, service(t, slow, hangs))); err != nil || found.Name != "default" {
		t.Errorf("got %v", err)
	}
}

// slowConnector is a transport that takes longer than the overseer's patience to connect, to a
// server that is not ready and never answers other requests.
type slowConnector struct{ conn net.Conn }

func (s slowConnector) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/readyz" {
		<-time.After(2 * patience)
	}
	httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{Conn: s.conn})
	if r.URL.Path == "/readyz" {
		return &http.Response{StatusCode: http.StatusInternalServerError, Body: http.NoBody}, nil
	}
	_, err := s.conn.Read(make([]byte, 1))
	return nil, err
}

func TestServerThatHangsAfterASlowConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, _ := net.Pipe()
		began := time.Now()
		if err := conn.SetReadDeadline(began.Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		o := &overseer{next: slowConnector{conn}, patience: patience, timeout: readyTimeout}
		response, err := o.RoundTrip(httptest.NewRequest(http.MethodGet, "https://cluster.example.com/api/v1/pods", nil))
		if err == nil {
			_ = response.Body.Close()
		}
		if took := time.Since(began); err == nil || took != 3*patience {
			t.Errorf("the request ended after %s with %v, want its connection closed after %s", took, err, 3*patience)
		}
	})
}
