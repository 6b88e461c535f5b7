package console

import (
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	cookieName    = "quorate-console"
	contentPolicy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	maxForm       = 16 << 10
)

// authenticator rejects other users of this machine and other sites in the browser, because every accepted
// request acts with the kubeconfig's permissions.
type authenticator struct {
	hosts []string
	// prefix is a random first segment of every path. Browsers send a host's cookies to all of its ports, so only
	// the cookie's path hides it from other servers on loopback.
	prefix   string
	secret   string
	origins  http.CrossOriginProtection
	showLink func(link string)

	mu    sync.Mutex
	token string
}

func newAuthenticator(port int, showLink func(string)) *authenticator {
	at := ":" + strconv.Itoa(port)
	a := &authenticator{hosts: []string{"127.0.0.1" + at, "localhost" + at}, prefix: "/" + strings.ToLower(rand.Text()[:12]), secret: rand.Text(), showLink: showLink}
	a.renew()
	return a
}

func (a *authenticator) renew() {
	a.token = rand.Text()
	a.showLink("http://" + a.hosts[0] + a.prefix + "/?token=" + a.token)
}

// redeem reports whether a login token is valid. A token works once, and is then replaced.
func (a *authenticator) redeem(token string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	valid := equalSecrets(token, a.token)
	if valid {
		a.renew()
	}
	return valid
}

func equalSecrets(x, y string) bool { return subtle.ConstantTimeCompare([]byte(x), []byte(y)) == 1 }

// isCrossOrigin reports whether another site made the request. It checks reads as strictly as writes, because a
// read also makes the console call servers with the user's credentials.
func (a *authenticator) isCrossOrigin(r *http.Request) bool {
	write := *r
	write.Method = http.MethodPost
	return a.origins.Check(&write) != nil
}

func (a *authenticator) logIn(w http.ResponseWriter) {
	//nolint:gosec // The console serves plain HTTP on the loopback interface.
	cookie := http.Cookie{Name: cookieName, Value: a.secret, Path: a.prefix + "/", HttpOnly: true, SameSite: http.SameSiteStrictMode}
	http.SetCookie(w, &cookie)
}

func (a *authenticator) protect(next http.Handler) http.Handler {
	next = http.MaxBytesHandler(http.StripPrefix(a.prefix, next), maxForm)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		known := slices.ContainsFunc(r.CookiesNamed(cookieName), func(c *http.Cookie) bool { return equalSecrets(c.Value, a.secret) })
		switch token := r.URL.Query().Get("token"); {
		case !slices.Contains(a.hosts, r.Host):
			http.Error(w, "The console only accepts requests for "+strings.Join(a.hosts, " and ")+".", http.StatusMisdirectedRequest)
		case a.isCrossOrigin(r) && r.Method == http.MethodGet && token != "" && a.redeem(token):
			// The command opens the link from a file. After a redirect, the browser would still count the request as that file's.
			a.logIn(w)
			h.Set("Refresh", "0; url="+a.prefix+"/")
			h.Set("Content-Type", "text/html; charset=utf-8")
		case a.isCrossOrigin(r):
			http.Error(w, "The console does not accept requests from other sites. Paste its link into the address bar.", http.StatusForbidden)
		case token != "" && (a.redeem(token) || known):
			a.logIn(w)
			http.Redirect(w, r, a.prefix+"/", http.StatusSeeOther)
		case token != "":
			http.Error(w, "This link has already been used. Open the latest link that quorate console printed. If you did not use this link yourself, restart the console.", http.StatusForbidden)
		case !known:
			http.Error(w, "Open the latest link that quorate console printed.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
