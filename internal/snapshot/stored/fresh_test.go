package stored

import (
	"errors"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
)

// A snapshot is doubted for what a quorum said before it was taken, and for the snapshot
// before it only where the quorum's revision is not known.
func TestQuorumDoubts(t *testing.T) {
	found := snapshot.Meta{Revision: 477, Members: []snapshot.Member{{ID: "a1"}, {ID: "a2"}, {ID: "a3"}}}
	for _, c := range []struct {
		name   string
		quorum Quorum
		last   int64
		want   string
	}{
		{"as far as the quorum", Quorum{Revision: 477, Members: []uint64{0xa1, 0xa2, 0xa3}}, 0, ""},
		{"with a member that is gone", Quorum{Revision: 470, Members: []uint64{0xa1, 0xa2}}, 0, ""},
		{"of an etcd that was set back", Quorum{Revision: 470}, 9000, ""},
		{"older than the quorum", Quorum{Revision: 478}, 0, "the member's data may be stale: the snapshot ends at revision 477, but etcd had already reached 478"},
		{"older than the last", Quorum{}, 478, "the member's data may be stale: the snapshot ends at revision 477, but the previous snapshot ends at 478; if etcd was restored manually, allow Quorate to reach port 2379 of the control plane nodes so that it can check the current revision"},
		{"without a member", Quorum{Revision: 470, Members: []uint64{0xa1, 0xb4}}, 0, "the member's data may be stale: the snapshot lacks member b4, which had already joined the cluster"},
	} {
		err := c.quorum.doubt(found, c.last)
		if (err == nil) != (c.want == "") || err != nil && (err.Error() != c.want || !errors.Is(err, ErrBehind)) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
	if err := (Quorum{Revision: 1}).doubt(snapshot.Meta{}, 0); err != nil {
		t.Errorf("an etcd that has never had a key: %v", err)
	}
}
