package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"

	"sigs.k8s.io/yaml"
)

// defaultListen is where etcd listens for clients if its configuration does not say it.
const defaultListen = "http://localhost:2379"

// ownAddress is where the member that runs beside the agent is asked, as host:port. It
// needs no DNS: a member whose name cannot be looked up serves all the same. beside is the
// address of the pod that the agent was told to listen at; empty for all of them. It is
// empty if etcd listens for no such clients, behind a proxy say.
func (c *Config) ownAddress(id Identity, beside string) string {
	scheme, _, _ := strings.Cut(id.ClientURLs[0], "://")
	listen, ok := c.Etcd["listen-client-urls"].(string)
	if !ok {
		listen = defaultListen
	}
	for text := range strings.SplitSeq(listen, ",") {
		u, err := url.Parse(strings.ReplaceAll(strings.TrimSpace(text), placeholder, id.Name))
		if err == nil && u.Scheme == scheme && u.Port() != "" {
			return net.JoinHostPort(reachable(u.Hostname(), beside), u.Port())
		}
	}
	return ""
}

// reachable is an address for a host that a server in this pod listens at.
func reachable(host, beside string) string {
	address, err := netip.ParseAddr(host)
	if err != nil || !address.IsUnspecified() {
		return host
	}
	if own, err := netip.ParseAddr(beside); err == nil && !own.IsUnspecified() {
		return beside
	}
	if address.Is6() {
		return netip.IPv6Loopback().String()
	}
	return "127.0.0.1"
}

// started is the configuration of the etcd that runs in this pod.
func (a *Agent) started() (*Config, Identity, error) {
	c, id, err := a.load()
	if err == nil {
		err = a.asStarted(c, &id)
	}
	return c, id, err
}

// asStarted puts back where and how etcd was started to listen: what the configuration
// has of that by now is for the next pod. Without it a changed port, or TLS that is switched
// on or off, would make every member unready at once.
func (a *Agent) asStarted(c *Config, id *Identity) error {
	content, err := os.ReadFile(a.EtcdConfig)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read etcd's configuration: %w", err)
	}
	var options map[string]any
	var started struct {
		Advertise string `json:"advertise-client-urls"`
		Security  struct {
			CertFile string `json:"cert-file"`
			KeyFile  string `json:"key-file"`
			CAFile   string `json:"trusted-ca-file"`
		} `json:"client-transport-security"`
	}
	if err := errors.Join(yaml.Unmarshal(content, &options), yaml.Unmarshal(content, &started)); err != nil {
		return fmt.Errorf("read etcd's configuration: %s: %w", a.EtcdConfig, err)
	}
	if started.Advertise == "" {
		return nil
	}
	id.ClientURLs = strings.Split(started.Advertise, ",")
	for _, option := range []string{"listen-client-urls", "client-transport-security", "listen-peer-urls", "peer-transport-security"} {
		delete(c.Etcd, option)
		if value, ok := options[option]; ok {
			c.Etcd[option] = value
		}
	}
	switch secure := strings.HasPrefix(id.ClientURLs[0], "https://"); {
	case !secure:
		c.TLS = nil // it is not mounted in this pod
	case c.TLS == nil:
		// What etcd shows to clients is one of a client too: its own gateway calls it so.
		c.TLS = &TLS{CertFile: started.Security.CertFile, KeyFile: started.Security.KeyFile, CAFile: started.Security.CAFile}
	}
	return nil
}
