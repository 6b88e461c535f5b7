package etcdclient

import (
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/etcd"
)

// Without writes, only the member that was asked to compact reports the space that is free now.
func TestRefreshSize(t *testing.T) {
	for _, minor := range []string{"3.5", "3.6", "3.7"} {
		t.Run(minor, func(t *testing.T) {
			c, members := formed(t, minor)
			e := client(t, etcd.Options{}, members...)
			kv, err := c.Client(t.Context())
			must(t, err)
			t.Cleanup(func() { _ = kv.Close() })
			refresh := func() {
				for _, m := range members {
					must(t, client(t, etcd.Options{}, m).RefreshSize(t.Context()))
				}
			}
			for range 50 {
				_, err := kv.Put(t.Context(), "key", strings.Repeat("x", 128<<10))
				must(t, err)
			}

			refresh()
			if old, err := kv.Get(t.Context(), "key", clientv3.WithRev(2)); err != nil || len(old.Kvs) != 1 {
				t.Fatalf("the oldest revision is gone: %v", err)
			}

			_, err = client(t, etcd.Options{}, members[0]).Compact(t.Context())
			must(t, err)
			seen(t, e, "three nearly empty databases", func(v *etcd.View) bool {
				refresh()
				return count(v, func(m guard.Member) bool { return m.DatabaseSize > 6<<20 && m.DatabaseInUse < 1<<20 }) == 3
			})
		})
	}
}
