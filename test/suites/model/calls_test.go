package model

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"

	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// callCounter counts the test's own gRPC calls, because etcd's metrics do not say who has called.
type callCounter struct {
	mu   sync.Mutex
	sent map[call]int
}

type call struct{ clientURL, method string }

func (c *callCounter) dialOptions() []grpc.DialOption {
	c.sent = map[call]int{}
	return []grpc.DialOption{grpc.WithStatsHandler(c)}
}

func (*callCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*callCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*callCounter) HandleConn(context.Context, stats.ConnStats)                       {}

func (c *callCounter) HandleRPC(_ context.Context, event stats.RPCStats) {
	if header, ok := event.(*stats.OutHeader); ok {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.sent[call{"http://" + header.RemoteAddr.String(), path.Base(header.FullMethod)}]++
	}
}

var startedCalls = regexp.MustCompile(`(?m)^grpc_server_started_total\{grpc_method="(\w+)".*\} (\d+)$`)

// addOthers adds the calls that a member has had from anybody else, by method. The test must have no call in progress.
func (c *callCounter) addOthers(ctx context.Context, m *etcdcluster.Member, others map[string]int) error {
	ctx, cancel := context.WithTimeout(ctx, settling)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.ClientURL+"/metrics", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	counters := startedCalls.FindAllStringSubmatch(string(metrics), -1)
	for _, counter := range counters {
		started, err := strconv.Atoi(counter[2])
		if err != nil {
			return fmt.Errorf("parse %s: %w", counter[0], err)
		}
		if own := c.sent[call{m.ClientURL, counter[1]}]; started > own {
			others[counter[1]] += started - own
		}
	}
	return require(len(counters) > 0, "%s has no gRPC metrics", m.Name)
}

// checkCallsAreDocumented looks for each method in the first column of the manual's tables.
func (h *history) checkCallsAreDocumented(calls map[string]int) {
	const page = "docs/backup/schedule.md"
	h.note("Quorate's calls: %v", calls)
	text, err := os.ReadFile(filepath.Join(shared.Root, page))
	h.must(err)
	for method, count := range calls {
		if !regexp.MustCompile("(?m)^\\|[^|]*\\b" + method + "`").Match(text) {
			h.t.Errorf("Quorate has called %s %d times, which %s does not list", method, count, page)
		}
	}
	if calls["Watch"] == 0 || calls["Snapshot"] == 0 {
		h.t.Error("etcd's metrics lack Quorate's watch or snapshot")
	}
}
