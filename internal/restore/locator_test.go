package restore

import (
	"context"
	"testing"

	"github.com/quorate/quorate/internal/talos"
)

func TestEtcdIsLocatedOnceForEachBoot(t *testing.T) {
	var nodes Talos
	for _, step := range []struct {
		name, boot, advertised, want string
		unreached                    bool
		reads                        int
	}{
		{name: "no address yet", boot: "first", reads: 3},
		{name: "the first answer", boot: "first", advertised: "192.0.2.1", want: "192.0.2.1", reads: 1},
		{name: "the same boot", boot: "first", want: "192.0.2.1"},
		{name: "early in the next boot", boot: "second", want: "192.0.2.1", reads: 3},
		{name: "later in that boot", boot: "second", advertised: "192.0.2.2", want: "192.0.2.2", reads: 1},
		{name: "etcd has moved", boot: "second", unreached: true, advertised: "192.0.2.3", want: "192.0.2.3", reads: 1},
	} {
		l, reads := nodes.locatorOf("cp-1"), 0
		l.recordBoot(step.boot)
		if step.unreached {
			l.expire()
		}
		for range 3 {
			got := l.locate(t.Context(), func(context.Context) (string, error) {
				if reads++; step.advertised == "" {
					return "", talos.ErrNotFound
				}
				return step.advertised, nil
			})
			if got != step.want {
				t.Errorf("%s: got %q, want %q", step.name, got, step.want)
			}
		}
		if reads != step.reads {
			t.Errorf("%s: asked the node %d times, want %d", step.name, reads, step.reads)
		}
	}
}
