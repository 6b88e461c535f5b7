package etcd

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
)

// stopNode makes the Node of a member NotReady. The simulated pod still terminates, so only a check can keep the members running.
func (l *life) stopNode(ordinal int) {
	for _, node := range l.apiStore.spareNodes() {
		if node.Name == l.pod(ordinal).Spec.NodeName {
			node.Status.Conditions[0].Status = corev1.ConditionUnknown
		}
		put(l.apiStore, &node)
	}
	l.diskOf(ordinal).frozenPod = l.pod(ordinal).UID
}

func TestRestoreBesideADeadNodeStopsNothing(t *testing.T) {
	l := settledLife(t, 3)
	name, check := l.withBackup().add(1, nil), l.unchanged(0, 1, 2)
	l.stopNode(1)
	op := l.restore(name)
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "quorate restore etcd main -n plant --backup hourly --snapshot "+string(name)+" --without-undo --without main-1 --override --follow")
	check()

	op = l.restore(name)
	op.Spec.Without = []string{"main-1"}
	l.wantRestored(op, restoredCluster, "")
}

// silentAgent answers for all agents but that of one member.
type silentAgent struct {
	*life
	member string
}

func (a silentAgent) RoundTrip(request *http.Request) (*http.Response, error) {
	if strings.HasPrefix(request.URL.Host, a.member+".") {
		return nil, errNoAgent
	}
	return a.life.RoundTrip(request)
}

// A Node stays Ready for a while after it has lost power.
func TestRestoreWaitsForASilentNode(t *testing.T) {
	l := settledLife(t, 3)
	name, check := l.withBackup().add(1, nil), l.unchanged(0, 2)
	l.r.agents, l.diskOf(1).frozenPod = silentAgent{l, "main-1"}, l.pod(1).UID
	op := l.restore(name)
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePending, "may be down")
	l.stopNode(1)
	l.pass()
	l.wantPhase(op, v1alpha1.PhasePaused, "--without main-1")
	check()
}

func TestWholeSafetySnapshotEndsAtTheDeadline(t *testing.T) {
	c := awaitingBase(t)
	check := c.unchanged(0, 1, 2)
	c.report("", "Users have changed.")
	c.passFor(4 * time.Minute)
	c.want(true, v1alpha1.PhasePending, "etcd rejects writes")
	c.restartManager()
	c.passFor(time.Minute)
	c.want(false, v1alpha1.PhasePaused, "--write-stop-deadline 10m0s --override --follow")
	check()
}

// whileSeeding returns a restore without staging whose seed pod does not end.
func whileSeeding(t *testing.T, prepare func(*life, *v1alpha1.EtcdOperation)) (*life, *v1alpha1.EtcdOperation) {
	l := settledLife(t, 3)
	op := l.restore(l.withBackup().add(1, nil))
	op.Spec.Without, l.isSeedSlow = []string{"main-2"}, true
	if prepare != nil {
		prepare(l, op)
	}
	l.passUntil("the seed pod", func() bool { return l.seedPod() != nil })
	return l, op
}

func (l *life) seedPod() *corev1.Pod { return one[*corev1.Pod](l.apiStore, l.names.SeedPod()) }

func TestOldClusterServesAgainAtTheDeadline(t *testing.T) {
	for name, meanwhile := range map[string]func(*life){
		"nothing else happens":             func(*life) {},
		"the manager restarts":             (*life).restartManager,
		"a Secret holds all later changes": func(l *life) { l.addForeignTokenKey() },
	} {
		t.Run(name, func(t *testing.T) {
			l, op := whileSeeding(t, nil)
			old := l.cluster
			l.reconcileRestore(3 * time.Minute)
			l.wantPhase(op, v1alpha1.PhaseRunning, "is building the new cluster")
			meanwhile(l)
			l.reconcileRestore(2 * time.Minute)
			l.wantPhase(op, v1alpha1.PhasePaused, "the write stop has reached its deadline of 5m0s")
			l.wantNoHelperPods()
			if !l.quorate() || l.cluster != old {
				l.fatal("the old cluster does not serve")
			}
		})
	}
}

