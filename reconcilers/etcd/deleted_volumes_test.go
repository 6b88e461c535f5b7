package etcd

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/testing/edits"
)

func lifeWithVolumes(t *testing.T, replicas int32) *life {
	t.Helper()
	l := settledLife(t, replicas)
	l.bindVolumes()
	return l
}

func (l *life) volume(ordinal int) *corev1.PersistentVolume {
	return one[*corev1.PersistentVolume](l.apiStore, l.claim(ordinal).Spec.VolumeName)
}

// volumeDeletions are the two states in which a deleted PersistentVolume leaves a member, and what the status says about main-0.
var volumeDeletions = map[string]struct {
	do   func(l *life, ordinal int)
	says string
}{
	"Terminating": {func(l *life, i int) { l.mustDelete(l.volume(i)) }, "These PersistentVolumes are Terminating"},
	"gone":        {(*life).loseVolume, "no new pod can mount them: data-main-0"},
}

func (l *life) loseVolume(ordinal int) {
	l.drop(l.volume(ordinal))
	l.claim(ordinal).Status.Phase = corev1.ClaimLost
}

func (l *life) wantVolumeDeleted(want ...string) {
	l.t.Helper()
	var got []string
	for _, m := range l.etcd().Status.Members {
		if m.VolumeDeleted {
			got = append(got, m.Name)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		l.fatal("volumeDeleted is set for [" + strings.Join(got, " ") + "]")
	}
}

func (l *life) wantReplacedVolumes() {
	l.t.Helper()
	l.wantNewVolumes()
	l.wantVolumeDeleted()
	if len(l.etcd().Status.RetainedVolumes) > 0 {
		l.fatal("a volume is still retained")
	}
}

func TestVolumesAreLabeled(t *testing.T) {
	for name, change := range map[string]func(*v1alpha1.EtcdSpec){
		"running":    func(*v1alpha1.EtcdSpec) {},
		"paused":     func(s *v1alpha1.EtcdSpec) { s.Paused = true },
		"hibernated": func(s *v1alpha1.EtcdSpec) { s.Replicas = new(int32(0)) },
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			l.edit(change)
			l.passFor(5 * time.Minute)
			l.bindVolumes()
			l.volume(2).Spec.ClaimRef.UID = "of-somebody-else"
			l.reconcileOnly(1)
			for i, want := range []string{"main", "main", ""} {
				if got := l.volume(i).Labels[v1alpha1.LabelMemberOf]; got != want {
					t.Errorf("the volume of main-%d has the label %q, want %q", i, got, want)
				}
			}
			version := l.volume(0).ResourceVersion
			if l.passFor(time.Minute); l.volume(0).ResourceVersion != version {
				t.Error("a labeled volume was written again")
			}
		})
	}
}

func TestUnprotectedVolumesAreReported(t *testing.T) {
	for _, verb := range []string{"get", "patch"} {
		t.Run(verb, func(t *testing.T) {
			l := lifeWithVolumes(t, 3)
			l.apiStore.forbiddenForVolumes = verb
			l.mustChange(newGate(t), edits.Replicas(5))
			if l.passFor(10 * time.Minute); len(l.seats) != 5 {
				l.fatal("the scale-out has not gone on")
			}
			l.wantError(v1alpha1.ErrSyncResource, "cannot protect the members' PersistentVolumes")
			l.apiStore.forbiddenForVolumes = ""
			l.passFor(time.Minute)
			l.wantReady()
		})
	}
}

func TestMembersWithDeletedVolumesAreReplacedInTurn(t *testing.T) {
	g := newGate(t)
	for how, deletion := range volumeDeletions {
		for name, meanwhile := range map[string][]edits.Edit{
			"alone": nil, "during a rollout": {edits.ClientPort(4001)}, "during a scale-out": {edits.Replicas(5)},
		} {
			t.Run(how+"/"+name, func(t *testing.T) {
				l := lifeWithVolumes(t, 3)
				for i := range 3 {
					deletion.do(l, i)
				}
				l.mustChange(g, meanwhile...)
				l.passWithQuorum(1)
				l.wantError(v1alpha1.ErrVolumeTerminating, deletion.says)
				l.wantVolumeDeleted("main-0", "main-1", "main-2")
				if least := one[*policyv1.PodDisruptionBudget](l.apiStore, "main").Spec.MinAvailable.IntValue(); least < 3 {
					t.Errorf("the budget keeps %d pods, so it allows an eviction", least)
				}
				l.wantReplacedVolumes()
			})
		}
	}
}

