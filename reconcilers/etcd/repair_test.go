package etcd

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/testing/edits"
)

const (
	deadline = 10 * time.Minute
	// strandedVolume is a PersistentVolume that only the node "lost" can mount.
	strandedVolume = "stranded"
	replaceMain1   = "kubectl delete -n plant pvc/data-main-1 pod/main-1"
)

func TestHungMemberIsRestartedOnce(t *testing.T) {
	l := settledLife(t, 3)
	volume, pod, others := l.claim(1).UID, l.pod(1).UID, l.unchanged(0, 2)
	l.diskOf(1).frozenPod = pod
	l.passFor(deadline - time.Minute)
	l.wantStatus("Quorate will restart pod main-1")
	if l.pod(1).UID != pod {
		l.fatal("the pod was restarted before the deadline")
	}
	for i := 0; i < waits && l.pod(1).UID == pod; i++ {
		l.pass()
	}
	// The next pod hangs too. Nothing shows that the volume is at fault, so a person decides.
	l.diskOf(1).frozenPod = l.pod(1).UID
	again := l.unchanged(1)
	l.passFor(3 * deadline)
	l.wantStatus("ERR_REPLACE_MEMBER", replaceMain1)
	again()
	if others(); l.pod(1).UID == pod || l.claim(1).UID != volume {
		l.fatal("want one restart on the same volume")
	}
}

// A leader can hang while it sends a snapshot, and a restart of the recipient does not end that.
func TestRestartOfAHungMemberMovesTheLeadershipOnce(t *testing.T) {
	for name, c := range map[string]struct {
		prepare   func(*life)
		wantMoves int
	}{
		"the members agree":                   {func(*life) {}, 1},
		"no data is chosen":                   {(*life).disputeMain0, 0},
		"only the leader has the chosen data": {func(l *life) { l.disputeMain0(); l.choose("main-0") }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			l.withComparedDatabase()
			l.leader, l.diskOf(2).frozenPod = l.seat(0).ID, l.pod(2).UID
			c.prepare(l)
			l.passWithFault(3*deadline, l.hangInEveryPod(2))
			if l.events("Restarting pod main-2") != 1 || l.events("Leadership moved") != c.wantMoves {
				l.fatal(fmt.Sprintf("want one restart, and %d moves of the leadership", c.wantMoves))
			}
		})
	}
}

func TestFailedMoveOfTheLeadershipDoesNotHoldUpARestart(t *testing.T) {
	l := settledLife(t, 3)
	l.leader, l.diskOf(2).frozenPod = l.seat(0).ID, l.pod(2).UID
	l.moveFailure = context.DeadlineExceeded
	l.passFor(3 * deadline)
	if l.events("Restarting pod main-2") != 1 || l.events("Cannot move leadership from") != 1 || l.events("Leadership moved") != 0 {
		l.fatal("want one restart, and one warning of the failed move")
	}
	l.settle()
}

func TestRepairMovesTheLeadershipToAMemberWithConfirmedData(t *testing.T) {
	l := settledLife(t, 5)
	l.withComparedDatabase()
	l.passFor(checkInterval / 2) // No comparison is due at the deadline, where it would confirm all members.
	l.leader, l.diskOf(4).frozenPod = l.seat(0).ID, l.pod(4).UID
	l.passWithFault(2*deadline, func() {
		found := &l.etcd().Status.Repair
		found.IndependentMembers = slices.DeleteFunc(found.IndependentMembers, func(m v1alpha1.IndependentMember) bool {
			return m.ID != etcdclient.FormatID(l.seat(2).ID)
		})
	})
	if l.leader != l.seat(2).ID {
		l.fatal("main-2 does not lead")
	}
}

// The leadership cannot move, and the member with wrong data serves until the learner has joined.
func TestHungLearnerIsReplacedIfOnlyTheLeaderHasTheChosenData(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*played)
		isKept  bool
	}{
		"only a copy":    {func(*played) {}, false},
		"old data":       {func(d *played) { d.oldData = []agent.OldData{{Name: "a-b"}} }, true},
		"unknown data":   {func(d *played) { d.oldData = []agent.OldData{{}} }, true},
		"an older agent": {func(d *played) { d.hasOldAgent = true }, true},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			l.withComparedDatabase()
			c.prepare(l.diskOf(2))
			l.leader, l.seat(2).Learner = l.seat(0).ID, true
			hang, chosen := l.hangInEveryPod(2), l.unchanged(0)
			l.disputeMain0()
			if l.passWithFault(2*deadline, hang); l.events("Replacing member") > 0 {
				l.fatal("a member was replaced before the choice")
			}
			l.choose("main-0")
			l.passWithFault(2*deadline, hang)
			chosen()
			l.wantNoWrongData()
			if isKept := l.events("Keeping the data of main-2") > 0; isKept != c.isKept || l.events("Keeping the data of main-1") != 1 {
				l.fatal(fmt.Sprintf("want the voter's volume to be kept, and the learner's: %t", c.isKept))
			}
		})
	}
}

