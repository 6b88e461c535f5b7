package etcd

import (
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

func (l *life) wantUndecidedVersion(want v1alpha1.ProblemSeverity) {
	l.t.Helper()
	status := l.etcd().Status
	ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady)
	if l.isReady() || ready.Reason != v1alpha1.ReasonVersionUndecided {
		l.t.Fatalf("Ready is %s with the reason %s", ready.Status, ready.Reason)
	}
	if severity := conditions.ProblemOf(status.Problems, *ready).Severity; severity != want {
		l.t.Errorf("the severity is %s, want %s", severity, want)
	}
}

// Patroni chooses its API once, by the cluster version, so it must not be started on a Ready Etcd that still reports 3.0.
func TestNewEtcdIsReadyOnceItsVersionIsDecided(t *testing.T) {
	for advice, isUndecided := range map[string]bool{"failed to reach the peer URL": true, "HTTP requests": false} {
		t.Run(advice, func(t *testing.T) {
			l := newLifeOnThreeNodes(t)
			l.alterEtcd(func(v *etcdclient.View) { v.ClusterVersion, v.VersionUndecided = "", isUndecided }, nil)
			l.passFor(5 * time.Minute)
			l.wantUndecidedVersion(v1alpha1.SeverityInfo)
			l.passFor(10 * time.Minute)
			l.wantUndecidedVersion(v1alpha1.SeverityWarning)
			l.wantStatus(advice)

			l.r.Dial = l.dial
			l.pass()
			l.wantReady()
		})
	}
}

// A restored etcd 3.5 decides its version again, while the status has that of the snapshot.
func TestRecordedVersionDoesNotHideAnUndecidedOne(t *testing.T) {
	l := settledLife(t, 3)
	l.alterEtcd(func(v *etcdclient.View) { v.ClusterVersion, v.VersionUndecided = "", true }, nil)
	l.pass()
	l.wantUndecidedVersion(v1alpha1.SeverityInfo)
}

// A leader that misses one request for its version has not lost that version.
func TestEtcdStaysReadyIfTheLeaderDoesNotTellItsVersion(t *testing.T) {
	l := settledLife(t, 3)
	l.alterEtcd(func(v *etcdclient.View) { v.ClusterVersion = "" }, nil)
	l.pass()
	l.wantReady()
}
