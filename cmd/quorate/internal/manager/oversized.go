package manager

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/kube"
)

// oversizedPause is how long an object that was too large to read is not requested again.
const oversizedPause = 2 * time.Minute

// oversizedReader answers the retries for an object that is too large with the first error. Each
// request would make the API server decode and encode the whole object.
type oversizedReader struct {
	client.Reader
	errs sync.Map // from oversizedKey to error
}

type oversizedKey struct {
	kind reflect.Type
	name client.ObjectKey
}

// Get implements client.Reader.
func (r *oversizedReader) Get(ctx context.Context, name client.ObjectKey, into client.Object, options ...client.GetOption) error {
	key := oversizedKey{reflect.TypeOf(into), name}
	if err, ok := r.errs.Load(key); ok && !kube.IsEssential(ctx) {
		return err.(error)
	}
	err := r.Reader.Get(ctx, name, into, options...)
	if errors.Is(err, dial.ErrTooLong) {
		r.errs.Store(key, err)
		time.AfterFunc(oversizedPause, func() { r.errs.Delete(key) })
	}
	return err
}