func TestSlowSeedMayFinish(t *testing.T) {
	for name, prepare := range map[string]func(*life, *v1alpha1.EtcdOperation){
		"with a later deadline": func(_ *life, op *v1alpha1.EtcdOperation) { op.Spec.Restore.WriteStopDeadlineSeconds = 3600 },
		"without a quorum": func(l *life, _ *v1alpha1.EtcdOperation) {
			l.diskOf(1).stale, l.diskOf(2).stale = true, true
			l.kubernetes()
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, op := whileSeeding(t, prepare)
			l.reconcileRestore(30 * time.Minute)
			l.isSeedSlow = false
			l.wantRestored(op, restoredCluster, "")
		})
	}
}

func TestDeadlineThatIsTooShortStopsNothing(t *testing.T) {
	l := settledLife(t, 3)
	check := l.unchanged(0, 1, 2)
	op := l.restore(l.withBackup().add(1, func(m *snapshot.Meta) { m.PlainSize = 2 << 30 }))
	op.Spec.Without, op.Spec.Restore.WriteStopDeadlineSeconds = []string{"main-2"}, 30
	l.reconcileRestore(time.Minute)
	l.wantPhase(op, v1alpha1.PhasePaused, "would exceed its deadline of 30s")
	check()
}

// An injected sidecar keeps the pod Running after the job has ended.
func TestSeedIsReadBesideASidecar(t *testing.T) {
	l, op := whileSeeding(t, nil)
	l.isSeedSlow = false
	l.kubernetes()
	l.seedPod().Status.Phase = corev1.PodRunning
	l.reconcileOnly(1)
	l.wantPhase(op, v1alpha1.PhaseRunning, "Created cluster")
}

// shortenLink makes a pod's link to the snapshot end a second after the pod's creation.
func (l *life) shortenLink(pod *corev1.Pod) {
	job := jobOf(l.t, pod)
	job.Snapshot.Expires = pod.CreationTimestamp.Add(time.Second)
	encoded, err := json.Marshal(job)
	noError(l.t, err)
	pod.Spec.Containers[0].Env[0].Value = string(encoded)
}

func TestPodWithAnExpiredLinkIsReplaced(t *testing.T) {
	t.Run("seed", func(t *testing.T) {
		l, op := whileSeeding(t, nil)
		pod := l.seedPod()
		l.shortenLink(pod)
		if l.reconcileOnly(1); pod.DeletionTimestamp != nil {
			l.fatal("a download that had begun was interrupted")
		}
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
		if l.reconcileOnly(1); pod.DeletionTimestamp == nil {
			l.fatal("the pod keeps its expired link")
		}
		l.isSeedSlow = false
		l.wantRestored(op, restoredCluster, "")
	})
	t.Run("staging", func(t *testing.T) {
		l, op := whileStaging(t)
		l.shortenLink(l.stagingPod(0))
		l.stagers.exit = &staged.Report{State: staged.BadData, Message: "HTTP status 403"}
		l.kubernetes()
		l.stagers.exit = nil
		l.stagingPod(0).Status.ContainerStatuses[0].State.Terminated.StartedAt = metav1.NewTime(l.clock.Now())
		l.wantRestored(op, stagedCluster, "")
	})
}

func TestDoubtfulWholeSafetySnapshotIsRepeated(t *testing.T) {
	for name, answer := range map[string]func(safetyCase){
		"a member had wrong data": func(c safetyCase) {
			c.etcd().Status.Repair.LastMismatch = metav1.NewTime(c.clock.Now().Add(-time.Second))
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
		},
		"its member had no quorum": func(c safetyCase) { c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true}) },
	} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t)
			c.report("", "Users have changed.")
			answer(c)
			c.want(true, v1alpha1.PhasePending, "Taking a safety snapshot")
			c.list(v1alpha1.Snapshot{UndoOf: c.op.Name})
			c.want(true, v1alpha1.PhaseRunning, "")
		})
	}
}

