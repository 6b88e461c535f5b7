package rejoin

import (
	"errors"
	"strings"
	"testing"
)

// The cluster of these tests: 0xc with main-0 (0xa), main-1 (0xb).
const ours, me ID = 0xc, 0xa

func self() Self {
	return Self{Name: "main-0", PeerURLs: []string{"https://main-0.example.com:2380"}, Replicas: 3, Founder: true, ClusterID: ours}
}

func mine() Member {
	return Member{ID: me, Name: "main-0", PeerURLs: []string{"https://main-0.example.com:2380"}, ClientURLs: []string{"https://main-0.example.com:2379"}}
}

func another() Member {
	return Member{ID: 0xb, Name: "main-1", PeerURLs: []string{"https://main-1.example.com:2380"}, ClientURLs: []string{"https://main-1.example.com:2379"}}
}

func listing(members ...Member) Live { return Live{Answered: true, ClusterID: ours, Members: members} }

var (
	silent    = Live{Why: "connection refused"}
	disk      = Disk{State: HasWAL, MemberID: me, ClusterID: ours}
	empty     = Disk{State: NoWAL}
	broken    = Disk{State: UnreadableWAL, Why: "not a WAL"}
	confirmed = []Removal{{MemberID: me, ClusterID: ours, Confirmed: true}}
	intended  = []Removal{{MemberID: me, ClusterID: ours}}
	says      = func(a Answer, why string) Witness { return Witness{Answer: a, Why: why} }
)

