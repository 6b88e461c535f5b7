package dial

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// reachLookups is how often Reach looks a name up. It misses one of two DNS servers once in 65,536 calls.
const reachLookups = 16

// Reach checks that every answer of DNS leads to a host and port. Each of a cluster's DNS servers has its own cache, and
// any of them may answer another program. Reach therefore asks repeatedly, and connects once for each different answer.
// It ignores a silent server, because one that stays silent would otherwise keep a member from ever trying to start.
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
		sorted := slices.SortedFunc(slices.Values(answer), netip.Addr.Compare) // Servers may shuffle the addresses.
		if slices.ContainsFunc(reached, func(earlier []netip.Addr) bool { return slices.Equal(earlier, sorted) }) {
			continue
		}
		connection, err := connect(ctx, answer, port)
		if err != nil {
			return err
		}
		_ = connection.Close() // Nothing was written.
		reached = append(reached, sorted)
	}
	return nil
}
