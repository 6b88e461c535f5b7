package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/pemcerts"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// move is one side of a move. Its strangers are in another Kubernetes cluster.
type move struct {
	*life
	// unreached is a member whose peer port the agents cannot reach, even if it is healthy.
	unreached uint64
}

func newMove(t *testing.T) move {
	m := move{life: newLife(t, 1, v1alpha1.EtcdSpec{
		Replicas: new(int32(3)), Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("8Gi"))}, Etcd: &v1alpha1.EtcdConfig{TLS: &v1alpha1.ManagedTLS{}},
	})}
	m.r.agents = m
	return m
}

func newMoveTarget(t *testing.T, partner visibility) move {
	m := newMove(t)
	m.joins(3, "3.6.16")
	m.shareWith("source", partner)
	for i, s := range m.strangers {
		m.strangers[i].PeerURLs = append(m.strangers[i].PeerURLs, "https://"+s.Name)
	}
	m.advertise("new")
	return m
}

// newMoveSource returns an Etcd that has been joined by so many members.
func newMoveSource(t *testing.T, joined int, partner visibility) move {
	m := newMove(t)
	m.advertise("old")
	m.run(8)
	m.joinedBy("moved", joined, partner)
	m.run(1)
	return m
}

// advertise gives each member a URL in a domain, or none if that is empty. No URL in the domain "wrong" leads to its member.
func (m move) advertise(domain string) {
	var urls v1alpha1.AdditionalPeerURLs
	for i := range 3 {
		urls = append(urls, v1alpha1.MemberPeerURLs{MemberName: m.names.Pod(i), URLs: []v1alpha1.URL{v1alpha1.URL(fmt.Sprintf("https://m%d.%s.example.com:2380", i, domain))}})
	}
	m.edit(func(spec *v1alpha1.EtcdSpec) {
		spec.Etcd.AdditionalAdvertisePeerURLs = &urls
		if domain == "" {
			spec.Etcd.AdditionalAdvertisePeerURLs = nil
		}
	})
}

func (m move) setLink(works bool) {
	for i := range m.strangers {
		m.strangers[i].Healthy = works
	}
}

func (l *life) outside() (out agent.Outside) {
	_ = json.Unmarshal([]byte(one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap()).Data[agent.OutsideFile]), &out) // Most Etcds have no such file.
	return out
}

func (m move) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Path != "/peers" {
		return m.life.RoundTrip(request)
	}
	name, _, _ := strings.Cut(request.URL.Host, ".")
	report := agent.PeersReport{Name: name, Voters: map[uint64]bool{}, Verified: m.outside().PeerURLs[name]}
	if strings.Contains(fmt.Sprint(report.Verified), "wrong") {
		report.Verified, report.Unverified = nil, "another member answers"
	}
	for _, member := range m.members() {
		report.Voters[member.ID] = member.Healthy && member.ID != m.unreached
	}
	recorder := httptest.NewRecorder()
	err := json.NewEncoder(recorder).Encode(report)
	return recorder.Result(), err
}

func (e livingEtcd) SetPeerURLs(_ context.Context, id uint64, urls []string) error {
	e.l.seats[slices.IndexFunc(e.l.seats, func(m guard.Member) bool { return m.ID == id })].PeerURLs = urls
	return nil
}

func (m move) isReleased() bool {
	return m.etcd().DeletionTimestamp != nil && !slices.Contains(m.etcd().Finalizers, v1alpha1.FinalizerEtcd)
}

// run checks after each pass that no step has cost the quorum, and that the members accept connections at each voter's URLs.
func (m move) run(passes int) {
	m.t.Helper()
	for i := 0; i < passes && !m.isReleased(); i++ {
		if m.pass(); m.broken != "" {
			m.fatal(m.broken)
		}
		certificate := pemcerts.Parse(one[*corev1.Secret](m.apiStore, m.names.IssuedSecret("peer")).Data[corev1.TLSCertKey])[0]
		for _, seat := range m.seats {
			for _, u := range seat.PeerURLs[1:] {
				host := strings.TrimSuffix(strings.TrimPrefix(u, "https://"), ":2380")
				if !seat.Learner && (certificate.VerifyHostname(host) != nil || m.config().Etcd["PeerTLSInfo"] == nil) {
					m.fatal("the members do not support " + u)
				}
			}
		}
	}
}

func (m move) wantAdvertised(domain string, members int) {
	m.t.Helper()
	if strings.Count(fmt.Sprint(m.seats), domain+".example.com") != members || len(m.etcd().Status.AdditionalPeerURLs) != members {
		m.fatal(fmt.Sprintf("want %d members with a URL in %q, got %v and the status %v", members, domain, m.seats, m.etcd().Status.AdditionalPeerURLs))
	}
}

func TestPeerURLsAreAddedAndRemoved(t *testing.T) {
	m := newMove(t)
	m.run(5)
	options := m.pod(0).Annotations[render.OptionsAnnotation]
	m.advertise("wrong")
	m.run(15)
	m.wantAdvertised("", 0)
	m.wantError(v1alpha1.ErrPeerURLs, "another member answers")
	wantNoRestart := m.unchanged(0, 1, 2)
	m.advertise("old")
	m.run(5)
	m.wantAdvertised("old", 3)
	m.wantReady()
	wantNoRestart()
	m.advertise("")
	m.run(15)
	m.wantAdvertised("", 0)
	if m.wantReady(); m.pod(0).Annotations[render.OptionsAnnotation] != options {
		m.fatal("the members do not check source addresses again")
	}
}

