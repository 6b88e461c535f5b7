package restore

import "github.com/quorate/quorate/internal/base/format"

// DescribeUnknownLeases reports in whole sentences how many restored leases get a default lifetime.
func DescribeUnknownLeases(count int64) string {
	return "The restored data has " + format.Count(int(count), "lease", "leases") + " whose lifetime was not recorded. " +
		"Such a lease gets the longest known lifetime, and at least an hour. To release a stale lock earlier, revoke its lease."
}
