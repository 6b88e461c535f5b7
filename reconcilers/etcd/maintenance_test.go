package etcd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
)

// sparseLife has three members with files of 200 MiB, of which 20 MiB are in use. The time is about 15:10.
func sparseLife(t *testing.T, settings v1alpha1.Defragmentation) (*life, *database) {
	l := settledLife(t, 3)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Defragmentation = settings })
	d := l.withDatabase()
	d.resize(200<<20, 20<<20)
	return l, d
}

func (l *life) wantDefragmented(members int) {
	l.t.Helper()
	if got := l.events("Defragmented member"); got != members {
		l.fatal(fmt.Sprintf("%d members were defragmented, want %d", got, members))
	}
}

// Space that each compaction frees, and that the history fills again, is not worth a defragmentation.
func TestDefragmentationOnlyWhenItPays(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	for range 3 {
		for used := int64(100); used <= 200; used += 10 {
			d.inUse = used << 20
			l.passFor(5 * time.Minute)
		}
	}
	l.wantDefragmented(0)
	d.inUse = 100 << 20
	l.passFor(80 * time.Minute)
	l.wantDefragmented(3)
}

func TestDefragmentationWindow(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	l, _ := sparseLife(t, v1alpha1.Defragmentation{Window: "18:00-02:00"})
	l.passFor(2 * time.Hour)
	l.wantDefragmented(0)
	l.passFor(time.Hour)
	l.wantDefragmented(3)
}

func TestFullDatabaseIgnoresTheWindowButNotNever(t *testing.T) {
	for settings, want := range map[v1alpha1.Defragmentation]int{{Window: "03:00-04:00"}: 3, {Mode: v1alpha1.DefragmentationNever}: 0} {
		l, d := sparseLife(t, settings)
		d.resize(256<<20, 20<<20)
		d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
		l.passFor(3 * time.Minute)
		if l.wantDefragmented(want); want == 0 {
			l.wantStatus("spec.etcd.defragmentation")
		}
	}
}

// raiseQuotaInRefusedTemplate raises the alarm, and a quota that the members do not get.
func (l *life) raiseQuotaInRefusedTemplate(d *database) {
	d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Etcd.Quota = new(resource.MustParse("400Mi"))
		s.Pod = &v1alpha1.PodSettings{Labels: map[string]v1alpha1.LabelValue{"not a key": ""}}
	})
}

// The members enforce the old quota until they restart, so the alarm returns with the next write.
func TestAlarmStaysUntilALargerQuotaIsApplied(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	d.resize(256<<20, 250<<20)
	check := l.unchanged(0, 1, 2)
	l.raiseQuotaInRefusedTemplate(d)
	for range 10 {
		l.passFor(time.Minute)
		d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
	}
	if got := l.events("Disarmed the NOSPACE alarm"); got != 1 || l.events("so the alarm may return") != 1 {
		l.fatal(fmt.Sprintf("the alarm was disarmed %d times, want once and with a warning", got))
	}
	l.wantStatus("ERR_SYNC_RESOURCE")
	check()
	l.passFor(time.Minute)
	if !slices.ContainsFunc(l.etcd().Status.Problems, func(p v1alpha1.Problem) bool { return p.Severity == v1alpha1.SeverityCritical }) {
		l.fatal("no problem is critical, although etcd rejects writes")
	}

	l.edit(func(s *v1alpha1.EtcdSpec) { s.Pod = nil })
	l.passFor(10 * time.Minute)
	if len(d.alarms) > 0 {
		l.fatal("the alarm is still raised")
	}
	l.wantReady()
}

func TestAnalysisNamesAQuotaThatIsNotApplied(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	d.resize(256<<20, 250<<20)
	l.apiStore.podErr = errNoPods
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Quota = new(resource.MustParse("400Mi")) })
	for range 3 {
		d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
		l.passFor(time.Minute)
	}
	l.wantStatus("The quota is 400 MiB once the members have restarted")
}

// An earlier manager has defragmented the members, so the size of their files says nothing about their quota.
func TestAlarmOfASmallDatabaseIsDisarmedUnderAnUnknownQuota(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	d.resize(100<<20, 100<<20)
	l.raiseQuotaInRefusedTemplate(d)
	l.passFor(3 * time.Minute)
	if len(d.alarms) > 0 {
		l.fatal("the alarm is still raised")
	}
}

// Whoever has compacted a full database, only the member that was called reports the space that is free now.
func TestFullDatabaseWithStaleSizes(t *testing.T) {
	for _, mode := range []string{v1alpha1.CompactionPeriodic, v1alpha1.CompactionNever} {
		t.Run(mode, func(t *testing.T) {
			l, d := sparseLife(t, v1alpha1.Defragmentation{})
			if mode == v1alpha1.CompactionNever {
				l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.AutoCompaction = &v1alpha1.AutoCompaction{Mode: mode} })
				l.passFor(5 * time.Minute)
			}
			d.resize(256<<20, 5<<20)
			d.staleInUse = map[string]int64{"main-1": 250 << 20, "main-2": 250 << 20}
			d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
			l.passFor(3 * time.Minute)
			l.wantDefragmented(3)
			l.wantReady()
		})
	}
}

