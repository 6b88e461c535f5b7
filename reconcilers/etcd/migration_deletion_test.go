package etcd

import (
	"errors"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// This file tests the deletion of an Etcd that shares its cluster.

// deleteEtcd deletes the Etcd with the finalizers of a propagation policy.
func (l *life) deleteEtcd(finalizers ...string) {
	e := l.etcd()
	e.DeletionTimestamp, e.Finalizers = &metav1.Time{Time: l.clock.Now()}, append(e.Finalizers, finalizers...)
	put(l.apiStore, e)
}

func (l *life) deleteNamespace() {
	l.apiStore.quotaErr = errors.New("unable to create new content in namespace plant because it is being terminated")
	put(l.apiStore, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "plant", DeletionTimestamp: &metav1.Time{Time: l.clock.Now()}}})
}

// isReleasedWithin reports whether the Etcd loses its finalizer within so many passes of 15 s.
func (l *life) isReleasedWithin(passes int) bool {
	for range passes {
		if l.passWithQuorum(1); !slices.Contains(l.etcd().Finalizers, v1alpha1.FinalizerEtcd) {
			return true
		}
	}
	return false
}

func (l *life) hasAbandonedMembers() bool {
	return strings.Contains(strings.Join(l.story, "\n"), v1alpha1.EventMembersAbandoned)
}

func TestDeletedEtcdLeavesItsSource(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for name, remove := range map[string]func(*life){
			"foreground":             func(l *life) { l.deleteEtcd(metav1.FinalizerDeleteDependents) },
			"namespace without Etcd": (*life).deleteNamespace,
			"full database": func(l *life) {
				l.alterEtcd(raiseNoSpace, errors.New("database space exceeded"))
				l.deleteEtcd()
			},
			"corrupt member": func(l *life) {
				l.alterEtcd(raiseCorrupt(l.seats[0].ID), errors.New("corrupt cluster"))
				l.deleteEtcd()
			},
			"stopped writes": func(l *life) {
				l.alterEtcd(func(v *etcdclient.View) { v.Frozen = true }, errors.New("database space exceeded"))
				l.deleteEtcd()
			},
			"ConfigMap that cannot be written": func(l *life) {
				configMap := one[*corev1.ConfigMap](l.apiStore, l.names.ConfigMap())
				configMap.OwnerReferences = nil
				put(l.apiStore, configMap)
				l.deleteEtcd()
			},
		} {
			t.Run(name, func(t *testing.T) {
				l := newJoinedLife(t, partner)
				if remove(l); !l.isReleasedWithin(20) || len(l.seats) > 0 || l.hasAbandonedMembers() {
					l.fatal("the members have not left")
				}
			})
		}
	})
}

func TestOrphaningDeletionKeepsSharedMembers(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newJoinedLife(t, partner)
		if l.deleteEtcd(metav1.FinalizerOrphanDependents); !l.isReleasedWithin(1) || len(l.seats) != 3 || !l.hasAbandonedMembers() {
			l.fatal("the Etcd has not gone at once, with a warning and without its members")
		}
	})
}

func TestBlockedDeletionIsBounded(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		for name, tc := range map[string]struct {
			remove func(*life)
			ends   bool
		}{
			"foreground": {func(l *life) { l.deleteEtcd(metav1.FinalizerDeleteDependents) }, true},
			"namespace":  {(*life).deleteNamespace, true},
			"background": {func(l *life) { l.deleteEtcd() }, false},
		} {
			t.Run(name, func(t *testing.T) {
				l := newJoinedLife(t, partner)
				l.alterEtcd(func(*etcdclient.View) {}, etcdclient.ErrLocked)
				if tc.remove(l); l.isReleasedWithin(39) {
					l.fatal("the Etcd has gone before its progress deadline")
				}
				if l.isReleasedWithin(3) != tc.ends || l.hasAbandonedMembers() != tc.ends {
					l.fatal("the progress deadline has the wrong effect")
				}
			})
		}
	})
}

func TestDeletionDuringTheJoinStopsThePods(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newJoiningLife(t, partner)
		l.passWithQuorum(1)
		// An unhealthy member makes etcd refuse learners, so every agent is waiting for its turn.
		l.seats, l.disks = nil, map[string]*played{}
		for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
			l.disks[string(claim.UID)] = &played{}
		}
		l.strangers[0].Healthy = false
		if l.deleteEtcd(); !l.isReleasedWithin(10) {
			l.fatal("the Etcd has not gone")
		}
		if *one[*appsv1.StatefulSet](l.apiStore, "main").Spec.Replicas != 0 || len(l.memberPods()) > 0 ||
			slices.ContainsFunc(l.members(), func(m guard.Member) bool { return m.Learner }) {
			l.fatal("a pod can still join")
		}
	})
}
