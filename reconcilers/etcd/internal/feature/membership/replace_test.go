package membership

import (
	"testing"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/agent"
)

// A disk is lost for the member that the agent names, and for no member that has
// joined in its place since; who names nobody is a founder.
func TestIsLostMember(t *testing.T) {
	const lost = "ErrDiskLost: the member's disk is lost: member 42728ac423c3d8e6 (main-1) has run with the peer URLs [http://main-1:2380]"
	const founder = "ErrDiskLost: the member's disk is lost: the disk has a database and no WAL, so this founder has run"
	for _, c := range []struct {
		name   string
		reason string
		member guard.Member
		want   bool
	}{
		{"the member", lost, guard.Member{ID: 0x42728ac423c3d8e6, Started: true}, true},
		{"its successor", lost, guard.Member{ID: 0x83bcae4ca2f78b1c, Learner: true}, false},
		{"its successor, a voter already", lost, guard.Member{ID: 0x83bcae4ca2f78b1c, Started: true}, false},
		{"a founder", founder, guard.Member{ID: 0x42728ac423c3d8e6, Started: true}, true},
		{"a founder's successor", founder, guard.Member{ID: 0x83bcae4ca2f78b1c, Learner: true, Started: true}, false},
	} {
		if got := isLostMember(agent.ParseResult(c.reason), c.member); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
