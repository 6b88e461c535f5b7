package etcd

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// seat is the member of an ordinal in etcd's list; nil for none.
func (l *life) seat(ordinal int) *guard.Member {
	i := slices.IndexFunc(l.seats, func(m guard.Member) bool { return m.PeerURLs[0] == l.names.PeerURL(l.names.Pod(ordinal)) })
	if i < 0 {
		return nil
	}
	return &l.seats[i]
}

// members are etcd's list as it is now.
func (l *life) members() []guard.Member {
	out := slices.Clone(l.seats)
	for i := range out {
		ordinal := l.ordinal(out[i].Name)
		out[i].Healthy = out[i].Started && l.up(ordinal) && uint64(l.diskOf(ordinal).member) == out[i].ID
		if out[i].Healthy {
			out[i].Version = releaseIn(one[*corev1.Pod](l.apiStore, l.names.Pod(ordinal))).String()
		}
	}
	out = append(out, l.strangers...)
	able := func(m guard.Member) bool { return m.Healthy && !m.Learner }
	if !slices.ContainsFunc(out, func(m guard.Member) bool { return able(m) && m.ID == l.leader }) {
		if i := slices.IndexFunc(out, able); i >= 0 {
			l.leader = out[i].ID
		}
	}
	for i := range out {
		out[i].Leader = able(out[i]) && out[i].ID == l.leader
	}
	return out
}

func (l *life) diskOf(ordinal int) *played {
	if claim := l.claim(ordinal); claim != nil {
		return l.disks[string(claim.UID)]
	}
	return &played{}
}

func (l *life) quorate() bool { return guard.CountOf(l.members()).Quorate() }

// config is what the agents read.
func (l *life) config() *agent.Config {
	content := one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap())
	if l.told != nil && l.toldAt == content.ResourceVersion {
		return l.told
	}
	l.told, l.toldAt = &agent.Config{}, content.ResourceVersion
	if err := yaml.Unmarshal([]byte(content.Data[render.ConfigKey]), l.told); err != nil {
		l.t.Fatal(err)
	}
	return l.told
}

// prepare is the agent's look before etcd starts: the reason of its refusal, if any. Its
// verdicts are the product's.
func (l *life) prepare(ordinal int, disk *played) string {
	config := l.config()
	name := l.names.Pod(ordinal)
	f := rejoin.Facts{Ledger: config.Ledger, Self: rejoin.Self{
		Name: name, PeerURLs: []string{l.names.PeerURL(name)}, Ordinal: ordinal, Replicas: config.Cluster.Replicas, ClusterID: config.Cluster.ID,
		Source: len(config.Cluster.Source) > 0, JoinHold: one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap()).Data[agent.JoinHoldFile],
	}, Disk: rejoin.Disk{State: rejoin.NoWAL}}
	var founders []rejoin.Founder
	for _, founder := range config.Cluster.Founders {
		founders = append(founders, rejoin.Founder(founder))
		f.Self.Founder = f.Self.Founder || founder.Name == name
	}
	f.Self.Founding = rejoin.FoundingOf(config.Cluster.Token, founders)
	if disk.member != 0 {
		f.Disk = rejoin.Disk{State: rejoin.HasWAL, MemberID: disk.member, ClusterID: disk.cluster}
	}
	if l.quorate() && l.answers(config) {
		f.Live = rejoin.Live{Answered: true, ClusterID: l.cluster}
		for _, m := range slices.Concat(l.seats, l.strangers) {
			listed := rejoin.Member{ID: rejoin.ID(m.ID), Name: nameIn(m), PeerURLs: m.PeerURLs, Learner: m.Learner}
			if m.Started {
				listed.ClientURLs = []string{"http://" + m.Name}
			}
			f.Live.Members = append(f.Live.Members, listed)
		}
	}
	return l.follow(f, ordinal, disk, len(founders), config.ClientURLs[0])
}

