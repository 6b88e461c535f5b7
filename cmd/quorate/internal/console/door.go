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

// door keeps out other users of the machine, and other sites in the browser: whoever passes acts
// with the kubeconfig's rights.
type door struct {
	hosts []string
	// prefix begins every path, and is random. Browsers send a host's cookies to all its ports, so
	// only the cookie's path keeps it from other servers on loopback.
	prefix  string
	secret  string
	origins http.CrossOriginProtection
	invite  func(link string)

	mu    sync.Mutex
	token string
}

func newDoor(port int, invite func(string)) *door {
	at := ":" + strconv.Itoa(port)
	d := &door{hosts: []string{"127.0.0.1" + at, "localhost" + at}, prefix: "/" + strings.ToLower(rand.Text()[:12]), secret: rand.Text(), invite: invite}
	d.renew()
	return d
}

func (d *door) renew() {
	d.token = rand.Text()
	d.invite("http://" + d.hosts[0] + d.prefix + "/?token=" + d.token)
}

// redeem reports whether a token is the present one, and then replaces it.
func (d *door) redeem(token string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	fits := same(token, d.token)
	if fits {
		d.renew()
	}
	return fits
}

func same(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// foreign reports whether another site has made a request. One that only reads is judged as one
// that writes: it would have the console ask servers with the person's credentials.
func (d *door) foreign(r *http.Request) bool {
	write := *r
	write.Method = http.MethodPost
	return d.origins.Check(&write) != nil
}

func (d *door) guard(next http.Handler) http.Handler {
	next = http.MaxBytesHandler(http.StripPrefix(d.prefix, next), maxForm)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		known := slices.ContainsFunc(r.CookiesNamed(cookieName), func(c *http.Cookie) bool { return same(c.Value, d.secret) })
		switch token := r.URL.Query().Get("token"); {
		case !slices.Contains(d.hosts, r.Host):
			http.Error(w, "The console only accepts requests for "+strings.Join(d.hosts, " and ")+".", http.StatusMisdirectedRequest)
		case d.foreign(r):
			http.Error(w, "The console does not accept requests from other sites. Paste its link into the address bar.", http.StatusForbidden)
		case token != "" && (d.redeem(token) || known):
			http.SetCookie(w, &http.Cookie{Name: cookieName, Value: d.secret, Path: d.prefix + "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
			http.Redirect(w, r, d.prefix+"/", http.StatusSeeOther)
		case token != "":
			http.Error(w, "This link has already been used. Open the latest link that quorate console printed. If you did not use this link yourself, restart the console.", http.StatusForbidden)
		case !known:
			http.Error(w, "Open the latest link that quorate console printed.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
