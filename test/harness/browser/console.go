package browser

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/process"
)

// Console is a running quorate console.
type Console struct {
	*process.Process
	// Link returns the link that lets the next browser in.
	Link func() string
	// Base is the URL before all paths.
	Base string
	// Client is that of a program which has come in.
	Client *http.Client

	t testing.TB
}

// StartConsole runs the console of a program until the test ends.
func StartConsole(t testing.TB, program, kubeconfig string, flags ...string) *Console {
	t.Helper()
	jar, err := cookiejar.New(nil)
	must(t, err)
	c := &Console{t: t, Client: &http.Client{Jar: jar, Timeout: patience}}
	c.Process, c.Link = start(t, regexp.MustCompile(`http://\S+token=\S+\n`), program, append([]string{"console", "--no-browser", "--kubeconfig", kubeconfig}, flags...)...)
	c.Base, _, _ = strings.Cut(c.Link(), "/?")
	answer, err := c.Client.Get(c.Link())
	must(t, err)
	must(t, answer.Body.Close())
	return c
}

// Data gets a page as data, or posts a form if there is one. It returns the path that the answer
// leads to, if any.
func (c *Console) Data(path string, form url.Values, wantStatus int, into any) (next string) {
	c.t.Helper()
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, c.Base+path, strings.NewReader(form.Encode()))
	must(c.t, err)
	if r.Header.Set("Accept", "application/json"); form != nil {
		r.Method = http.MethodPost
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	answer, err := c.Client.Do(r)
	must(c.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	must(c.t, err)
	if answer.StatusCode != wantStatus {
		c.t.Fatalf("%s %s: %s, want %d: %s", r.Method, path, answer.Status, wantStatus, body)
	}
	must(c.t, json.Unmarshal(body, into))
	if location, err := answer.Location(); err == nil {
		next = strings.TrimPrefix(location.String(), c.Base)
	}
	return next
}
