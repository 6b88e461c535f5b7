package live

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// slowObjects answers each read after a second.
type slowObjects struct {
	kube.Reader
	reads atomic.Int32
}

func (s *slowObjects) Get(ctx context.Context, _, _, name string) (map[string]any, bool, error) {
	s.reads.Add(1)
	select {
	case <-time.After(time.Second):
		return map[string]any{"name": name}, true, nil
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
}

func TestReadsAreSharedAndOverlappingTimeCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := &slowObjects{}
		r := &Reader{Context: t.Context(), Deadline: time.Now().Add(1500 * time.Millisecond), Objects: objects}
		var reads sync.WaitGroup
		for _, name := range []string{"a", "b"} {
			reads.Go(func() { _, _ = r.Read(cel.LiveTarget{Resource: "etcds", Name: name}) })
		}
		reads.Wait()
		found, err := r.Read(cel.LiveTarget{Resource: "etcds", Name: "b"})
		if object, _ := found.(map[string]any); err != nil || object["name"] != "b" || objects.reads.Load() != 2 || r.Waited() != time.Second {
			t.Errorf("got %v and %v after %d reads and %s", found, err, objects.reads.Load(), r.Waited())
		}
		if _, err := r.Read(cel.LiveTarget{Resource: "etcds", Name: "c"}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a read beyond the deadline got %v", err)
		}
	})
}
