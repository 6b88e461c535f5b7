package agent

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/guard/rejoin"
)

// The released messages are copies of what f10d3147 writes, and must stay as they are.
func TestResult(t *testing.T) {
	peerURLs := []string{"http://main-1:2380"}
	self := rejoin.Self{Name: "main-1", Ordinal: 1, Replicas: 3, ClusterID: 0xc1, PeerURLs: peerURLs, Founder: true}
	list := func(m rejoin.Member) rejoin.Live {
		m.ID, m.Name, m.PeerURLs = 0x42728ac423c3d8e6, "main-1", peerURLs
		return rejoin.Live{Answered: true, ClusterID: 0xc1, Members: []rejoin.Member{{ID: 0xa0, Name: "main-0"}, m}}
	}
	empty := rejoin.Disk{State: rejoin.NoWAL}
	for name, tc := range map[string]struct {
		facts    rejoin.Facts
		released string
		want     Result
	}{
		"a lost disk": {
			rejoin.Facts{Disk: empty, Live: list(rejoin.Member{ClientURLs: []string{"http://main-1:2379"}})},
			`ErrDiskLost: the member's disk is lost: member 42728ac423c3d8e6 (main-1) has run with the peer URLs [http://main-1:2380], but this disk has no WAL: the member must be removed and added again [disk="no WAL" cluster=0 member=42728ac423c3d8e6]`,
			Result{Cause: CauseDiskLost, Disk: rejoin.NoWAL, LostMemberID: 0x42728ac423c3d8e6},
		},
		"an initial member with a database and no WAL": {
			rejoin.Facts{Disk: empty, Live: list(rejoin.Member{}), Applied: rejoin.Witness{Answer: rejoin.Yes}},
			`ErrDiskLost: the member's disk is lost: the disk has a database (yes) but no WAL, so this initial member has run before: the member must be removed and added again, or the cluster restored from a backup [disk="no WAL" cluster=0 member=0]`,
			Result{Cause: CauseDiskLost, Disk: rejoin.NoWAL},
		},
		"an empty disk and no answer": {
			rejoin.Facts{Disk: empty},
			`ErrWaited: timed out (5m0s): not yet: this disk is empty and cluster c1 does not answer (): bring its members back; if all their disks are lost, restore the cluster from a backup [disk="no WAL" cluster=0 member=0]`,
			Result{Cause: CauseWaited, Disk: rejoin.NoWAL},
		},
		"a damaged WAL": {
			rejoin.Facts{Disk: rejoin.Disk{State: rejoin.UnreadableWAL}},
			`ErrMembershipCheckFailed: cannot determine whether the member was removed: the IDs in the WAL cannot be read () and the cluster does not answer (): restore the quorum, or replace this member's volume [disk="unreadable WAL" cluster=0 member=0]`,
			Result{Cause: CauseCheckFailed, Disk: rejoin.UnreadableWAL},
		},
		"the disk of another cluster": {
			rejoin.Facts{Disk: rejoin.Disk{State: rejoin.HasWAL, MemberID: 0xa1, ClusterID: 0xdf818194e3a8c32}},
			`ErrOtherCluster: the cluster ID does not match: the disk belongs to cluster df818194e3a8c32, but this member belongs to c1: give this member its own volume or an empty one [disk="WAL" cluster=df818194e3a8c32 member=0]`,
			Result{Cause: CauseOtherCluster, Disk: rejoin.HasWAL, DiskClusterID: 0xdf818194e3a8c32},
		},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(message, text string) {
				t.Helper()
				want := tc.want
				want.Text = text
				if got := ParseResult(message); got != want {
					t.Errorf("ParseResult(%q)\n got %+v\nwant %+v", message, got, want)
				}
			}
			text, _, _ := strings.Cut(tc.released, " [disk=")
			check(tc.released+"\n", text)

			tc.facts.Self = self
			j := Judgement{rejoin.Judge(tc.facts), tc.facts}
			j.Reason = "Reworded: member 1234567890abcdef, this disk is empty."
			err := overdue(0, j.failure())
			check(TerminationMessage(err), Reason(err))

			j.Reason = strings.Repeat("x", 2*maxMessage)
			long := TerminationMessage(overdue(0, j.failure()))
			if got := ParseResult(long); len(long) != maxMessage || got.Disk != tc.want.Disk {
				t.Errorf("a message of %d bytes has the disk state %q", len(long), got.Disk)
			}
		})
	}
}

func TestResultWithoutAVerdict(t *testing.T) {
	want := Result{Cause: CauseFailed, Text: "ErrFailed: no space left"}
	if got := ParseResult(TerminationMessage(errors.New("no space left"))); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := ParseResult(""); got != (Result{}) {
		t.Errorf("an empty message gives %+v", got)
	}
}
