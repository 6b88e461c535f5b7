package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"github.com/quorate/quorate/internal/base/dial"
)

// clusterVersion asks a member for etcd's own cluster version, which no call of gRPC
// tells; it is empty if the member does not say.
func (c *Client) clusterVersion(ctx context.Context, clientURLs []string) string {
	for _, url := range clientURLs {
		if version, err := c.versionAt(ctx, url); err == nil {
			return version
		}
	}
	return ""
}

// setClusterVersion records the leader's answer. A new cluster says "not_decided" at first. If the leader cannot ask every member for
// its release, it then says 3.0.0 until it can. No release that runs here has that version.
func (v *View) setClusterVersion(answer string) {
	if v.VersionUndecided = answer == "not_decided" || answer == "3.0.0"; !v.VersionUndecided {
		v.ClusterVersion = answer
	}
}

// maxVersion is more than an answer to /version is long, in bytes.
const maxVersion = 4096

func (c *Client) versionAt(ctx context.Context, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/version", nil)
	if err != nil {
		return "", fmt.Errorf("request the cluster version: %w", err)
	}
	client := dial.NewHTTPClient(dial.HTTPOptions{Dialer: c.dialer, TLS: c.options.TLS})
	response, err := client.Do(request)
	if err != nil {
		return "", fmt.Errorf("request the cluster version: %w", err)
	}
	defer func() { _ = response.Body.Close() }() // it is only read
	var answer struct {
		Cluster string `json:"etcdcluster"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxVersion)).Decode(&answer); err != nil {
		return "", fmt.Errorf("read the cluster version: %w", err)
	}
	return answer.Cluster, nil
}
