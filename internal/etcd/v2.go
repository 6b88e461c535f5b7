package etcd

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/base/dial"
)

const (
	v2Timeout = 2 * time.Second
	// v2Head is enough of a listing to show whether it has an entry.
	v2Head = 512
)

// MayHaveV2Keys reports whether the etcd 3.5 at the one endpoint of o serves the v2 API, and has keys there or does not show them.
// An endpoint that does not answer HTTP has no clients of that API.
func MayHaveV2Keys(ctx context.Context, o Options) bool {
	ctx, cancel := context.WithTimeout(ctx, v2Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, o.Endpoints[0]+"/v2/keys/", nil)
	if err != nil {
		return false
	}
	response, err := dial.NewHTTPClient(dial.HTTPOptions{ConnectTimeout: v2Timeout, TLS: o.TLS}).Do(request)
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()        // It is only read.
	if response.Header.Get("X-Etcd-Cluster-Id") == "" { // Only the v2 API sets it, also in a refusal.
		return false
	}
	head, err := io.ReadAll(io.LimitReader(response.Body, v2Head))
	return err != nil || response.StatusCode != http.StatusOK || bytes.Contains(head, []byte(`"nodes":`))
}
