package etcd

import (
	"context"
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// visibility says whether the manager's cache has the Etcd on the other side of a shared cluster.
type visibility bool

const visible, invisible visibility = true, false

func withEachPartner(t *testing.T, test func(*testing.T, visibility)) {
	t.Run("visible partner", func(t *testing.T) { test(t, visible) })
	t.Run("invisible partner", func(t *testing.T) { test(t, invisible) })
}

// shareWith returns the Etcd of the strangers, and stores it if it is visible.
func (l *life) shareWith(name string, partner visibility) *v1alpha1.Etcd {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{
		Namespace: "other", Name: name, UID: "other", Annotations: map[string]string{v1alpha1.AnnotationAllowJoinFrom: "plant"},
	}}
	e.Status.ClusterID = etcdclient.FormatID(uint64(l.cluster))
	e.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionClusterShared, Status: metav1.ConditionTrue}}
	if partner == visible {
		l.apiStore.objects[keyOf(e, "other")] = e // The store knows no namespaces.
	}
	return e
}

// joinedBy adds the members of an Etcd in another namespace. The manager learns their health only if it can locate them.
func (l *life) joinedBy(name string, members int, partner visibility) {
	names := render.Names{Etcd: l.shareWith(name, partner)}
	names.Etcd.Status.SourceEndpoints = []v1alpha1.URL{v1alpha1.URL(l.now().ServiceURL())}
	for i := range members {
		m := stranger(names.Pod(i), l.members()[0].Version)
		m.PeerURLs = []string{names.PeerURL(m.Name)}
		l.strangers = append(l.strangers, m)
	}
	l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
		cluster, err := l.dial(ctx, o)
		return alteredEtcd{Cluster: cluster, alter: func(v *etcdclient.View) {
			for i, m := range v.Members {
				if len(o.Locate(m, []string{names.ClientURL(m.Name)})) == 0 {
					v.Members[i].Healthy, v.Members[i].Leader, v.ClientURLs[m.ID] = false, false, nil
					v.Unlocated, v.Complaints[m.ID] = append(v.Unlocated, m.Name), etcdclient.UnknownAddress
				}
			}
		}}, err
	}
}

// removeOwn plays the other side, which removes members of this Etcd.
func (l *life) removeOwn(names ...string) {
	l.seats = slices.DeleteFunc(l.seats, func(m guard.Member) bool { return slices.Contains(names, m.Name) })
}

// foreignInLog is what the agent of a disk reports about the strangers.
func (l *life) foreignInLog(disk *played) (foreign []agent.ForeignMember) {
	if disk.hasOldAgent {
		return nil
	}
	for _, m := range l.strangers {
		foreign = append(foreign, agent.ForeignMember{ID: m.ID, Answers: m.Healthy, Silent: !m.Healthy})
	}
	return foreign
}
