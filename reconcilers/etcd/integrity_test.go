package etcd

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
)

// checkInterval is a little longer than the time between two comparisons.
const checkInterval = 6 * time.Minute

// withComparedDatabase is withDatabase after a comparison has found the members identical.
func (l *life) withComparedDatabase() *database {
	d := l.withDatabase()
	l.passFor(checkInterval)
	return d
}

// bindVolumes gives each PVC a PersistentVolume that is deleted with it.
func (l *life) bindVolumes() {
	for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		claim.Spec.VolumeName = "volume-" + string(claim.UID)
		put(l.apiStore, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName}, Spec: corev1.PersistentVolumeSpec{
			PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete,
			ClaimRef:                      &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
		}})
	}
}

func TestMemberWithWrongDataIsReplaced(t *testing.T) {
	for ordinal := range 3 { // One of them is the leader.
		l := settledLife(t, 3)
		l.withComparedDatabase()
		others := l.unchanged((ordinal+1)%3, (ordinal+2)%3)
		l.diskOf(ordinal).wrong = true
		l.passFor(checkInterval + 3*time.Minute)
		l.wantReady()
		if others(); l.diskOf(ordinal).wrong || l.events("MemberCorrupt") != 1 || len(l.etcd().Status.Repair.CorruptMembers) > 0 {
			l.fatal("want one warning and a new volume")
		}
		if l.etcd().Status.Repair.LastMismatch.IsZero() {
			l.fatal("the backups cannot tell which snapshots may be wrong")
		}
	}
}

func TestCorruptMemberIsIsolatedWithoutAutoRepair(t *testing.T) {
	l := settledLife(t, 3)
	l.withComparedDatabase()
	l.edit(func(s *v1alpha1.EtcdSpec) { s.AutoRepair = new(false) })
	l.diskOf(1).wrong = true
	check := l.unchanged(0, 1, 2)
	l.passFor(3 * checkInterval)
	check()
	l.wantStatus("its data differs", replaceMain1)
	if got, want := one[*corev1.ConfigMap](l.apiStore, "main-guard").Data["corrupt-members"], rejoin.ID(l.seat(1).ID).String(); got != want {
		t.Errorf("the agents take %q out of the Service, want %q", got, want)
	}
	sources, err := l.r.Members(t.Context(), l.etcd())
	if noError(t, err); len(sources) != 2 {
		t.Errorf("a backup has %d sources, want the two good members", len(sources))
	}
}

func TestPausedEtcdIsolatesWrongDataAndReplacesNoMember(t *testing.T) {
	for want, hashes := range map[string][2]uint32{"The data of main-1 is wrong.": {11, 0}, "keep the data of main-1 (kubectl": {11, 22}} {
		l := settledLife(t, 3)
		d, check := l.withComparedDatabase(), l.unchanged(0, 1, 2)
		l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
		d.hashes["main-1"] = hashes[0]
		if hashes[1] != 0 {
			d.hashes["main-2"] = hashes[1]
		}
		l.passFor(3 * checkInterval)
		check()
		l.wantStatus(want, "Unset spec.paused")
		config := one[*corev1.ConfigMap](l.apiStore, "main-guard").Data
		isIsolated := config[agent.CorruptMembersFile] == rejoin.ID(l.seat(1).ID).String()
		if isDisputed := hashes[1] != 0; isIsolated == isDisputed || isDisputed && config[agent.JoinHoldFile] == "" {
			t.Errorf("the agents' ConfigMap has %q", config)
		}
	}
}

func TestNothingIsDeletedWithoutAMajority(t *testing.T) {
	l := settledLife(t, 3)
	d, check := l.withDatabase(), l.unchanged(0, 1, 2)
	d.hashes["main-1"], d.hashes["main-2"] = 11, 22
	l.passFor(3 * checkInterval)
	check()
	l.wantStatus("ERR_DATA_MISMATCH", "no majority")
	began := l.etcd().Status.Repair.LastMismatch
	clear(d.hashes)
	l.passFor(checkInterval)
	if l.wantStatus("ERR_DATA_OVERWRITTEN"); l.events("have the same data again") != 1 {
		l.fatal("want a warning that the difference has vanished")
	}
	if began.IsZero() || !l.etcd().Status.Repair.LastMismatch.After(began.Time) {
		l.fatal("want lastMismatch to be the start of the dispute, and then its end")
	}
}

func TestOneDifferentHashIsNotEnough(t *testing.T) {
	l := settledLife(t, 3)
	d, check := l.withDatabase(), l.unchanged(0, 1, 2)
	d.hashes["main-1"] = 11
	for i := 0; i < longest && len(d.hashed) == 0; i++ {
		l.pass()
	}
	clear(d.hashes)
	if l.passFor(checkInterval); len(d.hashed) == 0 || l.events("MemberCorrupt") > 0 {
		l.fatal("want a comparison, and no warning")
	}
	check()
}

