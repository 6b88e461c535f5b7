package etcd

import (
	"slices"
	"testing"
)

// 3.7 crashes on what 3.5 wrote into the log of a cluster that nobody writes to. The controller
// pushes that out first, and takes the Etcd back again by etcd's own downgrade.
func TestEntriesOfAnOlderEtcd(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1, ofRelease("3.5.35"))
	p.arrives("3.5.35")
	p.put("by 3.5")
	ids := p.statusIDs()
	must(t, p.setVersion("3.6.16"))
	p.arrives("3.6.16")
	must(t, p.setVersion("3.7.3"))
	p.shows("it would crash on the etcd 3.5 entries in the WAL of main-0")
	p.arrives("3.7.3")
	p.refuses("3.5.35", "version-goes-back", "Downgrade to 3.6 first")

	v := p.backUp()
	must(t, p.setVersion("3.6.16"))
	p.arrives("3.6.16")
	if all := v.get().Status.Snapshots; len(all) != 3 || all[0].Revision != keys+1 || !slices.Equal(p.statusIDs(), ids) {
		t.Errorf("the snapshots are %+v, and the members were %v and are %v", all, ids, p.statusIDs())
	}
	second := v.get().Status.Snapshots[0].Name
	p.quorate(restoreLine+" --without-undo", 0) // The second snapshot fits the older minor.
	p.kept()

	// In the newer minor it brings no downgrade along.
	must(t, p.setVersion("3.7.3"))
	p.arrives("3.7.3")
	p.quorate(restoreLine+" --without-undo --snapshot "+second, 0)
	p.arrives("3.7.3")
}