func TestPeerURLsStayWhileOthersNeedThem(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		m := newMoveSource(t, 2, partner)
		m.advertise("")
		m.run(5)
		m.wantAdvertised("old", 3)
		m.wantError(v1alpha1.ErrPeerURLs, "Put them back")
	})
}

func TestPeerURLsOfALearnerAreCorrected(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		m := newMoveTarget(t, partner)
		m.run(1)
		first := m.seats[0].ID
		m.diskOf(0).frozenPod = m.pod(0).UID
		m.advertise("corrected")
		m.run(20)
		if m.wantAdvertised("corrected", 3); m.seat(0).ID == first {
			m.fatal("the learner has not joined again")
		}
	})
}

func TestMoveToANamesakeIsRefused(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		m := newMoveTarget(t, partner)
		m.strangers[1].Name, m.strangers[1].PeerURLs = "main-1", []string{m.names.PeerURL("main-1"), "https://m1.old.example.com:2380"}
		m.run(3)
		if m.wantError(v1alpha1.ErrSourceNotReady, "another name or in another namespace"); len(m.memberPods()) > 0 {
			m.fatal("a pod has started")
		}
		m.advertise("")
		m.run(1)
		m.wantError(v1alpha1.ErrSourceNotReady, "Its members have the same DNS names")
	})
}

func TestMoveReportsABrokenLink(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for joined, code := range map[int]v1alpha1.ErrorCode{2: v1alpha1.ErrPeerURLs, 3: v1alpha1.ErrListMembers} {
			m := newMoveSource(t, joined, partner)
			m.setLink(false)
			m.run(2)
			m.wantError(code, "link between")
			m.setLink(true)
			m.run(3)
			m.wantReady()
		}
	})
}

// The link breaks before each step of a deletion in turn, and for longer than the progress deadline.
func TestMoveKeepsTheQuorumThroughADeletion(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for side, start := range map[string]func(*testing.T) move{
			"source": func(t *testing.T) move { return newMoveSource(t, 3, partner) },
			"target": func(t *testing.T) move { m := newMoveTarget(t, partner); m.run(10); return m },
		} {
			for steps := range 9 {
				t.Run(fmt.Sprint(side, steps), func(t *testing.T) {
					m := start(t)
					m.deleteEtcd(metav1.FinalizerDeleteDependents)
					if m.run(steps); steps == 8 && len(m.seats) > 0 {
						m.fatal("the members have not left over a working link")
					}
					m.setLink(false)
					m.run(45)
					m.setLink(true)
					if m.run(20); !m.isReleased() || len(m.seats) > 0 {
						m.fatal("the Etcd has not gone, or has left members behind")
					}
				})
			}
		}
	})
}

// Agents join and promote without the manager, and a namesake's members have the same names, so the last list proves nothing.
func TestMoveDeletionDoesNotRelyOnTheLastList(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for name, outdate := range map[string]func([]v1alpha1.EtcdMember) []v1alpha1.EtcdMember{
			"before the join": func(all []v1alpha1.EtcdMember) []v1alpha1.EtcdMember {
				return slices.DeleteFunc(all, func(m v1alpha1.EtcdMember) bool { return strings.HasPrefix(m.Name, "main-") })
			},
			"of namesakes": func([]v1alpha1.EtcdMember) []v1alpha1.EtcdMember {
				return []v1alpha1.EtcdMember{{Name: "main-0", Role: v1alpha1.RoleVoter}, {Name: "main-2", Role: v1alpha1.RoleVoter}}
			},
		} {
			t.Run(name, func(t *testing.T) {
				m := newMoveTarget(t, partner)
				m.run(10)
				m.setLink(false)
				e := m.etcd()
				e.Status.Members = outdate(e.Status.Members)
				put(m.apiStore, e)
				m.deleteEtcd()
				if m.run(45); m.isReleased() {
					m.fatal("the Etcd has abandoned its voters")
				}
			})
		}
	})
}

func TestMoveCanBeGivenUp(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for _, joined := range []int{2, 3} {
			m := newMoveSource(t, joined, partner)
			m.setLink(false)
			m.deleteEtcd()
			if m.run(45); joined == 3 {
				m.wantStatus("unset spec.etcd.additionalAdvertisePeerURLs")
			}
			m.advertise("")
			if m.run(1); !m.isReleased() {
				m.fatal("the Etcd has not gone")
			}
		}
	})
}

func TestMoveReportsBrokenPeerPortsOfHealthyMembers(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		m := newMoveTarget(t, partner)
		m.run(10)
		m.r.agents = move{life: m.life, unreached: m.strangers[0].ID}
		m.run(1)
		m.wantError(v1alpha1.ErrPeerURLs, "link between")
		m.wantStatus(string(etcdclient.FormatID(m.strangers[0].ID)), "etcdctl member remove")
	})
}

// The link breaks before each step of the move in turn.
func TestMoveEndsDespiteABrokenLink(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for cut := range 18 {
			m := newMoveTarget(t, partner)
			for step := range 35 {
				if step == cut {
					m.setLink(false)
					m.run(10)
					m.setLink(true)
				}
				if m.run(1); m.isReady() {
					m.edit(func(spec *v1alpha1.EtcdSpec) { spec.Etcd.BootstrapWithExistingCluster = nil })
				}
			}
			m.wantAdvertised("new", 3)
			if m.wantReady(); len(m.strangers) > 0 {
				m.fatal("source members are left")
			}
		}
	})
}
