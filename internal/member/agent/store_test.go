package agent

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
)

func TestAgentOpensTheLinkInItsFile(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/snapshot", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "age-encryption.org/v1\n") })
	mux.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>This site is blocked.</html>") })
	mux.HandleFunc("/closed", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.Handle("/moved", http.RedirectHandler("/snapshot", http.StatusFound))
	store := httptest.NewTLSServer(mux)
	defer store.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: store.Certificate().Raw})
	for _, row := range []struct {
		path string
		ca   []byte
		why  string
	}{
		{"/snapshot", ca, ""},
		{"/snapshot", []byte("invalid"), "a TLS certificate is signed by an untrusted CA"},
		{"/missing", ca, "the store returned HTTP status 404"},
		{"/moved", ca, "the store returned HTTP status 302"},
		{"/page", ca, "the response is not a snapshot"},
		{"/closed", ca, "the connection was refused, or closed without a valid response"},
		{"/%", ca, "the link is invalid"},
	} {
		dir := t.TempDir()
		content, err := json.Marshal(StoreLink{URL: store.URL + row.path + "?signature=secret", CA: row.ca})
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(dir, StoreLinkFile), string(content))
		a := &Agent{Name: "main-0", ConfigFile: filepath.Join(dir, "guard.yaml")}
		server := httptest.NewServer(a.routes(t.Context()))
		got, err := AskStore(t.Context(), server.Client(), server.Listener.Addr().String())
		server.Close()
		want := StoreReport{Name: a.Name, Link: LinkDigest(string(content)), Opened: row.why == "", Why: row.why}
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v, want %+v", row.path, got, err, want)
		}
	}
}

func TestAgentTakesNoLinkFromARequest(t *testing.T) {
	store := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the agent has called the store") }))
	defer store.Close()
	a := &Agent{Name: "main-0", ConfigFile: filepath.Join(t.TempDir(), "guard.yaml")}
	request := httptest.NewRequest(http.MethodGet, storePath+"?url="+url.QueryEscape(store.URL), strings.NewReader(`{"url":"`+store.URL+`"}`))
	response := httptest.NewRecorder()
	a.routes(t.Context()).ServeHTTP(response, request)
	if got := strings.TrimSpace(response.Body.String()); got != `{"name":"main-0"}` {
		t.Errorf("the response is %s", got)
	}
}

func TestAgentUsesTheProxyOfTheLink(t *testing.T) {
	firewall := httptest.NewServer(http.NotFoundHandler())
	defer firewall.Close()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, snapshotPrefix) }))
	defer proxy.Close()
	if err := (StoreLink{URL: firewall.URL, Proxy: proxy.URL}).open(t.Context()); err != nil {
		t.Error(err)
	}
}