// The alarm may name another member than the one with the wrong data, or nothing may be wrong.
func TestCorruptAlarmIsDisarmed(t *testing.T) {
	for _, c := range []struct {
		alarmed int
		wrong   bool
	}{{1, true}, {0, true}, {0, false}} {
		l := settledLife(t, 3)
		d, good, volume := l.withComparedDatabase(), l.unchanged(0, 2), l.claim(1).UID
		l.diskOf(1).wrong, d.alarms[l.seat(c.alarmed).ID] = c.wrong, etcdserverpb.AlarmType_CORRUPT
		l.passFor(4 * time.Minute)
		l.wantReady()
		if good(); len(d.alarms) > 0 || (l.claim(1).UID != volume) != c.wrong {
			l.fatal(fmt.Sprintf("%+v: want no alarm, and a new volume only for wrong data", c))
		}
	}
}

// Hashing stalls a member, so a large database is compared by the hash that its last compaction has left.
func TestLargeDatabaseIsHashedOnlyAtCompactions(t *testing.T) {
	l := settledLife(t, 3)
	d := l.withDatabase()
	d.resize(200<<20, 200<<20)
	l.passFor(checkInterval)
	d.compacted = 500
	if l.passFor(time.Hour); !slices.Equal(d.hashed, []int64{500, 500, 500}) {
		t.Errorf("hashed at %v, want each member once at the compaction", d.hashed)
	}
	l.clock.SetTime(l.clock.Now().Add(24 * time.Hour))
	if l.passFor(time.Hour); len(d.hashed) != 6 || d.hashed[5] != currentRevision {
		t.Errorf("hashed at %v, want one full comparison after a day without a compaction", d.hashed)
	}
}

// At the revision of a compaction, etcd answers from memory with a hash that begins at the compaction
// before. A restarted member reads its database, and its hash begins at the last one.
func TestIdleCompactedClusterIsCompared(t *testing.T) {
	l := settledLife(t, 3)
	d := l.withComparedDatabase()
	d.compacted, d.alarms[l.seat(0).ID] = currentRevision, etcdserverpb.AlarmType_CORRUPT
	d.hash = func(member string, revision int64) (uint32, int64, error) {
		if revision == currentRevision && member != "main-0" {
			return 7, 500, nil
		}
		return 8, currentRevision, nil
	}
	if l.passFor(checkInterval); len(d.alarms) > 0 || l.events("MemberCorrupt") > 0 {
		l.fatal("want the alarm disarmed, and no corrupt member")
	}
}

func TestSlowHashIsNotRepeated(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	l := settledLife(t, 3)
	d := l.withComparedDatabase()
	d.resize(200<<20, 200<<20)
	d.hash = func(string, int64) (uint32, int64, error) { return 0, 0, context.DeadlineExceeded }
	for day := 1; day <= 2; day++ {
		d.hashed = nil
		l.clock.SetTime(l.clock.Now().Add(24 * time.Hour))
		if l.passFor(2 * time.Hour); len(d.hashed) != 1 || l.events("ComparisonTimedOut") != day {
			l.fatal(fmt.Sprintf("day %d: hashed at %v, want one attempt and one warning", day, d.hashed))
		}
	}
}

func TestKnownDifferenceInALargeDatabaseIsHashedHourly(t *testing.T) {
	l := settledLife(t, 3)
	d := l.withComparedDatabase()
	d.hashes["main-1"], d.hashes["main-2"] = 11, 22
	l.passFor(checkInterval)
	d.resize(200<<20, 200<<20)
	d.hashed = nil
	if l.passFor(90 * time.Minute); len(d.hashed) != 3 {
		t.Errorf("hashed at %v, want each member once", d.hashed)
	}
	l.wantStatus("ERR_DATA_MISMATCH")
}

// Without a live key, etcd also hashes the revisions that a compaction has yet to delete.
func TestUnfinishedCompactionIsNoCorruption(t *testing.T) {
	for isEmpty, warnings := range map[bool]int{true: 0, false: 1} {
		l := settledLife(t, 3)
		d := l.withComparedDatabase()
		l.edit(func(s *v1alpha1.EtcdSpec) { s.AutoRepair = new(false) })
		d.isEmpty, d.hashes["main-1"] = isEmpty, 11
		d.hash = func(member string, _ int64) (uint32, int64, error) { return d.hashes[member], 500, nil }
		if l.passFor(2 * checkInterval); l.events("MemberCorrupt") != warnings || l.isReady() != isEmpty {
			l.fatal(fmt.Sprintf("empty: %t: want %d warnings", isEmpty, warnings))
		}
	}
}
