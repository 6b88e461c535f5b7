package restore

import (
	"fmt"

	"github.com/quorate/quorate/internal/base/format"
)

// DescribeUnknownLeases reports in whole sentences how many restored leases get a default lifetime. seconds is that
// lifetime, or 0 if the caller does not have it.
func DescribeUnknownLeases(count, seconds int64) string {
	lifetime := "the longest known lifetime, and at least an hour"
	if seconds > 0 {
		lifetime = fmt.Sprintf("%d seconds", seconds)
	}
	return fmt.Sprintf("The restored data has %s whose lifetime was not recorded. Such a lease gets %s. To release a stale lock earlier, revoke its lease.",
		format.Count(int(count), "lease", "leases"), lifetime)
}
