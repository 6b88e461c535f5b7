package kube

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// NodesPerPage is small because a Node lists its images.
const NodesPerPage = 100

// EachPage lists objects, at most size at a time, until visit returns false.
// A single list of a large cluster's objects can exceed both the deadline and the memory limit.
func EachPage[S any, L interface {
	*S
	client.ObjectList
}](ctx context.Context, from client.Reader, size int64, visit func(L) bool, options ...client.ListOption) error {
	for next := ""; ; {
		page := L(new(S))
		if err := from.List(ctx, page, append(slices.Clip(options), client.Limit(size), client.Continue(next))...); err != nil {
			return err
		}
		if next = page.GetContinue(); !visit(page) || next == "" {
			return nil
		}
	}
}
