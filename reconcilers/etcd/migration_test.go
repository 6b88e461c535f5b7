package etcd

import (
	"context"
	"errors"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/testing/edits"
)

func newJoiningLife(t *testing.T, partner visibility) *life {
	return newJoiningLifeOf(t, 3, 3, partner)
}

func newJoiningLifeOf(t *testing.T, replicas int32, sources int, partner visibility) *life {
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: &replicas, Storage: v1alpha1.StorageSpec{Size: new(resource.MustParse("8Gi"))}})
	l.joins(sources, "3.6.16")
	l.shareWith("source", partner)
	return l
}

func newJoinedLife(t *testing.T, partner visibility) *life {
	l := newJoiningLife(t, partner)
	if broken := l.settle(); broken != "" || len(l.seats) != 3 {
		l.fatal("the members have not joined: " + broken)
	}
	return l
}

// alteredEtcd changes the member lists of a cluster, and may refuse its lock.
type alteredEtcd struct {
	Cluster
	alter   func(*etcdclient.View)
	lockErr error
}

func (e alteredEtcd) View(ctx context.Context) (*etcdclient.View, error) {
	view, err := e.Cluster.View(ctx)
	if err == nil {
		e.alter(view)
	}
	return view, err
}

func (e alteredEtcd) Lock(context.Context) (func() error, error) {
	return func() error { return nil }, e.lockErr
}

func (l *life) alterEtcd(alter func(*etcdclient.View), lockErr error) {
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		cluster, err := l.dial(ctx, o)
		return alteredEtcd{cluster, alter, lockErr}, err
	}
}

func raiseNoSpace(v *etcdclient.View) {
	v.Alarms = map[uint64][]string{v.Members[0].ID: {"NOSPACE"}}
}

func raiseCorrupt(member uint64) func(*etcdclient.View) {
	return func(v *etcdclient.View) { v.Alarms = map[uint64][]string{member: {"CORRUPT"}} }
}

func TestSourceIsCheckedBeforeTheJoin(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for want, alter := range map[string]func(*etcdclient.View){
			"is unhealthy":                     func(v *etcdclient.View) { v.Members[1].Healthy = false },
			"is a learner":                     func(v *etcdclient.View) { v.Members[1].Learner = true },
			"has never started":                func(v *etcdclient.View) { v.Members[1].Started = false },
			"Quorate cannot check source-1":    func(v *etcdclient.View) { v.Members[1].Healthy, v.Unlocated = false, []string{"source-1"} },
			"It has the alarm NOSPACE.":        raiseNoSpace,
			"A restore has stopped its writes": func(v *etcdclient.View) { v.Frozen = true },
			"this Etcd's quota of 2.0 GiB":     func(v *etcdclient.View) { v.Members[1].DatabaseSize = 2 << 30 },
			"twice on a volume of 8.0 GiB":     func(v *etcdclient.View) { v.Members[1].DatabaseSize = 5 << 30 },
			"under this Etcd's peer URLs": func(v *etcdclient.View) {
				v.Members[1].Name, v.Members[1].PeerURLs = "main-0", []string{"http://main-0.main-peer.plant.svc:2380"}
			},
			"peer URLs use TLS, but this Etcd's": func(v *etcdclient.View) {
				for i := range v.Members {
					v.Members[i].PeerURLs = []string{"https://" + v.Members[i].Name}
				}
			},
		} {
			t.Run(want, func(t *testing.T) {
				l := newJoiningLife(t, partner)
				l.alterEtcd(alter, nil)
				l.passWithQuorum(3)
				if status := l.etcd().Status; len(l.seats) > 0 || status.ClusterID != "" || len(status.LastErrors) != 1 ||
					status.LastErrors[0].Code != v1alpha1.ErrSourceNotReady || !strings.Contains(status.LastErrors[0].Description, want) {
					l.fatal("the join is not refused for that reason")
				}
				l.r.Dial = l.dial
				if broken := l.settle(); broken != "" || len(l.seats) != 3 {
					l.fatal("the members have not joined the repaired source: " + broken)
				}
			})
		}
	})
}

func TestEtcdWithDisputedDataIsNotJoined(t *testing.T) {
	l := newJoiningLife(t, invisible)
	source := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "source", UID: "source"}}
	source.Status.ClusterID, source.Status.Repair.DataDisputed = etcdclient.FormatID(uint64(l.cluster)), true
	put(l.apiStore, source)
	if l.passWithQuorum(3); len(l.seats) > 0 {
		l.fatal("a member has joined")
	}
	l.wantError(v1alpha1.ErrSourceNotReady, "Its members have different data")
}

func TestClusterIsSharedFromTheFirstPodToTheLastSourceMember(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newJoiningLife(t, partner)
		isShared := func() bool {
			return meta.IsStatusConditionTrue(l.etcd().Status.Conditions, v1alpha1.ConditionClusterShared)
		}
		for range 10 {
			if l.pass(); !isShared() {
				l.fatal("the cluster does not count as shared")
			}
		}
		l.mustChange(newGate(t), edits.Sources(l.source))
		if broken := l.settle(); broken != "" || isShared() {
			l.fatal("the cluster counts as shared after the migration: " + broken)
		}
	})
}

func TestOnlyTheCorruptSourceMemberIsRemovedWithoutTheLock(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for corrupt, left := range []int{2, 3} {
			l := newJoinedLife(t, partner)
			l.alterEtcd(raiseCorrupt(l.strangers[corrupt].ID), errors.New("corrupt cluster"))
			l.mustChange(newGate(t), edits.Sources(l.source, l.source.Members[1:]...))
			if l.passWithQuorum(10); len(l.strangers) != left {
				l.fatal("the wrong number of source members is left")
			}
		}
	})
}