func TestHungVoterIsNotReplacedInADispute(t *testing.T) {
	l := settledLife(t, 3)
	l.withComparedDatabase()
	l.leader = l.seat(0).ID
	hang := l.hangInEveryPod(2)
	l.disputeMain0()
	l.choose("main-0")
	if l.passWithFault(3*deadline, hang); l.events("Replacing member main-2") > 0 {
		l.fatal("a voter whose data was never compared was replaced")
	}
}

func TestHungLearnerIsReplacedIfTheOtherChosenMemberIsDown(t *testing.T) {
	l := settledLife(t, 5)
	l.withComparedDatabase()
	l.leader, l.seat(4).Learner, l.diskOf(2).wrong = l.seat(0).ID, true, true
	hangLearner := l.hangInEveryPod(4)
	l.disputeMain0()
	hangVoter := l.hangInEveryPod(3)
	l.choose("main-0 and main-3")
	if l.passWithFault(4*deadline, func() { hangLearner(); hangVoter() }); l.events("Replacing member main-4") != 1 {
		l.fatal("want one replacement of the learner")
	}
}

// hangInEveryPod freezes a member, and returns a fault that keeps it frozen until it is replaced.
func (l *life) hangInEveryPod(ordinal int) (renew func()) {
	member := *l.seat(ordinal)
	renew = func() {
		if seat := l.seat(ordinal); seat != nil && seat.ID == member.ID {
			l.diskOf(ordinal).frozenPod, seat.Learner = l.pod(ordinal).UID, member.Learner
		}
	}
	renew()
	return renew
}

// disputeMain0 gives main-0 other data than main-1, while main-2 cannot be compared.
func (l *life) disputeMain0() {
	l.diskOf(1).wrong = true
	l.passFor(checkInterval + time.Minute)
	l.wantStatus("ERR_DATA_MISMATCH")
}

func TestDamagedVolumeIsReplaced(t *testing.T) {
	for name, harm := range map[string]func(*played){
		"the agent finds damage": func(d *played) { d.damaged = true },
		"etcd reports damage":    func(d *played) { d.stale = true },
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			volume, others := l.claim(1).UID, l.unchanged(0, 2)
			harm(l.diskOf(1))
			if l.passFor(deadline - time.Minute); l.claim(1).UID != volume {
				l.fatal("the volume was replaced before the deadline")
			}
			l.passFor(5 * time.Minute)
			l.wantReady()
			others()
		})
	}
}

func TestRepairsAreLimited(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	l := settledLife(t, 3)
	for range 4 {
		l.wantReady()
		l.diskOf(1).damaged = true
		l.passFor(deadline + 5*time.Minute)
	}
	l.wantStatus("3 times", replaceMain1)
	l.passFor(4 * time.Hour)
	l.wantReady()
}

func TestTwoDamagedMembersOfFiveAreReplacedInTurn(t *testing.T) {
	l := settledLife(t, 5)
	l.diskOf(1).damaged, l.diskOf(3).damaged = true, true
	if l.passFor(deadline + 5*time.Minute); l.diskOf(1).damaged == l.diskOf(3).damaged {
		l.fatal("want exactly one volume to be replaced")
	}
	l.passFor(deadline)
	l.wantReady()
}

func TestRepairLeavesAlone(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, c := range map[string]struct {
		harm   func(*life)
		status string
	}{
		"a catch-up or a defragmentation": {func(l *life) { l.diskOf(1).frozenPod, l.diskOf(1).busy = l.pod(1).UID, true }, "catching up or defragmenting"},
		"a full volume":                   {func(l *life) { l.diskOf(1).full = true }, "increase spec.storage.size"},
		"a faulty image":                  {func(l *life) { l.mustChange(newGate(t), edits.Image(edits.MissingImage)) }, "ImagePullBackOff"},
		"a cluster without a quorum":      {func(l *life) { l.diskOf(0).damaged, l.diskOf(1).damaged = true, true }, "No quorum"},
		"autoRepair false": {func(l *life) {
			l.edit(func(s *v1alpha1.EtcdSpec) { s.AutoRepair = new(false) })
			l.diskOf(1).damaged = true
		}, "spec.autoRepair is false"},
		"a member that only the manager cannot reach": {func(l *life) {
			l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
				conn, err := l.dial(ctx, o)
				return hidingConn{conn, "main-1"}, err
			}
		}, "only the manager cannot reach it"},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			c.harm(l)
			l.passFor(3 * time.Minute) // A crashing pod is restarted once, so that its agent checks the disk.
			check := l.unchanged(0, 1, 2)
			l.passFor(3 * deadline)
			check()
			l.wantStatus(c.status)
		})
	}
}