// The quorum may have returned and gone again while no manager ran.
func TestSnapshotWithoutQuorumIsRepeatedAfterARestart(t *testing.T) {
	c := awaitingBase(t)
	c.loseQuorum()
	c.pass()
	c.restartManager()
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true})
	c.want(false, v1alpha1.PhasePending, "Taking a safety snapshot")
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true})
	c.want(false, v1alpha1.PhaseRunning, "")
}

func TestOneLostAnswerKeepsTheWriteStop(t *testing.T) {
	for name, lose := range map[string]func(safetyCase){
		"the member list":   func(c safetyCase) { c.failDials(context.DeadlineExceeded) },
		"an agent's report": func(c safetyCase) { c.r.agents = silentAgent{c.life, "main-1"} },
	} {
		t.Run(name, func(t *testing.T) {
			c := awaitingBase(t, func(l *life) { l.stagers.cannotStart = true })
			c.report("base", "")
			dial, agents := c.r.Dial, c.r.agents
			lose(c)
			c.pass()
			c.r.Dial, c.r.agents = dial, agents
			c.listParts(currentRevision)
			c.want(true, v1alpha1.PhaseRunning, "")
		})
	}
}

func TestRestoreDoesNotStartOverForEver(t *testing.T) {
	c := awaitingBase(t)
	for range 3 {
		c.report("base", "")
		c.want(true, v1alpha1.PhasePending, "Saving the last changes")
		c.drop(c.stagingPod(1))
		c.passFor(time.Minute)
	}
	c.want(false, v1alpha1.PhasePaused, "has started over 3 times")
}

func TestWholeSnapshotThatCannotFinishStopsNoWrite(t *testing.T) {
	c := awaitingBase(t)
	c.passFor(20 * time.Minute)
	c.d.freezeErr = errors.New("it must not be called")
	c.report("", "Users have changed.")
	c.want(false, v1alpha1.PhasePaused, "--write-stop-deadline 41m0s")
}

func TestAbsenceOfTheManagerIsNoSlowSnapshot(t *testing.T) {
	c := awaitingBase(t)
	c.restartManager()
	c.clock.SetTime(c.clock.Now().Add(20 * time.Minute))
	c.report("", "The recording has a gap.")
	c.want(true, v1alpha1.PhasePending, "Taking a safety snapshot")
}

func TestWholeSnapshotIsNotRepeatedWithoutTime(t *testing.T) {
	c := awaitingBase(t)
	c.report("", "Users have changed.")
	c.passFor(3 * time.Minute)
	c.list(v1alpha1.Snapshot{UndoOf: c.op.Name, WithoutQuorum: true})
	c.want(false, v1alpha1.PhasePaused, "would exceed its deadline")
}

func TestCommandSkipsASafetySnapshotThatNoMemberCanProvide(t *testing.T) {
	c := awaitingBase(t)
	c.loseQuorum()
	c.backup.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse}}
	c.reconcileRestore(time.Minute)
	c.want(false, v1alpha1.PhasePaused, "--without-undo --override --follow")
}

func TestStoreCheckIsRepeatedDuringALongFirstPart(t *testing.T) {
	c := awaitingBase(t, func(l *life) { l.stagers.cannotStart = true })
	c.helperFailure = "unreachable"
	c.passFor(10 * time.Minute)
	c.want(false, v1alpha1.PhasePaused, "cannot read the snapshot")
}

func TestPodWithAFinalizerStopsNothing(t *testing.T) {
	l := settledLife(t, 3)
	op, check := l.restore(l.withBackup().add(1, nil)), l.unchanged(0, 2)
	op.Spec.Without = []string{"main-1"}
	l.pod(1).Finalizers, l.pod(1).DeletionTimestamp = []string{"example.com/hold"}, new(metav1.NewTime(l.clock.Now().Add(-time.Hour)))
	l.reconcileOnly(1)
	l.wantPhase(op, v1alpha1.PhasePaused, "has the finalizers example.com/hold")
	check()
}
