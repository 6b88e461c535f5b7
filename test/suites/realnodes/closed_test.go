//go:build linux

package realnodes

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/realnode"
)

// leaks returns what a caller without credentials learns from the ports of an Etcd's pods, with TLS and without it.
func leaks(t *testing.T, e realnode.Etcd) (answers []string) {
	t.Helper()
	stranger := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DialContext:       func(ctx context.Context, _, address string) (net.Conn, error) { return shared.Dial(ctx, address) },
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // A stranger trusts anybody.
		DisableKeepAlives: true,
	}}
	requests := map[string][]string{
		"2379": {"POST /v3/kv/range", "POST /v3/cluster/member/list", "POST /v3/maintenance/status", "GET /metrics"},
		"2380": {"GET /members", "GET /version"},
		"8081": {"GET /disk", "GET /status", "GET /voters", "GET /peers", "GET /store", "GET /damage", "GET /old-entries", "GET /readyz"},
	}
	for _, pod := range members(t, e) {
		for port, lines := range requests {
			for _, line := range lines {
				method, path, _ := strings.Cut(line, " ")
				for _, scheme := range []string{"http", "https"} {
					url := scheme + "://" + net.JoinHostPort(pod.Status.PodIP, port) + path
					request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(`{"key":"AA==","range_end":"AA=="}`))
					must(t, err)
					response, err := stranger.Do(request)
					if err != nil {
						continue
					}
					body, _ := io.ReadAll(io.LimitReader(response.Body, 100))
					must(t, response.Body.Close())
					if len(body) > 0 && !strings.Contains(string(body), "HTTP request to an HTTPS server") {
						answers = append(answers, url+": "+string(body))
					}
				}
			}
		}
	}
	return answers
}

func TestShortestEtcdTellsStrangersNothing(t *testing.T) {
	e := orders(t)
	goesOn(t, written(t, e), 10)
	for _, answer := range leaks(t, e) {
		t.Error(answer)
	}
}
