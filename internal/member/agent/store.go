package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/internal/base/dial"
)

// StoreLinkFile is beside the configuration file while a restore checks the object store, and has a
// StoreLink in JSON. The link is not part of the request, because anybody can call the agent's port.
const StoreLinkFile = "store-link"

const (
	// StoreTimeout bounds the agent's request to the store. It allows for one lost DNS query.
	StoreTimeout = 8 * time.Second
	storePath    = "/store"
	// storeFor is how long an answer is given again, so that no caller can flood the store.
	storeFor = time.Second
	// snapshotPrefix begins every snapshot, and no page that a proxy or a firewall sends in its place.
	snapshotPrefix = "age-encryption.org/"
)

// StoreLink is a signed link to a snapshot. The agent cannot use store.Link, whose package imports the clouds' SDKs.
type StoreLink struct {
	URL string `json:"url"`
	// CA replaces the system's CAs.
	CA []byte `json:"ca,omitempty"`
	// Proxy replaces the proxy of the environment.
	Proxy string `json:"proxy,omitempty"`
}

// StoreReport says whether an agent can read a snapshot.
type StoreReport struct {
	Name string `json:"name"`
	// Link is the LinkDigest of the file that the agent has read, or empty. The kubelet updates that file late.
	Link   string `json:"link,omitempty"`
	Opened bool   `json:"opened,omitempty"`
	// Why is the kind of a failure. It has nothing of the link, and nothing that the store has sent but the status.
	Why string `json:"why,omitempty"`
}

// LinkDigest identifies the content of a StoreLinkFile without revealing it.
func LinkDigest(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

// AskStore has the agent at host:port open the link in its StoreLinkFile.
func AskStore(ctx context.Context, client *dial.HTTPClient, address string) (report StoreReport, err error) {
	err = askAgent(ctx, client, address, storePath, &report)
	return report, err
}

func (a *Agent) checkStore(ctx context.Context) StoreReport {
	var link StoreLink
	content, err := os.ReadFile(filepath.Join(filepath.Dir(a.ConfigFile), StoreLinkFile))
	if err != nil || json.Unmarshal(content, &link) != nil {
		return StoreReport{Name: a.Name}
	}
	err = link.open(ctx)
	report := StoreReport{Name: a.Name, Link: LinkDigest(string(content)), Opened: err == nil}
	if err != nil {
		report.Why = err.Error()
	}
	return report
}

// open reads the first bytes of the snapshot, with the same request as the seed pod. Its errors are fit for StoreReport.Why.
func (l StoreLink) open(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, StoreTimeout)
	defer cancel()
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(l.CA) > 0 {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(l.CA) // With an invalid CA, no server is trusted.
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, l.URL, nil)
	if err != nil {
		return errors.New("the link is invalid")
	}
	proxy := http.ProxyFromEnvironment
	if l.Proxy != "" {
		proxy = func(*http.Request) (*url.URL, error) { return url.Parse(l.Proxy) }
	}
	response, err := dial.NewHTTPClient(dial.HTTPOptions{TLS: config, Proxy: proxy, ConnectTimeout: StoreTimeout}).Do(request)
	if err != nil {
		return withoutAddress(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the store returned HTTP status %d", response.StatusCode)
	}
	prefix, err := io.ReadAll(io.LimitReader(response.Body, int64(len(snapshotPrefix))))
	if err != nil {
		return withoutAddress(err)
	}
	if string(prefix) != snapshotPrefix {
		return errors.New("the response is not a snapshot")
	}
	return nil
}

func withoutAddress(err error) error {
	return errors.New(cmp.Or(string(dial.CauseOf(err)), "the connection was refused, or closed without a valid response"))
}
