package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestAuthenticator(t *testing.T) {
	var links []string
	d := newAuthenticator(8417, func(link string) { links = append(links, link) })
	guarded := d.protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	ask := func(method, target string, headers ...string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(method, target, nil), httptest.NewRecorder()
		for pair := range slices.Chunk(headers, 2) {
			r.Header.Set(pair[0], pair[1])
		}
		guarded.ServeHTTP(w, r)
		return w
	}
	cookie, err := http.ParseSetCookie(ask(http.MethodGet, links[0]).Header().Get("Set-Cookie"))
	if err != nil || !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode || len(links) != 2 {
		t.Fatalf("the first link gives %v, %v, and there are %d links", cookie, err, len(links))
	}
	home, known := "http://127.0.0.1:8417"+cookie.Path, cookie.Name+"="+cookie.Value
	for name, c := range map[string]struct {
		target  string
		headers []string
		want    int
	}{
		"a program":               {home, []string{"Cookie", known}, http.StatusTeapot},
		"the console's own page":  {home, []string{"Cookie", known, "Sec-Fetch-Site", "same-origin"}, http.StatusTeapot},
		"no cookie":               {home, nil, http.StatusForbidden},
		"an empty cookie":         {home + "?token=", []string{"Cookie", cookie.Name + "="}, http.StatusForbidden},
		"a used token":            {links[0], nil, http.StatusForbidden},
		"another host":            {"http://example.com:8417" + cookie.Path, []string{"Cookie", known}, http.StatusMisdirectedRequest},
		"a token at another host": {strings.Replace(links[1], "127.0.0.1", "example.com", 1), nil, http.StatusMisdirectedRequest},
		"another origin":          {home, []string{"Cookie", known, "Origin", "https://example.com"}, http.StatusForbidden},
		"a page of another port":  {home, []string{"Cookie", known, "Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			w := ask(method, c.target, c.headers...)
			if w.Code != c.want || strings.Contains(fmt.Sprint(w.Header(), w.Body), d.prefix) || w.Header().Get("Content-Security-Policy") == "" {
				t.Errorf("%s, %s: %d, want %d: %v %s", name, method, w.Code, c.want, w.Header(), w.Body)
			}
		}
	}
	if w := ask(http.MethodGet, links[1]); w.Code != http.StatusSeeOther {
		t.Errorf("the second link gives %d", w.Code)
	}
	// The command opens a link from a file, which is another site. That works only once, even with the cookie.
	for _, want := range []int{http.StatusOK, http.StatusForbidden} {
		w := ask(http.MethodGet, links[2], "Sec-Fetch-Site", "cross-site", "Cookie", known)
		if w.Code != want || (len(w.Result().Cookies()) > 0) != (want == http.StatusOK) {
			t.Errorf("a link from a file gives %d, want %d: %v", w.Code, want, w.Header())
		}
	}
}
