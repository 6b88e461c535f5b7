package machine

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/dial"
)

// Bounds on a list, which may be that of a cluster that a user names.
const (
	pageSize  = 100
	maxListed = 50_000
	// maxPages has room for pages that are short because their items are large.
	maxPages = 5_000
	// maxPicked bounds what concerns one machine, in bytes as Kubernetes stores them.
	maxPicked = 512 << 10
)

// pick reads a list page by page, and keeps the items that are wanted. empty tells its kind.
func pick[T any, P interface {
	*T
	Size() int
}](ctx context.Context, reader client.Reader, empty client.ObjectList, wanted func(P) bool) (picked []T, _ error) {
	size, next := 0, ""
	for listed, pages := 0, 0; listed < maxListed && pages < maxPages && size <= maxPicked; pages++ {
		page, _ := empty.DeepCopyObject().(client.ObjectList)
		if err := reader.List(ctx, page, client.Limit(pageSize), client.Continue(next)); err != nil {
			return nil, err
		}
		listed += meta.LenList(page)
		err := meta.EachListItem(page, func(o runtime.Object) error {
			if item, ok := o.(P); ok && wanted(item) {
				picked, size = append(picked, *item), size+item.Size()
			}
			return nil
		})
		if next = page.GetContinue(); next == "" || err != nil {
			return picked, err
		}
	}
	return nil, fmt.Errorf("%w: the list has too many items", dial.ErrTooLong)
}
