package etcd

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
)

// withWrongLeader returns a life whose leader, main-0, has wrong data that no comparison has seen yet.
func withWrongLeader(t *testing.T) (*life, *database) {
	t.Helper()
	l := settledLife(t, 3)
	d := l.withComparedDatabase()
	l.leader, l.diskOf(0).wrong = l.seat(0).ID, true
	return l, d
}

// withWrongMajority also has main-2 join again as a copy of the leader, while the manager is down.
func withWrongMajority(t *testing.T) (*life, *database) {
	t.Helper()
	l, d := withWrongLeader(t)
	l.seats = l.seats[:2]
	l.mustDelete(l.claim(2))
	l.mustDelete(l.pod(2))
	for range 4 {
		l.kubernetes()
	}
	if l.bindVolumes(); !l.diskOf(2).wrong || l.seat(2).Learner {
		l.fatal("main-2 is no voter with the leader's data")
	}
	l.r.memories.Clear()
	return l, d
}

// choose runs the command that the status gives for a member's data.
func (l *life) choose(member string) {
	l.t.Helper()
	l.annotateAsAdvised(`keep the data of .*` + member)
}

// annotateAsAdvised runs the command of the step whose text matches a pattern. That command must annotate the Etcd.
func (l *life) annotateAsAdvised(pattern string) {
	l.t.Helper()
	for _, p := range l.etcd().Status.Problems {
		for _, step := range p.Steps {
			annotation, isAnnotation := strings.CutPrefix(step.Command, "kubectl annotate --overwrite -n plant etcd/main ")
			if isAnnotation && regexp.MustCompile(pattern).MatchString(step.Text) {
				key, value, _ := strings.Cut(annotation, "=")
				l.etcd().Annotations = map[string]string{key: value}
				put(l.apiStore, l.etcd())
				return
			}
		}
	}
	l.fatal("the status has no command for " + pattern)
}

func (l *life) wantNoWrongData() {
	l.t.Helper()
	l.wantReady()
	if slices.ContainsFunc([]int{0, 1, 2}, func(i int) bool { return l.diskOf(i).wrong }) {
		l.fatal("a member still has the wrong data")
	}
}

func TestCopyDoesNotOutvoteTheGoodMember(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, start := range map[string]func(*testing.T) *life{
		"a replaced member": func(t *testing.T) *life {
			l, _ := withWrongMajority(t)
			return l
		},
		"a status of an earlier release": func(t *testing.T) *life {
			l, _ := withWrongMajority(t)
			l.etcd().Status.Repair = v1alpha1.RepairStatus{}
			return l
		},
		"an alarm": func(t *testing.T) *life {
			l, d := withWrongMajority(t)
			d.alarms[l.seat(1).ID] = etcdserverpb.AlarmType_CORRUPT
			return l
		},
		"a member that caught up after a restart": func(t *testing.T) *life {
			l, _ := withWrongLeader(t)
			l.mustDelete(l.pod(2))
			l.kubernetes()
			l.diskOf(2).wrong = true
			return l
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := start(t)
			l.declareOpen()
			everybody, good := l.unchanged(0, 1, 2), l.unchanged(1)
			l.passFor(3 * checkInterval)
			everybody()
			l.wantStatus("ERR_DATA_MISMATCH", "keep the data of main-0 and main-2 (kubectl")
			checkProblems(t, l.etcd(), "kubectl annotate --overwrite", "Or keep the data of main-1")
			l.choose("main-1")
			l.passFor(2 * checkInterval)
			good()
			l.wantNoWrongData()
			if n := l.events("Keeping the data of"); n != 2 {
				l.fatal(fmt.Sprintf("%d volumes were kept, want 2", n))
			}
		})
	}
}

func TestSnapshotsComeFromTheChosenData(t *testing.T) {
	l, _ := withWrongMajority(t)
	want := func(members ...string) {
		t.Helper()
		sources, err := l.r.Members(t.Context(), l.etcd())
		noError(t, err)
		var got []string
		for _, source := range sources {
			got = append(got, strings.TrimPrefix(source.Name, "member "))
		}
		if slices.Sort(got); !slices.Equal(got, members) {
			t.Errorf("the sources are %v, want %v", got, members)
		}
	}
	l.passFor(checkInterval)
	want("main-0", "main-1", "main-2")
	l.choose("main-1")
	want("main-1")
	l.choose("main-2")
	want("main-0", "main-2")
}

func TestScaleOutDoesNotOutvoteTheGoodMembers(t *testing.T) {
	l, _ := withWrongLeader(t)
	good := l.unchanged(1, 2)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(5)) })
	l.passFor(3 * checkInterval)
	good()
	l.wantStatus("keep the data of main-0 and main-3 and main-4 (kubectl")
	l.bindVolumes()
	l.choose("main-2")
	l.passFor(3 * checkInterval)
	good()
	if l.wantNoWrongData(); l.diskOf(3).wrong || l.diskOf(4).wrong {
		l.fatal("a new member still has the wrong data")
	}
}

func TestDisputeOutlastsTheAbsenceOfTheGoodMember(t *testing.T) {
	l, _ := withWrongMajority(t)
	l.passFor(checkInterval)
	volume := l.claim(1).UID
	l.diskOf(1).damaged = true
	if l.passFor(time.Hour); l.claim(1).UID != volume {
		l.fatal("the only good copy was deleted")
	}
	l.wantStatus("ERR_DATA_MISMATCH")
}

func TestNoMemberJoinsDuringADispute(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*life)
		held   int
	}{
		"a scale-out": {func(l *life) { l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(5)) }) }, 3},
		"a lost disk": {func(l *life) { *l.diskOf(2) = played{} }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := withWrongMajority(t)
			l.passFor(checkInterval)
			c.change(l)
			if l.passFor(3 * checkInterval); len(l.seats) != c.held {
				l.fatal(fmt.Sprintf("%d members, want %d", len(l.seats), c.held))
			}
			l.choose("main-1")
			l.passFor(3 * checkInterval)
			l.wantNoWrongData()
		})
	}
}

