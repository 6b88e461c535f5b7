package membership

import (
	"testing"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/agent"
)

// A disk is lost for the member that the agent names, and for no member that has
// joined in its place since; who names nobody is a founder.
func TestIsLostMember(t *testing.T) {
	const text = "ErrDiskLost: the member's disk is lost"
	const lost = text + ` [disk="no WAL" cluster=0 member=42728ac423c3d8e6]`
	const founder = text + ` [disk="no WAL" cluster=0 member=0]`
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
		{"an agent that writes no fields", text, guard.Member{ID: 0x83bcae4ca2f78b1c, Started: true}, false},
		{"a founder's successor", founder, guard.Member{ID: 0x83bcae4ca2f78b1c, Learner: true, Started: true}, false},
	} {
		if got := isLostMember(agent.ParseResult(c.reason), c.member); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