// hidingConn cannot reach one member.
type hidingConn struct {
	Cluster
	member string
}

func (c hidingConn) View(ctx context.Context) (*etcdclient.View, error) {
	v, err := c.Cluster.View(ctx)
	if err == nil {
		v.Members[slices.IndexFunc(v.Members, func(m guard.Member) bool { return m.Name == c.member })].Healthy = false
	}
	return v, err
}

func (l *life) addNode(name string, ready corev1.ConditionStatus) *corev1.Node {
	node := readyNode(name)
	node.Status.Conditions[0].Status = ready
	put(l.apiStore, node)
	return node
}

// strand ties the volume of main-1 to a node label, and deletes the pod as the loss of that node does.
func (l *life) strand(key string) {
	l.tieVolume(key)
	l.mustDelete(l.pod(1))
}

func (l *life) tieVolume(key string) {
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: strandedVolume}}
	volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{"lost"}}},
	}}}}
	volume.Spec.ClaimRef = &corev1.ObjectReference{UID: l.claim(1).UID}
	put(l.apiStore, volume)
	l.claim(1).Spec.VolumeName = strandedVolume
}

func TestVolumeOnAnAbsentNode(t *testing.T) {
	for name, c := range map[string]struct {
		key     string
		prepare func(*life)
		status  string // It is empty if the member is replaced.
	}{
		"a free node": {corev1.LabelHostname, func(l *life) { l.addNode("free", corev1.ConditionTrue) }, ""},
		"no free node": {corev1.LabelHostname, func(l *life) {
			l.addNode("off", corev1.ConditionUnknown)
			l.addNode("cordoned", corev1.ConditionTrue).Spec.Unschedulable = true
			l.addNode("tainted", corev1.ConditionTrue).Spec.Taints = []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}
			l.pod(0).Spec.NodeName = l.addNode("taken", corev1.ConditionTrue).Name
		}, "no other node can run it"},
		"an autoscaler": {corev1.LabelHostname, func(l *life) { l.addNode("off", corev1.ConditionUnknown) }, "skip-restart-check=true"},
		"an autoscaler and a waiver": {corev1.LabelHostname, func(l *life) {
			l.addNode("off", corev1.ConditionUnknown)
			metav1.SetMetaDataAnnotation(&l.etcd().ObjectMeta, v1alpha1.AnnotationSkipRestartCheck, "true")
		}, ""},
		"the node is only off": {corev1.LabelHostname, func(l *life) {
			l.addNode("free", corev1.ConditionTrue)
			l.addNode("lost", corev1.ConditionUnknown)
		}, replaceMain1},
		"a zone without nodes": {corev1.LabelTopologyZone, func(l *life) { l.addNode("free", corev1.ConditionTrue) }, replaceMain1},
	} {
		t.Run(name, func(t *testing.T) {
			l := settledLife(t, 3)
			volume := l.claim(1).UID
			c.prepare(l)
			l.strand(c.key)
			l.passFor(deadline + 5*time.Minute)
			if l.wantStatus(c.status); l.isReady() != (c.status == "") || (l.claim(1).UID != volume) != (c.status == "") {
				l.fatal("the wrong decision")
			}
		})
	}
}

func TestNodeMustBeAbsentForTheWholeDeadline(t *testing.T) {
	l := settledLife(t, 3)
	l.addNode("free", corev1.ConditionTrue)
	lost := l.addNode("lost", corev1.ConditionUnknown)
	l.strand(corev1.LabelHostname)
	l.passFor(2 * deadline)
	check := l.unchanged(1)
	delete(l.apiStore.objects, keyOf(lost, lost.Name))
	l.passFor(deadline - time.Minute)
	check()
	l.passFor(5 * time.Minute)
	l.wantReady()
}

func TestNodeThatIsOffIsWaitedFor(t *testing.T) {
	l := healthyLifeWithTLS(t)
	l.diskOf(1).frozenPod = l.pod(1).UID
	l.setUnready("main-1")
	l.pod(1).Status.Conditions[1].Status = corev1.ConditionTrue // Its kubelet reports nothing any more.
	for range 3 {
		l.reconcileOnly(1)
		l.wantStatus(replaceMain1 + " --force")
		l.clock.SetTime(l.clock.Now().Add(deadline))
	}
	if !l.pod(1).DeletionTimestamp.IsZero() || l.seat(1) == nil {
		l.fatal("the member was restarted or removed")
	}
}