// changed copies a value and changes it.
func changed[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

func TestJudge(t *testing.T) {
	unstarted := changed(mine(), func(m *Member) { m.ClientURLs = nil })
	nameless := changed(unstarted, func(m *Member) { m.Name, m.Learner = "", true })
	for _, c := range []struct {
		name   string
		facts  Facts
		action Action
		err    error
		by     By
		reason string
	}{
		//
		{"listed", Facts{Disk: disk, Live: listing(mine(), another())}, Start, nil, ByList, "member a is in the list of cluster c"},
		{"listed, with a confirmed removal and a tombstone", Facts{Disk: disk, Live: listing(mine()), Ledger: confirmed, Tombstone: says(Yes, "")}, Start, nil, ByList, "member a is in the list of cluster c"},
		{"listed, beyond the replicas", Facts{Self: changed(self(), func(s *Self) { s.Ordinal = 3 }), Disk: disk, Live: listing(mine())}, Start, nil, ByList, "member a is in the list of cluster c"},
		{"listed, not started yet", Facts{Disk: disk, Live: listing(nameless)}, Start, nil, ByList, "member a is in the list of cluster c"},
		{"listed under another name", Facts{Self: changed(self(), func(s *Self) { s.Name = "main-2" }), Disk: disk, Live: listing(mine())}, Refuse, ErrCopiedVolume, ByList,
			"the disk is a copy of another member's: the disk has member a, which the cluster lists as main-0, but this member is main-2: give this member its own volume or an empty one"},
		{"listed with other peer URLs and no name", Facts{Self: changed(self(), func(s *Self) { s.PeerURLs = []string{"https://x.example.com:2380"} }), Disk: disk, Live: listing(nameless)}, Refuse, ErrCopiedVolume, ByList,
			"the disk is a copy of another member's: the disk has member a, which the cluster lists as [https://main-0.example.com:2380], but this member is main-0: give this member its own volume or an empty one"},
		{"listed, the WAL damaged", Facts{Disk: broken, Live: listing(mine())}, Start, nil, ByList,
			"member a is in the list of cluster c; its WAL is damaged (not a WAL): if etcd does not start, the controller replaces the member"},

		{"absent", Facts{Disk: disk, Live: listing(another())}, AskTombstone, nil, ByList, "member a is not in the list of cluster c"},
		{"absent, with witnesses", Facts{Disk: disk, Live: listing(another()), Ledger: intended, Tombstone: says(Yes, "")}, Refuse, ErrMemberPermanentlyRemoved, ByList,
			"the member was permanently removed from the cluster: member a is not in the list of cluster c; removed by the ledger: no (intended, not confirmed), by the tombstone: yes, by the log: not asked: if the cluster still needs this replica, it joins again with an empty volume"},
		{"absent, the bolt file unreadable", Facts{Disk: disk, Live: listing(another()), Tombstone: says(Unreadable, "timeout")}, Refuse, ErrMemberPermanentlyRemoved, ByList,
			"the member was permanently removed from the cluster: member a is not in the list of cluster c; removed by the ledger: no, by the tombstone: cannot be read (timeout), by the log: not asked: if the cluster still needs this replica, it joins again with an empty volume"},
		{"the disk of another cluster", Facts{Self: changed(self(), func(s *Self) { s.ClusterID = 0xd }), Disk: disk, Live: Live{Answered: true, ClusterID: 0xd}}, Refuse, ErrOtherCluster, ByConfiguration,
			"the cluster ID does not match: the disk belongs to cluster c, but this member belongs to d: give this member its own volume or an empty one"},
		{"the disk of another cluster, which answers", Facts{Self: changed(self(), func(s *Self) { s.ClusterID = 0xd }), Disk: disk, Live: listing(mine())}, Refuse, ErrOtherCluster, ByConfiguration,
			"the cluster ID does not match: the disk belongs to cluster c, but this member belongs to d: give this member its own volume or an empty one"},
		{"the disk of another cluster than the source", Facts{Self: changed(self(), func(s *Self) { s.ClusterID, s.Source = 0, true }), Disk: disk, Live: Live{Answered: true, ClusterID: 0xd}}, Refuse, ErrOtherCluster, ByList,
			"the cluster ID does not match: the disk belongs to cluster c, but cluster d responds: give this member its own volume or an empty one"},
		{"the disk of a predecessor, nothing recorded", Facts{Self: changed(self(), func(s *Self) { s.ClusterID, s.Founding = 0, Founding{ClusterID: 0xd} }), Disk: disk, Live: silent}, Refuse, ErrOtherCluster, ByConfiguration,
			"the cluster ID does not match: the disk belongs to cluster c, but this member belongs to d: give this member its own volume or an empty one"},
		{"denied, without a WAL", Facts{Disk: Disk{State: NoWAL}, Live: Live{Denied: true, Why: "user name is empty"}}, Refuse, ErrMembershipCheckFailed, ByList,
			"cannot determine whether the member was removed: etcd's authentication denies this member's agent access (user name is empty): set spec.etcd.auth, or use a client certificate whose common name is an etcd user with the role root"},
		{"absent, the WAL damaged", Facts{Disk: broken, Live: listing(another())}, Refuse, ErrMembershipCheckFailed, ByDisk,
			"cannot determine whether the member was removed: the IDs in the WAL cannot be read (not a WAL) and cluster c has no member main-0 with the peer URLs [https://main-0.example.com:2380]: replace this member's volume"},
		{"our peer URLs under another name, the WAL damaged", Facts{Disk: broken, Live: listing(changed(mine(), func(m *Member) { m.Name = "main-7" }))}, Refuse, ErrMembershipCheckFailed, ByDisk,
			"cannot determine whether the member was removed: the IDs in the WAL cannot be read (not a WAL) and cluster c has no member main-0 with the peer URLs [https://main-0.example.com:2380]: replace this member's volume"},

		{"silent, an impostor answers", Facts{Disk: disk, Live: Live{Answered: true, ClusterID: 0xd}}, AskTombstone, nil, ByDisk, "the cluster does not answer: another cluster, d, responds at its address"},
		{"silent, the disk of another", Facts{Disk: changed(disk, func(d *Disk) { d.ClusterID = 0xd }), Live: silent}, Refuse, ErrOtherCluster, ByConfiguration,
			"the cluster ID does not match: the disk belongs to cluster d, but this member belongs to c: give this member its own volume or an empty one"},
		{"silent, the disk of another founder", Facts{Self: changed(self(), func(s *Self) { s.Founding = Founding{ClusterID: ours, Members: map[ID]string{me: "main-1"}} }), Disk: disk, Live: silent}, Refuse, ErrCopiedVolume, ByDisk,
			"the disk is a copy of another member's: the disk has member a and belongs to main-1, but this member is main-0: give this member its own volume or an empty one"},
		{"silent, the disk of another by the name on it", Facts{Disk: changed(disk, func(d *Disk) { d.Name = "main-2" }), Live: silent}, Refuse, ErrCopiedVolume, ByDisk,
			"the disk is a copy of another member's: the disk has member a and belongs to main-2, but this member is main-0: give this member its own volume or an empty one"},
		{"silent, the own disk by name and ID", Facts{Self: changed(self(), func(s *Self) { s.Founding = Founding{ClusterID: ours, Members: map[ID]string{me: "main-0"}} }), Disk: changed(disk, func(d *Disk) { d.Name = "main-0" }), Live: silent, Tombstone: says(No, ""), Logged: says(No, "")}, Start, nil, ByDisk,
			"the cluster does not answer (connection refused), and there is no record that member a was removed: ledger no, tombstone no, log no"},
		{"silent, unreadable, and accepted", Facts{Self: changed(self(), func(s *Self) { s.Accepted = true }), Disk: disk, Live: silent, Tombstone: says(Unreadable, "timeout"), Logged: says(Unreadable, "checksum")}, Start, nil, ByDisk,
			"the cluster does not answer (connection refused), and there is no record that member a was removed: ledger no, tombstone cannot be read (timeout), log cannot be read (checksum)"},
		{"silent, accepted, and removed by the log", Facts{Self: changed(self(), func(s *Self) { s.Accepted = true }), Disk: disk, Live: silent, Tombstone: says(Unreadable, "timeout"), Logged: says(Yes, "entry 7")}, Refuse, ErrMemberPermanentlyRemoved, ByLog,
			"the member was permanently removed from the cluster: member a of cluster c has its own removal in its log (entry 7): if the cluster still needs this replica, it joins again with an empty volume"},
		{"silent, confirmed in the ledger", Facts{Disk: disk, Live: silent, Ledger: confirmed}, Refuse, ErrMemberPermanentlyRemoved, ByLedger,
			"the member was permanently removed from the cluster: the ledger has the confirmed removal of member a of cluster c: if the cluster still needs this replica, it joins again with an empty volume"},
		{"silent, the ledger is about another member", Facts{Disk: disk, Live: silent, Ledger: []Removal{{MemberID: 0xb, ClusterID: ours, Confirmed: true}, {MemberID: me, ClusterID: 0xd, Confirmed: true}}}, AskTombstone, nil, ByDisk, "the cluster does not answer: connection refused"},
		//
		{"silent, a tombstone", Facts{Disk: disk, Live: silent, Tombstone: says(Yes, "")}, Refuse, ErrMemberPermanentlyRemoved, ByTombstone,
			"the member was permanently removed from the cluster: member a of cluster c is marked as removed in its own database: if the cluster still needs this replica, it joins again with an empty volume"},
		{"silent, no tombstone", Facts{Disk: disk, Live: silent, Tombstone: says(No, "")}, AskLog, nil, ByDisk, "the cluster does not answer: connection refused"},
		{"silent, the bolt file unreadable, removed by the log", Facts{Disk: disk, Live: silent, Tombstone: says(Unreadable, "timeout"), Logged: says(Yes, "entry 7, committed 7")}, Refuse, ErrMemberPermanentlyRemoved, ByLog,
			"the member was permanently removed from the cluster: member a of cluster c has its own removal in its log (entry 7, committed 7): if the cluster still needs this replica, it joins again with an empty volume"},
		//
		{"silent, the bolt file unreadable", Facts{Disk: disk, Live: silent, Tombstone: says(Unreadable, "timeout"), Logged: says(No, "")}, Refuse, ErrMembershipCheckFailed, ByTombstone,
			"cannot determine whether the member was removed: the cluster does not answer (connection refused) and the tombstones cannot be read (timeout): bring the other members back, and replace this member's volume only while they have a quorum; if you know that member a was never removed, add that ID to the Etcd's annotation quorate.dev/accept-members (accept in the agent's configuration)"},
		{"silent, the log unreadable", Facts{Disk: disk, Live: silent, Tombstone: says(No, ""), Logged: says(Unreadable, "checksum")}, Refuse, ErrMembershipCheckFailed, ByLog,
			"cannot determine whether the member was removed: the cluster does not answer (connection refused) and the log cannot be read (checksum): bring the other members back, and replace this member's volume only while they have a quorum; if you know that member a was never removed, add that ID to the Etcd's annotation quorate.dev/accept-members (accept in the agent's configuration)"},
		{"silent, power failure after an intended removal", Facts{Disk: disk, Live: silent, Ledger: intended, Tombstone: says(No, "no bolt file"), Logged: says(No, "")}, Start, nil, ByDisk,
			"the cluster does not answer (connection refused), and there is no record that member a was removed: ledger no (intended, not confirmed), tombstone no (no bolt file), log no"},
		{"silent, the WAL damaged", Facts{Disk: broken, Live: silent}, Refuse, ErrMembershipCheckFailed, ByDisk,
			"cannot determine whether the member was removed: the IDs in the WAL cannot be read (not a WAL) and the cluster does not answer (connection refused): bring the other members back, and replace this member's volume only while they have a quorum"},

		{"empty, beyond the replicas", Facts{Self: changed(self(), func(s *Self) { s.Ordinal = 3 }), Disk: empty, Live: listing(another())}, Refuse, ErrBeyondReplicas, ByConfiguration,
			"the ordinal exceeds the number of replicas: ordinal 3 is not needed for 3 replicas, and its disk is empty: the controller will delete the pod"},
		{"empty, beyond the replicas, silent", Facts{Self: changed(self(), func(s *Self) { s.Ordinal = 3 }), Disk: empty, Live: silent}, Refuse, ErrBeyondReplicas, ByConfiguration,
			"the ordinal exceeds the number of replicas: ordinal 3 is not needed for 3 replicas, and its disk is empty: the controller will delete the pod"},
		{"empty, another cluster answers", Facts{Disk: empty, Live: Live{Answered: true, ClusterID: 0xd, Endpoint: "https://x.example.com:2379"}}, Refuse, ErrOtherCluster, ByConfiguration,
			"the cluster ID does not match: cluster d responds at https://x.example.com:2379, but this member belongs to c: check which pods serve that endpoint"},
		{"empty, listed and started", Facts{Disk: empty, Live: listing(mine(), another())}, Refuse, ErrDiskLost, ByList,
			"the member's disk is lost: member a (main-0) has run with the peer URLs [https://main-0.example.com:2380], but this disk has no WAL: the member must be removed and added again"},
		{"empty, a late founder, the database not asked", Facts{Disk: empty, Live: listing(unstarted, another())}, AskApplied, nil, ByList, "member a of cluster c is an initial member that never started"},
		{"empty, a late founder", Facts{Disk: empty, Live: listing(unstarted, another()), Applied: says(No, "")}, StartAsFounder, nil, ByList, "member a of cluster c is an initial member that never started"},
		{"empty, a late founder that has run", Facts{Disk: empty, Live: listing(unstarted, another()), Applied: says(Yes, "entries were applied")}, Refuse, ErrDiskLost, ByDisk,
			"the member's disk is lost: the disk has a database (yes (entries were applied)) but no WAL, so this initial member has run before: the member must be removed and added again; restore a backup only if no other member has data"},
		{"empty, an unstarted learner", Facts{Disk: empty, Live: listing(nameless, another())}, StartAsListed, nil, ByList,
			"member a of cluster c was added with the peer URLs [https://main-0.example.com:2380] and never started"},
		{"empty, not listed", Facts{Disk: empty, Live: listing(another())}, Join, nil, ByList, "cluster c has no member with the peer URLs [https://main-0.example.com:2380]"},
		{"empty, not listed, of a source", Facts{Self: changed(self(), func(s *Self) { s.ClusterID, s.Source = 0, true }), Disk: empty, Live: listing(another())}, Join, nil, ByList,
			"cluster c has no member with the peer URLs [https://main-0.example.com:2380]"},
		{"empty, not listed, no cluster recorded", Facts{Self: changed(self(), func(s *Self) { s.ClusterID = 0 }), Disk: empty, Live: listing(another())}, Wait, nil, ByConfiguration,
			"cluster c responds, but the controller has not recorded the cluster ID yet; if this persists, check the manager's log"},
		{"empty, silent, a cluster recorded", Facts{Disk: empty, Live: silent}, Wait, nil, ByConfiguration, "this disk is empty and cluster c does not answer (connection refused): bring its members back; if all their disks are lost, restore the cluster from a backup"},
		{"empty, silent, of a source", Facts{Self: changed(self(), func(s *Self) { s.ClusterID, s.Source = 0, true }), Disk: empty, Live: silent}, Wait, nil, ByConfiguration,
			"this disk is empty and the cluster to join does not answer (connection refused): waiting for that cluster"},
		//
		{"empty, silent, a founder", Facts{Self: changed(self(), func(s *Self) { s.ClusterID = 0 }), Disk: empty, Live: silent, Applied: says(No, "")}, StartAsFounder, nil, ByConfiguration,
			"the cluster has never formed, and this member is an initial member"},
		{"empty, silent, a founder whose database cannot be read", Facts{Self: changed(self(), func(s *Self) { s.ClusterID = 0 }), Disk: empty, Live: silent, Applied: says(Unreadable, "timeout")}, Refuse, ErrDiskLost, ByDisk,
			"the member's disk is lost: the disk has no WAL and its database cannot be read (timeout), so this initial member may have run before: fix that error, or replace the member; restore a backup only if no other member has data"},
		{"empty, silent, no founder", Facts{Self: changed(self(), func(s *Self) { s.ClusterID, s.Founder = 0, false }), Disk: empty, Live: silent}, Wait, nil, ByConfiguration,
			"the cluster has never formed, and this member is not an initial member: waiting for the initial members (connection refused)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.facts.Self.Name == "" {
				c.facts.Self = self()
			}
			v := Judge(c.facts)
			if passes := strings.Contains(v.Reason, "does not answer") && v.Err != nil || c.by == ByConfiguration && c.facts.Disk.State == NoWAL && v.Err != nil || c.facts.Live.Denied; v.MayPass != passes {
				t.Errorf("it may pass: %t", v.MayPass)
			}
			if v.Action != c.action || !errors.Is(v.Err, c.err) || v.By != c.by || v.Reason != c.reason {
				t.Errorf("got  %s, %v, by %s\n     %s\nwant %s, %v, by %s\n     %s", v.Action, v.Err, v.By, v.Reason, c.action, c.err, c.by, c.reason)
			}
		})
	}
}
