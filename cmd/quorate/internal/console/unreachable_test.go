package console

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/internal/testing/closedport"
)

// startConsole serves a console for an API server, and returns a client for its first page.
func startConsole(t *testing.T, apiServer string) consoleClient {
	links, ended := make(chan string, 2), make(chan error, 1)
	go func() {
		ended <- Serve(t.Context(), 0, Options{Config: &rest.Config{Host: apiServer}, ShowLink: func(link string) { links <- link }})
	}()
	var link string
	select {
	case link = <-links:
		t.Cleanup(func() { must(t, <-ended) })
	case err := <-ended:
		t.Fatalf("the console does not start: %v", err)
	}
	jar, err := cookiejar.New(nil)
	must(t, err)
	return consoleClient{&http.Client{Jar: jar, Timeout: time.Minute}, link}
}

type consoleClient struct {
	browser *http.Client
	link    string
}

func (c consoleClient) get(t *testing.T, accept string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.link, nil)
	must(t, err)
	r.Header.Set("Accept", accept)
	response, err := c.browser.Do(r)
	must(t, err)
	return response
}

func wantOutagePage(t *testing.T, c consoleClient, cause string) {
	t.Helper()
	began, response := time.Now(), c.get(t, "text/html")
	defer response.Body.Close()
	html, err := io.ReadAll(response.Body)
	must(t, err)
	if took := time.Since(began); response.StatusCode != http.StatusServiceUnavailable || took >= readTimeout {
		t.Errorf("got %s after %s", response.Status, took)
	}
	for _, want := range []string{
		"<h1>The Kubernetes API server is unreachable</h1>", cause, "quorate operation watch", "--server", "quorate restore talos-offline",
		"data-live", `http-equiv="refresh"`,
	} {
		if !strings.Contains(string(html), want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
}

func TestStartsWhileTheAPIServerRefusesConnections(t *testing.T) {
	c := startConsole(t, "http://"+closedport.Address(t))
	wantOutagePage(t, c, "refused")
}

func TestStartsWhileTheAPIServerIsDownAndRecovers(t *testing.T) {
	for cause, fail := range map[string]func(up context.Context, r *http.Request){
		"the request timed out": func(up context.Context, r *http.Request) {
			select {
			case <-up.Done():
			case <-r.Context().Done():
			}
		},
		"the connection was closed without a response": func(context.Context, *http.Request) {},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			up, comeBack := context.WithCancel(t.Context())
			defer comeBack()
			api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if up.Err() == nil {
					fail(up, r)
					panic(http.ErrAbortHandler)
				}
				w.Header().Set("Content-Type", "application/json")
				_, _ = io.WriteString(w, "{}")
			}))
			t.Cleanup(api.Close)
			c := startConsole(t, api.URL)
			wantOutagePage(t, c, cause)

			stream := c.get(t, "text/event-stream")
			defer stream.Body.Close()
			for updates := bufio.NewScanner(stream.Body); updates.Scan(); {
				if strings.Contains(updates.Text(), "The Kubernetes API server is unreachable") {
					comeBack()
				}
				if strings.Contains(updates.Text(), "No clusters yet") {
					return
				}
			}
			t.Error("the page did not recover")
		})
	}
}