// The snapshot of an analysis would keep the freed pages in use, and delay the defragmentation.
func TestAnalysisWaitsForFreshSizes(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	d.resize(256<<20, 250<<20)
	d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
	l.reconcileOnly(1)
	if ready := meta.FindStatusCondition(l.etcd().Status.Conditions, v1alpha1.ConditionReady); d.refreshes != 3 || strings.Contains(ready.Message, "The quota is") {
		l.fatal(fmt.Sprintf("after the first reconcile, %d members were refreshed, and the message is %q", d.refreshes, ready.Message))
	}
	l.reconcileOnly(5)
	if l.wantStatus("The quota is"); d.refreshes != 3 {
		l.fatal("the members were refreshed again at once")
	}
}

// A member does not answer while it defragments, and a new manager does not know that it was asked to.
func TestNoSecondDefragmentationBesideASilentMember(t *testing.T) {
	l, d := sparseLife(t, v1alpha1.Defragmentation{})
	d.alarms[l.seat(0).ID], l.diskOf(1).frozenPod = etcdserverpb.AlarmType_NOSPACE, l.pod(1).UID
	l.passFor(5 * time.Minute)
	l.wantDefragmented(0)
}

// Clients stay connected to a member that defragments while it runs, and wait for it.
func TestLargeDatabaseIsDefragmentedByARestart(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, c := range map[string]struct {
		inUse            int64
		ignoresOptions   bool
		restarts, online int
	}{
		"large":              {inUse: 60 << 20, restarts: 3},
		"small":              {inUse: 5 << 20, online: 3},
		"restart has no use": {inUse: 60 << 20, ignoresOptions: true, restarts: 1, online: 3},
	} {
		t.Run(name, func(t *testing.T) {
			l, d := sparseLife(t, v1alpha1.Defragmentation{})
			d.inUse, d.ignoresOptions = c.inUse, c.ignoresOptions
			l.passFor(80 * time.Minute)
			l.wantDefragmented(3)
			l.wantReady()
			if restarts := l.events("to defragment its database."); restarts != c.restarts || d.online != c.online {
				l.fatal(fmt.Sprintf("%d restarts and %d calls, want %d and %d", restarts, d.online, c.restarts, c.online))
			}
			if _, set := l.config().Etcd["bootstrap-defrag-threshold-megabytes"]; set {
				l.fatal("every member would still defragment at its start")
			}
		})
	}
}

func TestDefragmentationNeedsRoom(t *testing.T) {
	l, _ := sparseLife(t, v1alpha1.Defragmentation{})
	for i := range 3 {
		l.diskOf(i).free = 30 << 20
	}
	l.passFor(80 * time.Minute)
	if l.wantDefragmented(0); l.events("increase spec.storage.size") == 0 {
		l.fatal("no event names the remedy")
	}
}

func TestHeldMinorStaysHeldWhenTheTemplateChanges(t *testing.T) {
	l := settledLife(t, 3)
	d := l.withDatabase()
	d.resize(250<<20, 250<<20)
	d.alarms[l.seat(0).ID] = etcdserverpb.AlarmType_NOSPACE
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Version = "3.7.3" })
	l.passFor(time.Minute)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Etcd.Quota = new(resource.MustParse("260Mi")) })
	if l.passFor(5 * time.Minute); imageOf(one[*appsv1.StatefulSet](l.apiStore, "main")) != "etcd:3.6.16" {
		l.fatal("etcd 3.7 was rolled out under an alarm")
	}
}

func TestVolumesAreNotReplacedBeyondTheResourceQuota(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.noExpansion = true
	l.apiStore.quotaErr = apierrors.NewForbidden(corev1.Resource("persistentvolumeclaims"), "data", errors.New("exceeded quota: disks, requested: requests.storage=1Gi"))
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Storage.Size, s.Storage.OnResize = new(resource.MustParse("2Gi")), v1alpha1.ResizeReplace
	})
	l.passFor(5 * time.Minute)
	check()
	l.wantStatus("exceeded quota: disks")
	l.apiStore.quotaErr = nil
	if l.passFor(10 * time.Minute); len(l.lacking()) > 0 {
		l.fatal(l.lacking()[0].what)
	}
}

func TestVolumesWithTheOnlyCopyOfOldDataAreNotReplaced(t *testing.T) {
	l := settledLife(t, 3)
	l.apiStore.noExpansion, l.r.agents = true, silentAgents{}
	l.etcd().Status.Lineage = &v1alpha1.Lineage{OldData: []v1alpha1.OldData{{Name: "a-b", DeleteCommand: "the command", SafetySnapshot: &v1alpha1.SnapshotRef{Backup: "deleted"}}}}
	check := l.unchanged(0, 1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) {
		s.Storage.Size, s.Storage.OnResize = new(resource.MustParse("2Gi")), v1alpha1.ResizeReplace
	})
	l.passFor(5 * time.Minute)
	check()
	l.wantStatus("may be the only copy", "the command")
	l.etcd().Annotations = map[string]string{v1alpha1.AnnotationDeleteOldData: "a-b"}
	if l.passFor(10 * time.Minute); len(l.lacking()) > 0 {
		l.fatal(l.lacking()[0].what)
	}
}
