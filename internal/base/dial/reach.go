package dial

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// reachLookups is how often Reach looks a name up. It misses one of two DNS servers once in 65,536 calls.
const reachLookups = 16

// Reach checks that another program could connect to a host and port. Each of a cluster's DNS servers has its own cache,
// and any of them may answer that program. Reach therefore asks repeatedly, and connects once for each different answer.
func Reach(ctx context.Context, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	var reached [][]netip.Addr
	for range reachLookups { // Go would merge concurrent lookups into one.
		answer, err := (&Dialer{}).find(ctx, host)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(reached, func(earlier []netip.Addr) bool { return slices.Equal(earlier, answer) }) {
			continue
		}
		connection, err := connect(ctx, answer, port)
		if err != nil {
			return err
		}
		_ = connection.Close() // Nothing was written.
		reached = append(reached, answer)
	}
	return nil
}
