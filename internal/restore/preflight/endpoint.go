package preflight

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/parallel"
)

const endpointTimeout = 4 * time.Second

// DeadEndpoint returns a cluster endpoint, as host:port, that wiped nodes would depend on and that accepts
// no connection, or an empty string. Nothing is sent over the connection.
func DeadEndpoint(ctx context.Context, nodes []restoring.Node) string {
	for _, addresses := range restoring.OutsideEndpoints(nodes) {
		alive := parallel.Map(addresses, func(address string) bool {
			conn, err := dial.Fenced(net.Dialer{Timeout: endpointTimeout}).DialContext(ctx, "tcp", address)
			if err == nil {
				_ = conn.Close()
			}
			return err == nil || errors.Is(err, dial.ErrForbidden) // What may not be checked blocks nothing.
		})
		if !slices.Contains(alive, true) {
			return addresses[0]
		}
	}
	return ""
}
