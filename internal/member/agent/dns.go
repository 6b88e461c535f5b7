package agent

import (
	"slices"
	"strings"
	"time"
)

// A pod's name appears in DNS about a second after its first container has started. If anybody looks the
// name up earlier, the DNS servers of many clusters cache the failure for 30 seconds, and the leader cannot
// send its database to the member for that long. So the agent asks the Service before it asks any pod by
// name, and it does not tell etcd about a new member at once.

// publishDelay returns how long DNS may take to publish a new pod's name. Tests replace it.
var publishDelay = func() time.Duration {
	if clusterDomain() == "" {
		return 0
	}
	return 2 * time.Second
}

// isPodEndpoint reports whether a client URL has the name of a member's pod in it.
func (c *Config) isPodEndpoint(endpoint string) bool {
	return slices.ContainsFunc(c.ClientURLs, func(pattern string) bool {
		before, after, hasName := strings.Cut(pattern, placeholder)
		return hasName && strings.HasPrefix(endpoint, before) && strings.HasSuffix(endpoint, after)
	})
}