func TestEarlierChoiceDecidesNoLaterDispute(t *testing.T) {
	l, d := withWrongMajority(t)
	l.passFor(checkInterval)
	l.choose("main-1")
	l.passFor(2 * checkInterval)
	l.wantNoWrongData()
	check := l.unchanged(0, 1, 2)
	d.hashes["main-1"], d.hashes["main-2"] = 11, 22
	l.passFor(3 * checkInterval)
	check()
	l.wantStatus("keep the data of main-1 (kubectl")
}

func TestCorruptLeaderStepsDownWithoutAutoRepair(t *testing.T) {
	l, _ := withWrongLeader(t)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.AutoRepair = new(false) })
	if l.passFor(checkInterval); l.leader == l.seat(0).ID {
		l.fatal("the corrupt member still leads")
	}
	l.leader = l.seat(0).ID // It wins an election just before a scale-out.
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(5)) })
	if l.passFor(checkInterval); len(l.seats) != 5 || l.diskOf(3).wrong || l.diskOf(4).wrong {
		l.fatal("want two new members with the right data")
	}
}

func TestDataOfAReplacedMemberIsKeptForAWeek(t *testing.T) {
	l, _ := withWrongLeader(t)
	name := l.claim(0).Spec.VolumeName
	want := func(policy corev1.PersistentVolumeReclaimPolicy, listed bool) {
		t.Helper()
		status, err := json.Marshal(l.etcd().Status.Repair)
		noError(t, err)
		if got := one[*corev1.PersistentVolume](l.apiStore, name).Spec.PersistentVolumeReclaimPolicy; got != policy || strings.Contains(string(status), `"`+name+`"`) != listed {
			l.fatal(fmt.Sprintf("the reclaim policy is %s, want %s; the status is %s", got, policy, status))
		}
	}
	l.passFor(2 * checkInterval)
	l.wantNoWrongData()
	l.r.memories.Clear()
	for _, day := range []struct {
		after time.Duration
		kept  bool
	}{{6 * 24 * time.Hour, true}, {24 * time.Hour, false}} {
		l.clock.SetTime(l.clock.Now().Add(day.after))
		if l.pass(); day.kept {
			want(corev1.PersistentVolumeReclaimRetain, true)
		} else {
			want(corev1.PersistentVolumeReclaimDelete, false)
		}
	}
}

func TestKeptVolumeThatIsBeingReadIsNotReleased(t *testing.T) {
	l, _ := withWrongLeader(t)
	volume := one[*corev1.PersistentVolume](l.apiStore, l.claim(0).Spec.VolumeName)
	l.passFor(2 * checkInterval)
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "plant", Name: "old-data", UID: "reader"}
	l.clock.SetTime(l.clock.Now().Add(8 * 24 * time.Hour))
	if l.pass(); volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
		l.fatal("the volume was released")
	}
}

func TestRepairAsksIfTheDataCannotBeKept(t *testing.T) {
	l := settledLife(t, 3)
	l.withComparedDatabase()
	check := l.unchanged(0, 1, 2)
	l.claim(1).Spec.VolumeName, l.diskOf(1).wrong = "unknown", true
	l.passFor(3 * checkInterval)
	check()
	l.wantStatus("cannot keep its data", replaceMain1)
	if one[*corev1.ConfigMap](l.apiStore, "main-guard").Data["corrupt-members"] == "" || !l.heed(newGate(t)) {
		l.fatal("want the member out of the Service, and a command")
	}
	l.passFor(checkInterval)
	l.wantNoWrongData()
}

// A member that falls behind during a restart receives the leader's database.
func TestPossiblyGoodMemberIsLeftAloneDuringADispute(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, change := range map[string]func(*life, *database){
		"a rolling update":  func(l *life, _ *database) { l.changeTemplate() },
		"a defragmentation": func(_ *life, d *database) { d.resize(1800<<20, 50<<20) },
		"a deleted PVC":     func(l *life, _ *database) { l.mustDelete(l.claim(1)) },
		"a scale-in":        func(l *life, _ *database) { l.edit(func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(1)) }) },
	} {
		t.Run(name, func(t *testing.T) {
			l, d := withWrongMajority(t)
			l.passFor(checkInterval)
			id, pod := l.seat(1).ID, l.pod(1).UID
			change(l, d)
			if l.passFor(90 * time.Minute); len(l.seats) != 3 || l.seat(1).ID != id || l.pod(1).UID != pod {
				l.fatal("the good member was restarted or removed")
			}
			if *l.etcd().Spec.Replicas == 1 {
				l.wantStatus("Set spec.replicas back to 3")
				l.mustChange(newGate(t), edits.Replicas(3))
			}
			l.choose("main-1")
			l.passFor(3 * checkInterval)
			l.wantNoWrongData()
		})
	}
}

func TestHashOfAnOlderCompactionGivesACopyNoVote(t *testing.T) {
	l, d := withWrongMajority(t)
	d.resize(200<<20, 200<<20)
	good := l.unchanged(1)
	const wrongSince = 600
	d.hash = func(member string, revision int64) (uint32, int64, error) {
		if revision >= wrongSince && l.diskOf(l.ordinal(member)).wrong {
			return 8, 0, nil
		}
		return 7, 0, nil
	}
	for _, compacted := range []int64{0, wrongSince - 1, wrongSince} {
		d.compacted = compacted
		l.passFor(4 * checkInterval)
	}
	good()
	l.wantStatus("keep the data of main-0 and main-2 (kubectl")
}
