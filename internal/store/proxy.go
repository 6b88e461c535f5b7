package store

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/net/http/httpproxy"
)

// route returns the proxy for a URL, or nil for a direct connection.
type route func(*url.URL) (*url.URL, error)

func environmentRoute() route { return httpproxy.FromEnvironment().ProxyFunc() }

// linkRoute belongs to the process, as the environment does. A restore and the check for it therefore cannot disagree.
var linkRoute atomic.Pointer[route]

// RouteLinks sets the proxies of the links that this process signs. The arguments mean the same as HTTP_PROXY, HTTPS_PROXY
// and NO_PROXY. A link never gets a proxy from the environment, because tenants can read links.
// If all arguments are empty, the route of a restore's pods is unknown, and CheckLink takes that of this process.
func RouteLinks(httpProxy, httpsProxy, noProxy string) {
	config := httpproxy.Config{HTTPProxy: httpProxy, HTTPSProxy: httpsProxy, NoProxy: noProxy}
	if config == (httpproxy.Config{}) {
		linkRoute.Store(nil)
		return
	}
	linkRoute.Store(new(route(config.ProxyFunc())))
}

var isLinkRouteConfirmed atomic.Bool

// ConfirmLinkRoute sets whether the administrator has said that a restore's pods reach the stores without a proxy from RouteLinks.
func ConfirmLinkRoute(isConfirmed bool) { isLinkRouteConfirmed.Store(isConfirmed) }

// routeDoubt returns ErrRouteUnknown if CheckLink uses a proxy that a restore's pods may lack.
func (l Link) routeDoubt() error {
	if linkRoute.Load() == nil && !isLinkRouteConfirmed.Load() && environmentRoute().proxyFor(l.URL) != "" {
		return ErrRouteUnknown
	}
	return nil
}

// CheckLinkProxy returns an error if a proxy is unfit for RouteLinks. No error contains the proxy's URL.
func CheckLinkProxy(text string) error {
	if text == "" {
		return nil
	}
	proxy := parseProxy(text)
	if proxy == nil {
		return errors.New("expected a URL such as http://proxy.example.com:3128")
	}
	own := httpproxy.FromEnvironment()
	if secret := secretOf(proxy); secret != "" &&
		(secret == secretOf(parseProxy(own.HTTPProxy)) || secret == secretOf(parseProxy(own.HTTPSProxy))) {
		return errors.New("the URL has the password of the manager's own proxy, which an Etcd's users could then read; use another account")
	}
	return nil
}

// parseProxy returns nil for an invalid URL. The scheme is optional, as it is in the environment.
func parseProxy(text string) *url.URL {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	proxy, err := url.Parse(text)
	if err != nil || proxy.Hostname() == "" || !slices.Contains([]string{"http", "https", "socks5", "socks5h"}, proxy.Scheme) {
		return nil
	}
	return proxy
}

// secretOf takes a user name without a password for a token.
func secretOf(proxy *url.URL) string {
	if proxy == nil {
		return ""
	}
	password, _ := proxy.User.Password()
	return cmp.Or(password, proxy.User.Username())
}

// proxyFor returns an empty string for a direct connection.
func (r route) proxyFor(link string) string {
	target, err := url.Parse(link)
	if err != nil {
		return "" // Link.Open reports an invalid link.
	}
	if proxy, _ := r(target); proxy != nil { // The only error is for CGI programs.
		return proxy.String()
	}
	return ""
}

// ownRoute ignores the environment.
func (l Link) ownRoute(*url.URL) (*url.URL, error) {
	proxy := parseProxy(l.Proxy)
	if proxy == nil && l.Proxy != "" {
		return nil, fmt.Errorf("%w: the link's proxy is invalid", ErrSettings)
	}
	return proxy, nil
}

// routeRemedy is empty if the link takes the same route as this process's other requests.
func (l Link) routeRemedy() string {
	const setting = "the chart value restorePods (--restore-https-proxy, --restore-http-proxy)"
	switch l.Proxy {
	case environmentRoute().proxyFor(l.URL):
		return ""
	case "":
		return "the manager uses a proxy and those pods have none, so set " + setting
	}
	return "those pods use a proxy of their own, so check " + setting
}