func TestTerminatingVolumeIsRetainedWhileItsDataIsNeeded(t *testing.T) {
	l := lifeWithVolumes(t, 1)
	volume, unchanged := l.volume(0), l.unchanged(0)
	volume.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: "disks.example.com", VolumeHandle: "disk-7"}
	l.mustDelete(volume)
	l.mustChange(newGate(t), edits.Label("example.com/team"))
	l.passWithQuorum(waits)
	unchanged()
	l.wantError(v1alpha1.ErrVolumeTerminating, "kubectl scale -n plant etcd/main --replicas=3")
	if volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain || l.events("volume disk-7 of the CSI driver") != 1 {
		l.fatal("the only copy is not retained, or no event says where it is")
	}
	l.mustChange(newGate(t), edits.Replicas(3))
	if l.wantReplacedVolumes(); volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
		t.Error("the provisioner does not reclaim the storage of the replaced member")
	}
}

func TestDeletedVolumesHoldUpScaleInAndHibernation(t *testing.T) {
	g := newGate(t)
	for how, deletion := range volumeDeletions {
		t.Run(how+"/scale-in", func(t *testing.T) {
			l := lifeWithVolumes(t, 3)
			deletion.do(l, 0)
			l.mustChange(g, edits.Replicas(1))
			l.wantReplacedVolumes()
		})
		t.Run(how+"/hibernation", func(t *testing.T) {
			l := lifeWithVolumes(t, 3)
			deletion.do(l, 0)
			deletion.do(l, 2)
			l.mustChange(g, edits.Replicas(0))
			l.passWithQuorum(waits)
			l.wantError(v1alpha1.ErrVolumeTerminating, "set spec.replicas back to 3")
			l.mustChange(g, edits.Replicas(3))
			l.wantReplacedVolumes()
		})
	}
}

func TestHibernationWaitsForUnreadableVolumes(t *testing.T) {
	l := lifeWithVolumes(t, 3)
	l.apiStore.forbiddenForVolumes = "get"
	l.mustChange(newGate(t), edits.Replicas(0))
	l.passWithQuorum(waits)
	l.wantStatus("Hibernation is blocked until Quorate can check")
}

func TestHibernatedEtcdWithADeletedVolume(t *testing.T) {
	for how, deletion := range volumeDeletions {
		t.Run(how, func(t *testing.T) {
			g, l := newGate(t), lifeWithVolumes(t, 3)
			l.mustChange(g, edits.Replicas(0))
			l.passFor(time.Minute)
			deletion.do(l, 0)
			l.pass()
			l.wantStatus(deletion.says, "once the Etcd has woken up", "reate PersistentVolume "+l.claim(0).Spec.VolumeName)
			l.wantVolumeDeleted("main-0")
			l.mustChange(g, edits.Replicas(3))
			l.passFor(2 * time.Minute)
			l.wantReplacedVolumes()
		})
	}
}

// Neither can join while the other is a voter that is down.
func TestTwoStoppedMembersWithDeletedVolumes(t *testing.T) {
	for how, deletion := range volumeDeletions {
		t.Run(how, func(t *testing.T) {
			l := lifeWithVolumes(t, 5)
			for _, i := range []int{0, 3} {
				deletion.do(l, i)
				l.mustDelete(l.pod(i))
			}
			l.kubernetes()
			l.wantReplacedVolumes()
		})
	}
}