// newSourceLife returns an Etcd that two members of an Etcd with the same name have joined.
func newSourceLife(t *testing.T, partner visibility) *life {
	l := settledLife(t, 3)
	l.joinedBy("main", 2, partner)
	return l
}

func TestSourceDoesNotHibernate(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newSourceLife(t, partner)
		if l.passWithQuorum(1); l.change(newGate(t), []edits.Edit{edits.Replicas(0)}) {
			l.fatal("admission allows the hibernation")
		}
		l.edit(func(spec *v1alpha1.EtcdSpec) { spec.Replicas = new(int32(0)) })
		l.passWithQuorum(3)
		l.wantStatus("Hibernation is blocked.", "Set spec.replicas back to 3")
		l.strangers = nil
		if l.pass(); *one[*appsv1.StatefulSet](l.apiStore, "main").Spec.Replicas != 0 {
			l.fatal("the Etcd does not hibernate after the others have left")
		}
	})
}

func TestSourceWithTheJoinersNameIsNotRestored(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newSourceLife(t, partner)
		op := l.restore(l.withBackup().add(1, nil))
		l.passWithQuorum(1)
		l.wantPhase(op, v1alpha1.PhasePaused, "shares its cluster")
	})
}

// loseMemberList makes every call of the manager time out.
func (l *life) loseMemberList() {
	l.r.Dial = func(context.Context, etcdclient.Options) (Cluster, error) {
		return livingEtcd{l: l, reached: false}, nil
	}
}

func TestJoinerCanBeRestoredOnceItsSourceHasLeft(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for name, hasLeft := range map[string]bool{"the source has left": true, "the source is listed": false} {
			t.Run(name, func(t *testing.T) {
				l := newJoinedLife(t, partner)
				if hasLeft {
					l.strangers = nil
				}
				l.passWithQuorum(2)
				l.loseMemberList()
				l.passWithQuorum(2)
				if blocked := guard.PlanRecovery(l.etcd(), v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore}).Blocked; (blocked == "") != hasLeft {
					l.fatal("the plan is wrong: " + blocked)
				}
			})
		}
	})
}

// addPartner stores the Etcd of the other members.
func (l *life) addPartner() *v1alpha1.Etcd {
	partner := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "partner", UID: "partner"}}
	partner.Status.ClusterID = l.etcd().Status.ClusterID
	partner.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionClusterShared, Status: metav1.ConditionTrue}}
	put(l.apiStore, partner)
	return partner
}

// newLifeWithUnstartedMember returns an Etcd after an etcdctl member add that no member has followed.
func newLifeWithUnstartedMember(t *testing.T) *life {
	l := settledLife(t, 3)
	l.strangers = []guard.Member{{ID: 1, PeerURLs: []string{"http://typo.example.com:2380"}}}
	return l
}

func TestUnstartedMemberBlocksARestoreOnlyIfAnEtcdIsJoining(t *testing.T) {
	for name, isJoining := range map[string]bool{"added by mistake": false, "added by an Etcd": true} {
		t.Run(name, func(t *testing.T) {
			l := newLifeWithUnstartedMember(t)
			if isJoining {
				l.addPartner()
			}
			l.passWithQuorum(2)
			l.loseMemberList()
			l.passWithQuorum(2)
			if meta.IsStatusConditionTrue(l.etcd().Status.Conditions, v1alpha1.ConditionClusterShared) != isJoining {
				l.fatal("the condition ClusterShared is wrong")
			}
			if blocked := guard.PlanRecovery(l.etcd(), v1alpha1.EtcdOperationSpec{Kind: v1alpha1.OperationRestore}).Blocked; (blocked != "") != isJoining {
				l.fatal("the plan is wrong: " + blocked)
			}
		})
	}
}

func TestUnstartedMemberDoesNotBlockHibernation(t *testing.T) {
	l := newLifeWithUnstartedMember(t)
	l.passWithQuorum(2)
	l.mustChange(newGate(t), edits.Replicas(0))
	if l.pass(); *one[*appsv1.StatefulSet](l.apiStore, "main").Spec.Replicas != 0 {
		l.fatal("the Etcd does not hibernate")
	}
}

func TestMembersAreAbandonedOnlyOnceTheirEtcdIsGone(t *testing.T) {
	l := newSourceLife(t, invisible)
	partner := l.addPartner()
	l.passWithQuorum(1)
	// This is what a source sees once its last member is removed.
	partner.Status.Conditions = nil
	put(l.apiStore, partner)
	l.loseMemberList()
	if l.passWithQuorum(2); l.hasAbandonedMembers() {
		l.fatal("a finished migration counts as a deletion")
	}
	l.drop(partner)
	l.passWithQuorum(1)
	l.wantError(v1alpha1.ErrMembersAbandoned, "--recover-quorum")
}

func TestAdviceForAbandonedMembers(t *testing.T) {
	for name, tc := range map[string]struct {
		start      func(*testing.T, visibility) *life
		afterTheID string
	}{
		"the joiner is gone": {newSourceLife, ", and without spec.etcd.bootstrapWithExistingCluster. Once the quorum is back, delete it with --cascade=orphan and create it from its original manifest"},
		"the source is gone": {newJoinedLife, ". (2) If they do not, make sure that their pods are gone. " +
			"(3) Once their pods are gone for good, run: quorate restore etcd main -n plant --recover-quorum"},
	} {
		t.Run(name, func(t *testing.T) {
			l := tc.start(t, invisible)
			partner := l.addPartner()
			l.passWithQuorum(1)
			l.drop(partner)
			l.loseMemberList()
			l.passWithQuorum(1)
			l.wantError(v1alpha1.ErrMembersAbandoned, "spec.storage.adoptClusterID set to "+string(l.etcd().Status.ClusterID)+tc.afterTheID)
		})
	}
}
