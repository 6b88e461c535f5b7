package manager

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
)

// countedGets fails for the objects named "large".
type countedGets struct {
	client.Reader
	gets map[string]int
}

func (c countedGets) Get(_ context.Context, name client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
	c.gets[name.Name]++
	if name.Name == "large" {
		return dial.ErrTooLong
	}
	return nil
}

func TestOversizedObjectIsRequestedOncePerPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := countedGets{gets: map[string]int{}}
		r := &oversizedReader{Reader: api}
		for range 4 {
			large, small := r.Get(t.Context(), client.ObjectKey{Name: "large"}, &v1alpha1.Etcd{}), r.Get(t.Context(), client.ObjectKey{Name: "small"}, &v1alpha1.Etcd{})
			if !errors.Is(large, dial.ErrTooLong) || small != nil {
				t.Errorf("got %v for the large object, and %v for the small one", large, small)
			}
			<-time.After(oversizedPause/2 + time.Second)
		}
		if want := "map[large:2 small:4]"; fmt.Sprint(api.gets) != want {
			t.Errorf("got the requests %v, want %s", api.gets, want)
		}
	})
}