func TestMemberWithADeletedVolumeWaits(t *testing.T) {
	for name, c := range map[string]struct {
		obstacle func(*life)
		says     string
	}{
		"for an unhealthy member": {func(l *life) { l.diskOf(1).frozenPod = l.pod(1).UID }, "whenever all other members are healthy"},
		"for a new volume":        {func(l *life) { l.apiStore.quotaErr = errors.New("no volume for you") }, "no volume for you"},
		"for a new volume, although it is down": {func(l *life) {
			l.apiStore.quotaErr = errors.New("no volume for you")
			l.mustDelete(l.pod(0))
			l.kubernetes()
		}, "no volume for you"},
		"while the Etcd is paused": {func(l *life) { l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true }) }, "Set spec.paused to false"},
	} {
		for how, deletion := range volumeDeletions {
			t.Run(how+"/"+name, func(t *testing.T) {
				l := lifeWithVolumes(t, 5)
				deletion.do(l, 0)
				c.obstacle(l)
				id, unchanged := l.seat(0).ID, l.unchanged(0)
				l.passFor(3 * time.Minute)
				if unchanged(); l.seat(0) == nil || l.seat(0).ID != id {
					l.fatal("the member was removed")
				}
				l.wantStatus(deletion.says, c.says)
			})
		}
	}
}

func TestRollingUpdateDoesNotStrandAPodWithADeletedVolume(t *testing.T) {
	for how, deletion := range volumeDeletions {
		t.Run(how, func(t *testing.T) {
			l := lifeWithVolumes(t, 5)
			deletion.do(l, 0)
			l.apiStore.quotaErr = errors.New("no volume for you") // It cannot be replaced either.
			unchanged := l.unchanged(0)
			l.mustChange(newGate(t), edits.Label("example.com/team"))
			l.passFor(10 * time.Minute)
			unchanged()
			l.apiStore.quotaErr = nil
			l.wantReplacedVolumes()
		})
	}
}

func TestDeletedVolumeDuringADispute(t *testing.T) {
	for name, isDown := range map[string]bool{"running": false, "down": true} {
		t.Run(name, func(t *testing.T) {
			l, _ := withWrongMajority(t)
			l.passFor(checkInterval)
			volume, id := l.volume(1), l.seat(1).ID
			if l.mustDelete(volume); isDown {
				l.mustDelete(l.pod(1))
				l.kubernetes()
			}
			l.passFor(5 * time.Minute)
			if l.seat(1) == nil || l.seat(1).ID != id || volume.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain {
				l.fatal("the only good copy was given up, or is not retained")
			}
			l.wantError(v1alpha1.ErrVolumeTerminating, "Choose the data to keep first")
		})
	}
}

func TestDisputeEndsDespiteDeletedVolumes(t *testing.T) {
	l, _ := withWrongMajority(t)
	l.passFor(checkInterval)
	wrong := l.volume(0)
	l.mustDelete(wrong)
	l.mustDelete(l.volume(1))
	l.loseVolume(2)
	l.choose("main-1")
	l.passFor(checkInterval)
	l.wantReplacedVolumes()
	l.wantNoWrongData()
	if wrong.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimRetain || l.events(wrong.Name+", which kept the data") != 1 {
		l.fatal("the data that was not chosen is erased, or left status.repair.keptVolumes without an event")
	}
}

func TestVolumeDeletedOutlastsFailedReads(t *testing.T) {
	l := lifeWithVolumes(t, 3)
	l.edit(func(s *v1alpha1.EtcdSpec) { s.Paused = true })
	dial := l.r.Dial
	l.failCalls(errSilent)
	l.mustDelete(l.volume(1))
	l.reconcileOnly(1)
	l.wantVolumeDeleted("main-1")

	l.apiStore.forbiddenForVolumes = "get"
	l.reconcileOnly(1)
	l.wantVolumeDeleted("main-1")
	l.r.Dial = dial
	l.reconcileOnly(1)
	l.wantVolumeDeleted("main-1")

	l.apiStore.forbiddenForVolumes = ""
	l.volume(1).DeletionTimestamp = nil // Somebody has recreated it.
	l.reconcileOnly(1)
	l.wantVolumeDeleted()
}

// withVanishedVolume lets the retained volume of the only member disappear with its PVC.
func withVanishedVolume(t *testing.T) (*life, *corev1.PersistentVolume) {
	l := lifeWithVolumes(t, 1)
	l.r.Recovery = true
	volume := l.volume(0)
	l.mustDelete(volume)
	l.pass()
	for _, o := range []client.Object{l.claim(0), l.pod(0)} {
		l.mustDelete(o)
	}
	l.kubernetes()
	l.bindVolumes()
	l.passFor(2 * time.Minute)
	return l, volume
}

