//go:build linux

package realnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/s3"
)

// ProxiedStore is an object store outside the cluster. Only its HTTP proxy can resolve the store's name, or connect to the store.
// The store has the bucket and the keys of package s3.
type ProxiedStore struct {
	// Endpoint is the store's HTTPS URL, and CA signs its certificate.
	Endpoint string
	CA       []byte
	// Proxy is the proxy's address and port.
	Proxy string
}

const (
	proxiedHost = "store.example.com"
	// proxiedAddress is in the control plane's network namespace.
	proxiedAddress = "127.0.0.1:443"
	proxyPort      = "3128"
	// proxyConfig takes an address and a port. The proxy connects to nothing but the store.
	proxyConfig = `Listen %s
Port %s
LogLevel Connect
ConnectPort 443
Filter "proxy-filter"
FilterDefaultDeny Yes
`
)

// StartProxiedStore runs an object store and Tinyproxy on the control plane's machine. passwords has the proxy's accounts.
func (c *Cluster) StartProxiedStore(ctx context.Context, passwords map[string]string) (ProxiedStore, error) {
	store := ProxiedStore{
		Endpoint: "https://" + proxiedHost, Proxy: net.JoinHostPort(c.options.addresses().Plane, proxyPort), CA: c.files.authority.PEM,
	}
	if err := errors.Join(c.spawnStore(ctx), c.spawnProxy(ctx, passwords)); err != nil {
		return store, err
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	return store, cluster.UntilStable(ctx, "the object store and its proxy", func(ctx context.Context) error {
		return errors.Join(c.reachableFromAPIServer(ctx, proxiedAddress), c.reachableFromAPIServer(ctx, store.Proxy))
	})
}

func (c *Cluster) spawnStore(ctx context.Context) error {
	binary, err := s3.Binary(ctx, c.options.Progress)
	if err != nil {
		return err
	}
	buckets := filepath.Join(c.plane.dir, "buckets")
	if err := os.MkdirAll(filepath.Join(buckets, s3.Bucket), 0o755); err != nil {
		return fmt.Errorf("make a bucket: %w", err)
	}
	if err := c.files.pair(c.plane.dir, "store", Subject{Name: proxiedHost, DNS: []string{proxiedHost}}); err != nil {
		return err
	}
	pair := filepath.Join(c.plane.dir, "store")
	return c.plane.spawn(ctx, "store", binary, "--access", s3.AccessKeyID, "--secret", s3.SecretAccessKey,
		"--port", proxiedAddress, "--cert", pair+".crt", "--key", pair+".key", "posix", buckets)
}

func (c *Cluster) spawnProxy(ctx context.Context, passwords map[string]string) error {
	folder, err := c.tools.build(ctx, c.options, "--proxy")
	if err != nil {
		return err
	}
	config := fmt.Sprintf(proxyConfig, c.options.addresses().Plane, proxyPort)
	for user, password := range passwords {
		config += fmt.Sprintf("BasicAuth %s %s\n", user, password)
	}
	for name, content := range map[string]string{
		"proxy.conf": config, "proxy-filter": "^" + regexp.QuoteMeta(proxiedHost) + "$\n", "proxy-hosts": "127.0.0.1 " + proxiedHost + "\n",
	} {
		if err := write(c.plane.dir, name, []byte(content)); err != nil {
			return err
		}
	}
	const script = `mount --bind proxy-hosts /etc/hosts && exec "$0" -d -c proxy.conf`
	return c.plane.spawn(ctx, "proxy", "unshare", "--mount", "/bin/sh", "-c", script, filepath.Join(folder, "tinyproxy"))
}
