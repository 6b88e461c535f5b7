package etcd

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
)

// until waits for the backup's status, and returns it.
func (v *vault) until(what string, is func(v1alpha1.TalosEtcdBackupStatus) bool) (status v1alpha1.TalosEtcdBackupStatus) {
	v.p.t.Helper()
	v.p.until(what, func(*v1alpha1.Etcd) error {
		if status = *v.get().BackupStatus(); !is(status) {
			return fmt.Errorf("%w: %d snapshots, %+v, %+v", errNotYet, len(status.Snapshots), status.Continuous, status.Conditions)
		}
		return nil
	})
	return status
}

// records waits until the newest range ends at a revision, with so many snapshots.
func (v *vault) records(revision int64, snapshots int) v1alpha1.TalosEtcdBackupStatus {
	v.p.t.Helper()
	status := v.until(fmt.Sprintf("revision %d to be restorable", revision), func(s v1alpha1.TalosEtcdBackupStatus) bool {
		return meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRecording) && meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionReady) &&
			len(s.Continuous.Ranges) > 0 && s.Continuous.Ranges[0].ToRevision == revision && len(s.Snapshots) >= snapshots
	})
	if len(status.Snapshots) != snapshots {
		v.p.t.Fatalf("%d snapshots, want %d", len(status.Snapshots), snapshots)
	}
	return status
}

func TestRecordingOutlastsNewCredentials(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 1, "tls: {}, auth: {rootPasswordSecretRef: {name: root}}")
	v := p.backUp(continuously)
	first := v.records(1, 1).Continuous.Ranges[0].FromRevision
	recordsOn := func(password string) {
		t.Helper()
		answer, err := p.as(login{loginOf(t, p.readSecret("main-client-tls")).tls, "root", password}).Put(t.Context(), "key", password)
		must(t, err)
		s := v.until("the write to be restorable", func(s v1alpha1.TalosEtcdBackupStatus) bool {
			return meta.IsStatusConditionTrue(s.Conditions, v1alpha1.ConditionRecording) && s.Continuous.Ranges[0].ToRevision == answer.Header.Revision
		})
		ranges, text := s.Continuous.Ranges, meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionRecording).Message
		if ranges[len(ranges)-1].FromRevision != first || strings.Contains(text, "gap") {
			t.Errorf("%+v, %s", ranges, text)
		}
	}
	p.setRootPassword("second")
	p.passes(1)
	recordsOn("second")

	// A new token key restarts the member, so the recorder has to connect with both new credentials.
	pod := p.readyPods()[p.pod(0)]
	p.deleteSecret("main-quorate-root")
	p.deleteSecret("main-quorate-token-key")
	p.until("the restart", func(*v1alpha1.Etcd) error {
		now := p.readyPods()[p.pod(0)]
		return expect(now != "" && now != pod)
	})
	p.settled(1)
	recordsOn("second")
}

func TestContinuousBackup(t *testing.T) {
	p := newSecured(t, 1, "tls: {}, auth: {users: ["+shopUser+"]}")
	etcd := p.as(loginOf(t, p.readSecret("main-quorate-root")))
	put := func() int64 {
		t.Helper()
		answer, err := etcd.Put(t.Context(), "/shop/cart", "full")
		must(t, err)
		return answer.Header.Revision
	}
	whileKilled := func(do func()) {
		must(t, controllers.Kill())
		controllers = nil
		defer restartControllers(t)
		do()
	}
	first, v := put(), p.backUp(continuously)
	segments := func() int {
		names, err := filepath.Glob(v.path("changes-*"))
		must(t, err)
		return len(names)
	}
	v.records(first, 1)
	last := put()
	idleSince, uploaded := v.records(last, 1).Continuous.RecordedUntil.Time, segments()

	v.until("an idle period to be restorable", func(s v1alpha1.TalosEtcdBackupStatus) bool {
		return s.Continuous.Ranges[0].To.Sub(idleSince) >= 10*time.Second
	})
	if segments() != uploaded {
		t.Errorf("%d segments were uploaded while the cluster was idle", segments()-uploaded)
	}

	// The next manager catches up. It has every revision, and knows no time for those that it missed.
	whileKilled(func() { last = put() })
	ranges := v.records(last, 1).Continuous.Ranges
	if len(ranges) != 2 || ranges[1].FromRevision != first || ranges[1].ToRevision < last-1 || ranges[1].To.Sub(idleSince) < 10*time.Second {
		t.Errorf("ranges after a restart: %+v", ranges)
	}
	p.quorate("backup list yearly", 0, "RESTORABLE FROM TO REVISIONS LAG", fmt.Sprintf(" %d-", first))

	// The second snapshot lets Quorate verify the changes since the first.
	_, err := etcd.RoleAdd(t.Context(), "tenant")
	must(t, err)
	v.records(last, 2)
	v.until("the verification", func(s v1alpha1.TalosEtcdBackupStatus) bool { return s.Continuous.Verified != nil })

	whileKilled(func() {
		put()
		last = put()
		_, err := etcd.Compact(t.Context(), last)
		must(t, err)
	})
	status := v.records(last, 3)
	if text := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionRecording).Message; status.Continuous.Ranges[0].FromRevision != last || !strings.Contains(text, "etcd has compacted the changes") {
		t.Errorf("after a gap: %+v, %s", status.Continuous.Ranges, text)
	}
	metrics, err := fetch(t.Context(), "http://"+controllers.Metrics+"/metrics")
	if want := fmt.Sprintf(`quorate_etcdbackup_recording_gaps_total{etcdbackup="yearly",namespace=%q} 1`, p.ns); err != nil || !strings.Contains(string(metrics), want) {
		t.Errorf("the metrics lack %s (%v)", want, err)
	}

	last = put()
	p.scale(0)
	status = v.until("the hibernation", func(s v1alpha1.TalosEtcdBackupStatus) bool {
		return meta.FindStatusCondition(s.Conditions, v1alpha1.ConditionRecording).Reason == v1alpha1.ReasonHibernated
	})
	if !meta.IsStatusConditionTrue(status.Conditions, v1alpha1.ConditionReady) || status.Continuous.Ranges[0].ToRevision != last {
		t.Errorf("while hibernated: %+v, %+v", status.Continuous, status.Conditions)
	}
	p.scale(1)
	v.records(last, len(status.Snapshots))
}
