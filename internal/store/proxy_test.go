package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func setProxyEnvironment(t *testing.T, proxy string) {
	for name, value := range map[string]string{"HTTP_PROXY": proxy, "http_proxy": "", "NO_PROXY": "", "no_proxy": ""} {
		t.Setenv(name, value)
	}
}

// The check of a link must pass exactly if a pod, which has only the link, can open it.
func TestLinksBehindAProxy(t *testing.T) {
	firewall := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer firewall.Close()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") == "" {
			w.WriteHeader(http.StatusProxyAuthRequired)
		}
	}))
	defer proxy.Close()
	account := func(user string) string { return "http://" + user + "@" + proxy.Listener.Addr().String() }
	// Go uses no proxy for a loopback address. This address leads to the same listener.
	endpoint := strings.Replace(firewall.URL, "127.0.0.1", "0.0.0.0", 1)
	defer linkRoute.Store(nil)

	for _, row := range []struct{ name, proxy, noProxy, cause string }{
		{"only the manager has a proxy", "", "*", "the manager uses a proxy and those pods have none"},
		{"the pods have an account", account("pods:public"), "", ""},
		{"the pods have no account", proxy.URL, "", "HTTP status 407; those pods use a proxy of their own"},
		{"the store is exempt", account("pods:public"), "0.0.0.0", causeConnection + "; the manager uses a proxy"},
	} {
		t.Run(row.name, func(t *testing.T) {
			setProxyEnvironment(t, account("manager:hunter2"))
			RouteLinks(row.proxy, "", row.noProxy)
			s, err := New(Options{Endpoint: endpoint, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key"})
			if err != nil {
				t.Fatal(err)
			}
			works := row.cause == ""
			checked := s.CheckLink(t.Context(), "a")
			if (checked == nil) != works || errors.Is(checked, ErrUnreachable) || !strings.Contains(Cause(checked), row.cause) {
				t.Errorf("the check returns %v with the cause %q, want %q", checked, Cause(checked), row.cause)
			}
			link, err := LinkTo(t.Context(), s, "a", time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			job, err := json.Marshal(link)
			if visible := fmt.Sprint(string(job), checked, Cause(checked)); err != nil || strings.Contains(visible, "hunter2") {
				t.Fatalf("a tenant sees %s, %v", visible, err)
			}

			setProxyEnvironment(t, "")
			body, err := link.Open(t.Context())
			if err == nil {
				defer body.Close()
			}
			if (err == nil) != works {
				t.Errorf("opening the link in a pod returns %v", err)
			}
		})
	}
}

func TestWorkingRouteIsNotRefused(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !r.URL.IsAbs(): // The request has bypassed the proxy.
			panic(http.ErrAbortHandler)
		case r.URL.Path == "/backups/absent":
			w.WriteHeader(http.StatusNotFound)
		case r.URL.Path == "/backups/busy":
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/backups/slow":
			<-r.Context().Done()
		}
	}))
	defer proxy.Close()
	defer linkRoute.Store(nil)
	setProxyEnvironment(t, proxy.URL)
	endpoint := strings.Replace(proxy.URL, "127.0.0.1", "0.0.0.0", 1)
	s, err := New(Options{Endpoint: endpoint, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key"})
	if err != nil {
		t.Fatal(err)
	}

	RouteLinks("", "", "")
	defer ConfirmLinkRoute(false)
	for isConfirmed, want := range map[bool]error{false: ErrRouteUnknown, true: nil} {
		ConfirmLinkRoute(isConfirmed)
		for _, name := range []string{"a", "absent"} {
			if err := s.CheckLink(t.Context(), name); !errors.Is(err, want) {
				t.Errorf("the link to %s through a platform's proxy, confirmed=%t: got %v, want %v", name, isConfirmed, err, want)
			}
		}
	}

	RouteLinks("http://pods:public@"+proxy.Listener.Addr().String(), "", "")
	for name, timeout := range map[string]time.Duration{"busy": time.Minute, "slow": 50 * time.Millisecond} {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		if err := s.CheckLink(ctx, name); !errors.Is(err, ErrUnreachable) || !strings.Contains(Cause(err), "restorePods") {
			t.Errorf("a %s store gives %v, with the cause %q", name, err, Cause(err))
		}
		cancel()
	}
}

func TestStoreThatBypassesTheProxyHasAKnownRoute(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	setProxyEnvironment(t, server.URL)
	// Go uses no proxy for a loopback address.
	s, err := New(Options{Endpoint: server.URL, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key"})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CheckLink(t.Context(), "a"); err != nil {
		t.Error(err)
	}
}

func TestFailingProxyIsNamed(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"refuses the password":  func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusProxyAuthRequired) },
		"closes the connection": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			proxy := httptest.NewServer(handler)
			defer proxy.Close()
			setProxyEnvironment(t, "")
			t.Setenv("HTTPS_PROXY", "http://manager:hunter2@"+proxy.Listener.Addr().String())
			endpoint := strings.Replace(proxy.URL, "http://127.0.0.1", "https://0.0.0.0", 1)
			s, err := New(Options{Endpoint: endpoint, Bucket: "backups", AccessKeyID: "id", SecretAccessKey: "key", Attempts: 1})
			if err != nil {
				t.Fatal(err)
			}
			for _, err := range []error{s.Delete(t.Context(), "a"), s.CheckLink(t.Context(), "a")} {
				if !errors.Is(err, ErrUnreachable) || Cause(err) != causeProxy || strings.Contains(err.Error(), "hunter2") {
					t.Errorf("got %v with the cause %q", err, Cause(err))
				}
			}
		})
	}
}

func TestCheckLinkProxy(t *testing.T) {
	setProxyEnvironment(t, "manager:hunter2@proxy.example.com:3128")
	for proxy, want := range map[string]string{
		"":                                     "<nil>",
		"proxy.example.com:3128":               "<nil>",
		"http://pods:public@proxy.example.com": "<nil>",
		"http://pods:hunter%32@other.example.com": "the URL has the password",
		"http://pods:hunter2@proxy.example.com:x": "expected a URL",
		"ftp://proxy.example.com":                 "expected a URL",
	} {
		if got := fmt.Sprint(CheckLinkProxy(proxy)); !strings.HasPrefix(got, want) || strings.Contains(got, "hunter") {
			t.Errorf("%s: got %s, want %s", proxy, got, want)
		}
	}
}