// answers tells whether any member runs that an agent asks.
func (l *life) answers(config *agent.Config) bool {
	for ordinal := range render.MaxOrdinals {
		if l.up(ordinal) {
			return true
		}
	}
	return slices.ContainsFunc(l.strangers, func(m guard.Member) bool {
		return slices.Contains(slices.Concat(config.Cluster.ClientEndpoints, config.Cluster.Source), "http://"+m.Name)
	})
}

func (l *life) follow(f rejoin.Facts, ordinal int, disk *played, founders int, client string) string {
	removed := disk.member != 0 && l.cluster != 0 && !slices.ContainsFunc(l.seats, func(m guard.Member) bool { return m.ID == uint64(disk.member) })
	for {
		v := rejoin.Judge(f)
		disk.port = portOf(client)
		switch v.Action {
		case rejoin.AskApplied:
			f.Applied.Answer = rejoin.No
		case rejoin.AskTombstone:
			f.Tombstone.Answer = rejoin.No
			if removed {
				f.Tombstone.Answer = rejoin.Yes
			}
		case rejoin.AskLog:
			f.Logged.Answer = rejoin.No
		case rejoin.Start:
			return ""
		case rejoin.StartAsFounder:
			disk.cluster, disk.founders = f.Self.Founding.ClusterID, founders
			for id, name := range f.Self.Founding.Members {
				if name == f.Self.Name {
					disk.member = id
				}
			}
			return ""
		case rejoin.StartAsListed:
			disk.cluster, disk.member = l.cluster, rejoin.ID(l.seat(ordinal).ID)
			return ""
		case rejoin.Join:
			if slices.ContainsFunc(l.members(), func(m guard.Member) bool { return m.Learner || !m.Healthy }) {
				return "ErrWaited: join as a learner: etcd takes none now"
			}
			if outside := l.outside(); outside.Shared {
				f.Self.PeerURLs = append(f.Self.PeerURLs, outside.PeerURLs[f.Self.Name]...)
			}
			l.joined++
			disk.wrong = slices.ContainsFunc(l.seats, func(m guard.Member) bool { return m.ID == l.leader && l.diskOf(l.ordinal(m.Name)).wrong })
			l.seats = append(l.seats, guard.Member{ID: l.joined, Name: f.Self.Name, PeerURLs: f.Self.PeerURLs, Learner: true})
			disk.cluster, disk.member = l.cluster, rejoin.ID(l.joined)
			return ""
		case rejoin.Wait:
			return "ErrWaited: waited for too long: " + v.Reason + reportedFields(f, v)
		default:
			return agent.Name(v.Err) + ": " + v.Reason + reportedFields(f, v)
		}
	}
}

// reportedFields returns the end of the agent's termination message.
func reportedFields(f rejoin.Facts, v rejoin.Verdict) string {
	var lost rejoin.ID
	if i := slices.IndexFunc(f.Live.Members, f.Mine); i >= 0 && agent.Name(v.Err) == string(agent.CauseDiskLost) && v.By == rejoin.ByList {
		lost = f.Live.Members[i].ID
	}
	return ` [disk="` + string(f.Disk.State) + `" cluster=` + f.Disk.ClusterID.String() + " member=" + lost.String() + "]"
}

func portOf(text string) string {
	u, err := url.Parse(strings.ReplaceAll(text, "{name}", "name"))
	if err != nil {
		return ""
	}
	return u.Port()
}

// form lets founders form their cluster, members start, and learners become voters.
func (l *life) form() {
	if l.cluster == 0 {
		l.found()
	}
	for i := range l.seats {
		m := &l.seats[i]
		ordinal := l.ordinal(m.Name)
		if !l.up(ordinal) || uint64(l.diskOf(ordinal).member) != m.ID {
			continue
		}
		if m.Learner && m.Started && l.quorate() {
			m.Learner = false
		}
		m.Started = true
	}
	l.rise()
}

