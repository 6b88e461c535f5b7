package etcd

import (
	"bytes"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/certs"
	"github.com/quorate/quorate/internal/base/pemcerts"
)

func TestDrainsWaitWhileForeignVotersAreDown(t *testing.T) {
	for name, prepare := range map[string]func(move){
		"running": func(move) {},
		"paused":  func(m move) { m.edit(func(spec *v1alpha1.EtcdSpec) { spec.Paused = true }) },
	} {
		t.Run(name, func(t *testing.T) {
			withEachPartner(t, func(t *testing.T, partner visibility) {
				m := newMoveSource(t, 2, partner)
				m.wantBudget(map[visibility]int{visible: 2, invisible: 3}[partner])
				prepare(m)
				m.setLink(false)
				m.run(1)
				m.wantBudget(3)
				m.wantStatus("Node drains wait", "kubectl annotate -n plant pod/NAME quorate.dev/skip-protection=true")
				for _, ordinal := range []int{1, 2} { // Three members alone could spare only the first.
					metav1.SetMetaDataAnnotation(&m.pod(ordinal).ObjectMeta, v1alpha1.AnnotationSkipProtection, "true")
					m.run(1)
					m.wantBudget(2, "main-1")
				}
				m.strangers = nil
				m.run(1)
				m.wantBudget(2)
				m.wantNotTrue(v1alpha1.ConditionDrainsBlocked)
			})
		})
	}
}

func TestBudgetOfADeletedEtcdFollowsTheOtherSide(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		m := newMoveSource(t, 2, partner)
		m.deleteEtcd()
		m.setLink(false)
		m.run(1)
		m.wantBudget(3)
	})
}

// Of six voters, five are healthy. The other side may evict one of its four, so this side cannot restart its only one.
func TestRestartLeavesRoomForTheOtherSidesEviction(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newJoiningLifeOf(t, 1, 5, partner)
		l.passWithQuorum(8)
		l.strangers[4].Healthy = false
		pod := l.pod(0).UID
		l.edit(func(spec *v1alpha1.EtcdSpec) { spec.Etcd.Version = "3.6.17" })
		l.passWithQuorum(6)
		if l.wantStatus("if the other side evicted a pod"); l.pod(0).UID != pod {
			l.fatal("the pod was restarted")
		}
		l.strangers[4].Healthy = true
		if l.passWithQuorum(4); l.pod(0).UID == pod {
			l.fatal("the pod is not restarted although all voters are healthy")
		}
	})
}

func TestSourcesNamespaceIsDeletedAfterTheHandover(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		m := newMoveSource(t, 3, partner)
		m.seats = nil
		m.loseMemberList()
		m.deleteNamespace()
		m.apiStore.podErr = m.apiStore.quotaErr
		if !m.isReleasedWithin(4) || m.hasAbandonedMembers() {
			m.fatal("the deletion does not end cleanly")
		}
	})
}

func TestCARotationWaitsWhileTheClusterIsShared(t *testing.T) {
	for want, start := range map[string]func(move, *corev1.Secret){
		"certificates are still renewed": func(_ move, ca *corev1.Secret) {
			metav1.SetMetaDataAnnotation(&ca.ObjectMeta, certs.AnnotationRotate, "now")
		},
		"has lost its CA": func(m move, ca *corev1.Secret) { m.drop(ca) },
	} {
		t.Run(want, func(t *testing.T) {
			withEachPartner(t, func(t *testing.T, partner visibility) {
				m := newMoveSource(t, 3, partner)
				signer := func() []byte {
					return pemcerts.Parse(one[*corev1.Secret](m.apiStore, m.names.IssuedSecret("peer")).Data[corev1.TLSCertKey])[0].AuthorityKeyId
				}
				passTwoDays := func() {
					m.run(10)
					m.clock.SetTime(m.clock.Now().Add(48 * time.Hour))
					m.run(2)
				}
				shared := signer()
				start(m, one[*corev1.Secret](m.apiStore, m.names.PeerCASecret()))
				m.run(1)
				m.wantStatus("The rotation of a CA waits", want)
				if passTwoDays(); !bytes.Equal(signer(), shared) {
					m.fatal("the members present a certificate that the other side rejects")
				}
				m.strangers = nil
				if passTwoDays(); bytes.Equal(signer(), shared) {
					m.fatal("the rotation does not continue")
				}
				m.wantNotTrue(v1alpha1.ConditionCARotationBlocked)
			})
		})
	}
}

func TestSourceWithDifferentDataIsNotJoined(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := newJoiningLife(t, partner)
		d := l.withDatabase()
		failHash := func(string, int64) (uint32, int64, error) { return 0, 0, errSilent }
		d.hash = failHash
		l.passWithQuorum(2)
		l.wantError(v1alpha1.ErrSourceNotReady, "cannot compare the data")

		metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, v1alpha1.AnnotationSkipRestartCheck, "true")
		d.hash, d.hashes["source-0"] = nil, 11
		l.passWithQuorum(2)
		if l.wantError(v1alpha1.ErrSourceNotReady, "Its members have different data"); len(l.memberPods()) > 0 {
			l.fatal("a pod has started")
		}

		d.hash = failHash
		if l.passWithQuorum(2); len(l.seats) == 0 {
			l.fatal("a comparison that fails cannot be waived")
		}
	})
}

func TestMoveNeedsAReleaseThatCanJoin(t *testing.T) {
	m := newMoveTarget(t, invisible)
	m.version.Minor = 5
	for i := range m.strangers {
		m.strangers[i].Version = "3.5.5"
	}
	m.edit(func(spec *v1alpha1.EtcdSpec) { spec.Etcd.Version = "3.5.5" })
	m.run(1)
	m.wantError(v1alpha1.ErrSourceNotReady, "to 3.5.6 or later")
}

// The last member list has a foreign main-0, and no duplicate name that would show that.
func TestDecommissionedSourceIsLeftAloneBesideANamesake(t *testing.T) {
	withEachPartner(t, func(t *testing.T, partner visibility) {
		l := settledLife(t, 2)
		l.joinedBy("main", 1, partner)
		l.removeOwn("main-0")
		l.passWithQuorum(2)
		wantNoRestart := l.unchanged(0)
		l.removeOwn("main-1")
		l.loseMemberList()
		l.passWithQuorum(8)
		l.wantStatus("All members of this Etcd have been removed")
		wantNoRestart()
	})
}
