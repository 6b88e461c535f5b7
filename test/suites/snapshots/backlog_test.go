package snapshots

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/test/harness/etcdcluster"
)

// A compaction and a defragmentation leave the database smaller than it was before the backlog.
func TestBacklogIsMeasuredDespiteACompaction(t *testing.T) {
	releases, err := etcdcluster.Releases(t.Context(), etcdcluster.All, os.Stderr)
	must(t, err)
	for _, release := range releases {
		t.Run(release.Version, func(t *testing.T) {
			ctx := t.Context()
			cluster, err := etcdcluster.New(etcdcluster.Options{Dir: t.TempDir(), Release: release, Token: "t", Flags: []string{"--unsafe-no-fsync"}})
			must(t, err)
			t.Cleanup(func() { must(t, cluster.Close()) })
			member := cluster.Member("m-0")
			must(t, cluster.Form(ctx, []*etcdcluster.Member{member}, nil))
			kv := client(t, member)
			options := etcd.Options{Endpoints: []string{member.ClientURL}}
			write := func(count, size int) (revision int64) {
				for i := range count {
					put, err := kv.Put(ctx, fmt.Sprint("/other/", i%5), strings.Repeat("v", size))
					must(t, err)
					revision, options.ClusterID = put.Header.Revision, put.Header.ClusterId
				}
				return revision
			}
			_, err = kv.Put(ctx, "/orders/1", "open")
			must(t, err)
			beforeLarge := write(90, 1e6)
			beforeSmall := write(70, 1e6)
			_, err = kv.Delete(ctx, "/orders/1")
			must(t, err)
			current := write(1200, 100)
			_, err = kv.Compact(ctx, beforeLarge, clientv3.WithCompactPhysical())
			must(t, err)
			_, err = kv.Defragment(ctx, member.ClientURL)
			must(t, err)

			c, err := etcd.New(ctx, options)
			must(t, err)
			defer func() { must(t, c.Close()) }()
			if _, err := c.WatchDeletions(ctx, "/orders/", beforeLarge, current, etcd.DefaultMaxRequest); !errors.Is(err, etcd.ErrLargeBacklog) {
				t.Errorf("the large backlog gives %v", err)
			}
			deletions, err := c.WatchDeletions(ctx, "/orders/", beforeSmall, current, etcd.DefaultMaxRequest)
			must(t, err)
			defer deletions.Close()
			if !deletions.Has([]byte("/orders/1")) {
				t.Error("the deletion in the small backlog is missing")
			}
		})
	}
}