// rise lets the cluster version follow the members once all run a newer minor.
func (l *life) rise() {
	var lowest guard.Release
	for _, m := range l.members() {
		release := guard.ReleaseOf(m.Version)
		if !release.Known() {
			return
		}
		if !lowest.Known() || release.Compare(lowest) < 0 {
			lowest = release
		}
	}
	if lowest.Known() && lowest.Minor > l.version.Minor {
		l.version = minorOf(lowest)
	}
}

func (l *life) found() {
	for ordinal := range render.MaxOrdinals {
		disk := l.diskOf(ordinal)
		if !l.up(ordinal) || disk.founders == 0 {
			continue
		}
		together := 0
		for other := range disk.founders {
			if l.up(other) && l.diskOf(other).cluster == disk.cluster {
				together++
			}
		}
		if together < guard.Quorum(disk.founders) {
			continue
		}
		l.cluster = disk.cluster
		for id, name := range rejoin.FoundingOf("main", l.names.InitialMembers(disk.founders)).Members {
			l.seats = append(l.seats, guard.Member{ID: uint64(id), Name: name, PeerURLs: []string{l.names.PeerURL(name)}})
		}
		slices.SortFunc(l.seats, func(a, b guard.Member) int { return strings.Compare(a.Name, b.Name) })
		return
	}
}

// dial reaches the members that listen at these endpoints. A Service leads to those that
// are ready, at whichever port they have.
func (l *life) dial(_ context.Context, o etcdclient.Options) (Cluster, error) {
	for ordinal := range render.MaxOrdinals {
		if !l.up(ordinal) {
			continue
		}
		pod := one[*corev1.Pod](l.apiStore, l.names.Pod(ordinal))
		for _, endpoint := range o.Endpoints {
			byName := strings.Contains(endpoint, "//"+pod.Name+".") && portOf(endpoint) == l.diskOf(ordinal).port
			if byName || endpoint == l.now().ServiceURL() && conditions.IsPodReady(pod) || endpoint == "http://"+pod.Name {
				return livingEtcd{l: l, reached: true}, nil
			}
		}
	}
	for _, m := range l.strangers {
		if slices.Contains(o.Endpoints, "http://"+m.Name) {
			return livingEtcd{l: l, reached: true}, nil
		}
	}
	return livingEtcd{l: l, reached: false}, nil
}

// livingEtcd is the life's etcd, as a connection to it.
type livingEtcd struct {
	idleEtcd
	l       *life
	reached bool
}

// errSilent is what gRPC returns for a call to a member that has no quorum.
var errSilent = status.Error(codes.DeadlineExceeded, "context deadline exceeded")

func (e livingEtcd) View(context.Context) (*etcdclient.View, error) {
	if !e.reached || !e.l.quorate() {
		return nil, errSilent
	}
	v := &etcdclient.View{ClusterID: uint64(e.l.cluster), Members: e.l.members(), ClientURLs: map[uint64][]string{}, Complaints: map[uint64]string{}, ClusterVersion: e.l.version.String()}
	for i, m := range v.Members {
		v.ClientURLs[m.ID] = []string{"http://" + m.Name}
		v.Members[i].Name = nameIn(m)
		if m.Started && !m.Healthy {
			v.Complaints[m.ID] = errSilent.Error()
		}
	}
	return v, nil
}

// nameIn is a member's name in the list: who joined has none before it has started.
func nameIn(m guard.Member) string {
	if !m.Started && m.Learner {
		return ""
	}
	return m.Name
}

func (e livingEtcd) Remove(_ context.Context, id uint64) error {
	if !e.reached || !e.l.quorate() {
		return errSilent
	}
	gone := func(m guard.Member) bool { return m.ID == id }
	e.l.seats, e.l.strangers = slices.DeleteFunc(e.l.seats, gone), slices.DeleteFunc(e.l.strangers, gone)
	return nil
}

func (e livingEtcd) MoveLeader(_ context.Context, to uint64) error {
	if e.l.moveFailure == nil {
		e.l.leader = to
	}
	return e.l.moveFailure
}

func (livingEtcd) Lock(context.Context) (func() error, error) {
	return func() error { return nil }, nil
}

func (livingEtcd) Close() error { return nil }
