package manager

import (
	"net"
	"net/http"
	"os"

	"golang.org/x/net/http/httpproxy"
	"k8s.io/client-go/rest"
)

// withoutProxy keeps HTTPS_PROXY from applying to the IP address of the Service kubernetes, which no outside proxy can reach.
// Other configurations stay as they are, because client-go shares no connections between clients that have a Proxy function.
func withoutProxy(config *rest.Config) *rest.Config {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	isService := net.ParseIP(host) != nil && config.Host == "https://"+net.JoinHostPort(host, os.Getenv("KUBERNETES_SERVICE_PORT"))
	if !isService || config.Proxy != nil || httpproxy.FromEnvironment().HTTPSProxy == "" {
		return config
	}
	config = rest.CopyConfig(config)
	config.Proxy = http.ProxyURL(nil)
	return config
}
