package changes

import (
	"context"
	"strings"
)

// A withdrawal is named like its segment, with withdrawalMark and its own signature in place of the segment's. It is
// therefore listed directly before the segment. The signature keeps others from disabling restores from an immutable bucket.
const (
	withdrawalMark = "--"
	withdrawalKind = "withdrawal"
)

// Withdraw takes a segment out of its chain in a store that refuses to delete it.
func (a Archive) Withdraw(ctx context.Context, s Segment) error {
	return a.putSignedName(ctx, withdrawalKind, s.unsignedName(), withdrawalMark)
}

// parseWithdrawal returns the unsigned name of the withdrawn segment, or false for any other object.
func (a Archive) parseWithdrawal(name string) (string, bool) {
	return a.parseSignedName(withdrawalKind, name, withdrawalMark)
}

func (s Segment) unsignedName() string { return s.Name[:strings.LastIndexByte(s.Name, '-')] }