func TestRetainedVolumeThatHasVanished(t *testing.T) {
	l, volume := withVanishedVolume(t)
	l.wantError(v1alpha1.ErrVolumeTerminating, "PersistentVolume "+volume.Name+" is gone")
	if len(l.etcd().Status.RetainedVolumes) != 1 || l.etcd().Status.Disks[0].State != v1alpha1.DiskEmpty {
		l.fatal("the volume is not listed any more, or a restore would wait for it")
	}

	empty := l.claim(0).UID
	volume.DeletionTimestamp, volume.Spec.ClaimRef.UID, volume.Spec.Capacity = nil, "", l.claim(0).Spec.Resources.Requests
	put(l.apiStore, volume)
	if l.pass(); l.claim(0).UID == empty {
		l.fatal("the empty PVC does not make way for the recreated volume")
	}
}

func TestRetainedVolumeIsNotDroppedSilently(t *testing.T) {
	l := lifeWithVolumes(t, 1)
	name := l.volume(0).Name
	l.mustDelete(l.volume(0))
	l.pass()
	l.loseVolume(0)
	if l.passFor(time.Minute); len(l.etcd().Status.RetainedVolumes) != 1 {
		l.fatal("the volume is not listed, although its data is needed")
	}
	l.mustChange(newGate(t), edits.Replicas(3))
	if l.wantReplacedVolumes(); l.events(name+", which had the data of main-0, is gone") != 1 {
		l.fatal("no event says that the storage is left over")
	}
}

func TestAdviceForPodsWithoutTheirVolumes(t *testing.T) {
	l := lifeWithVolumes(t, 3)
	l.r.Recovery = true
	for _, i := range []int{1, 2} {
		l.loseVolume(i)
		l.mustDelete(l.pod(i))
	}
	l.kubernetes()
	l.pod(0).Status.PodIP, l.r.agents = "192.0.2.1", onlyAgent{l, "main-0"}
	l.passFor(5 * time.Minute)
	said := l.allMessages()
	l.wantStatus("main-1: its PersistentVolume "+l.claim(1).Spec.VolumeName+" is gone", "uid: "+string(l.claim(1).UID),
		"--without main-1 --without main-2")
	if strings.Contains(said, "add nodes") || strings.Contains(said, "adding nodes") || strings.Contains(said, "powered off") {
		l.fatal("the status blames the nodes")
	}
}

func TestAdviceForALocalVolume(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*corev1.Node)
		says   []string
	}{
		"cordoned": {func(n *corev1.Node) { n.Spec.Unschedulable = true }, []string{"on node lost, which is cordoned", "kubectl uncordon lost"}},
		"full":     {func(n *corev1.Node) { n.Status.Allocatable = nil }, []string{"Check that node lost is ready, has room"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			l.addNode("free", corev1.ConditionTrue)
			c.change(l.addNode("lost", corev1.ConditionTrue))
			l.strand(corev1.LabelHostname)
			l.passFor(5 * time.Minute)
			if l.wantStatus(c.says...); strings.Contains(l.allMessages(), "add nodes") {
				l.fatal("the status advises to add nodes")
			}
		})
	}
}
func TestRestoreStopsNoMemberWithADeletedVolume(t *testing.T) {
	for how, deletion := range volumeDeletions {
		t.Run(how, func(t *testing.T) {
			l := lifeWithVolumes(t, 3)
			l.withDatabase()
			name, unchanged := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
			deletion.do(l, 0)
			op := l.restore(name)
			l.reconcileRestore(5 * time.Minute)
			unchanged()
			l.wantPhase(op, v1alpha1.PhasePending, "PersistentVolume")
			l.wantError(v1alpha1.ErrVolumeTerminating, "If that operation waits for these volumes, delete it")
		})
	}
}

func TestOverrideOnAVolumeIsRecorded(t *testing.T) {
	l := lifeWithVolumes(t, 3)
	l.pass()
	l.annotateAs("kubectl", l.volume(1), v1alpha1.AnnotationSkipProtection)
	for _, l.apiStore.forbiddenForVolumes = range []string{"", "get", ""} {
		l.pass()
		if got := l.etcd().Status.Overrides; len(got) != 1 || got[0].Name != l.volume(1).Name || l.events(v1alpha1.EventCheckSkipped) != 1 {
			l.fatal("the override is not listed, or was not reported once")
		}
	}
}
