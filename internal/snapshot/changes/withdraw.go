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
	body := s.unsignedName()
	_, err := a.Store.Put(ctx, body+withdrawalMark+nameEncoding.EncodeToString(a.Key.Tag(withdrawalKind, body)), strings.NewReader("\n"))
	return err
}

// parseWithdrawal returns the unsigned name of the withdrawn segment, or false for any other object.
func (a Archive) parseWithdrawal(name string) (string, bool) {
	body, signature, found := strings.Cut(name, withdrawalMark)
	tag, err := nameEncoding.DecodeString(signature)
	return body, found && err == nil && a.Key.HasTag(tag, withdrawalKind, body)
}

func (s Segment) unsignedName() string { return s.Name[:strings.LastIndexByte(s.Name, '-')] }
