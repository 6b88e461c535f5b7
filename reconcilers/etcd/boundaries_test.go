package etcd

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// boundary changes what a reconcile has read of three healthy members, of which main-0 leads.
type boundary func(*life, *state.Observed)

func allOf(changes ...boundary) boundary {
	return func(l *life, s *state.Observed) {
		for _, change := range changes {
			change(l, s)
		}
	}
}

func noList(_ *life, s *state.Observed) { s.View = nil }

func inDispute(_ *life, s *state.Observed) { s.Etcd.Status.Repair.DataDisputed = true }

func inDowngrade(_ *life, s *state.Observed) { s.Etcd.Status.Downgrade = "3.5.0" }

func withStranger(_ *life, s *state.Observed) {
	s.View.Members = append(s.View.Members, stranger("other-0", "3.6.0"))
}

func lastUnlisted(_ *life, s *state.Observed) { s.View.Members = s.View.Members[:2] }

func specReplicas(n int32) boundary {
	return func(_ *life, s *state.Observed) { s.Etcd.Spec.Replicas = &n }
}

func memberDown(i int) boundary {
	return func(_ *life, s *state.Observed) { s.View.Members[i].Healthy, s.Pod(i).Status.Conditions = false, nil }
}

func memberCorrupt(i int) boundary {
	return func(_ *life, s *state.Observed) {
		s.Etcd.Status.Repair.CorruptMembers, s.View.Members[i].Healthy = []v1alpha1.HexID{etcdclient.FormatID(s.View.Members[i].ID)}, false
	}
}

func dataChosen(i int) boundary {
	return allOf(inDispute, func(_ *life, s *state.Observed) {
		s.Etcd.Status.Repair.DisputedSince = s.Now()
		_, choice, _ := strings.Cut(guard.TrustCommand(s.Etcd, etcdclient.FormatID(s.View.Members[i].ID)), v1alpha1.AnnotationTrustMember+"=")
		s.Etcd.Annotations = map[string]string{v1alpha1.AnnotationTrustMember: choice}
	})
}

func pvcDeleted(i int) boundary {
	return func(_ *life, s *state.Observed) { s.PVC(i).DeletionTimestamp = new(s.Now()) }
}

func podStopping(i int) boundary {
	return func(_ *life, s *state.Observed) {
		s.Pod(i).DeletionTimestamp = &metav1.Time{Time: s.Now().Add(time.Second)}
	}
}

// boundaryCases has the changes of each case, and the result that they must give.
type boundaryCases[T comparable] map[string]struct {
	changes []boundary
	want    T
}

func given(changes ...boundary) []boundary { return changes }

// check gives each case a copy of one settled life, because settling takes much longer than one step.
func (cases boundaryCases[T]) check(t *testing.T, result func(*life, *features) T) {
	t.Helper()
	l := settledLife(t, 3)
	l.bindVolumes()
	l.clock.SetTime(l.clock.Now().Add(time.Hour))
	objects, disk := l.apiStore.objects, *l.diskOf(2)
	for name, c := range cases {
		l.apiStore.objects, l.leader = map[string]client.Object{}, l.seat(0).ID
		for key, o := range objects {
			l.apiStore.objects[key] = o.DeepCopyObject().(client.Object)
		}
		*l.diskOf(2) = disk
		l.restartManager()
		f := l.r.newFeatures(l.etcd().DeepCopy())
		noError(t, errors.Join(f.observe.ReadObjects(t.Context()), f.observe.ReadMembers(t.Context())))
		allOf(c.changes...)(l, f.state)
		for i := range 3 {
			f.state.Pod(i).DeepCopyInto(l.pod(i))
			f.state.PVC(i).DeepCopyInto(l.claim(i))
		}
		if got := result(l, f); got != c.want {
			t.Errorf("%s: got %#v, want %#v", name, got, c.want)
		}
	}
}

// effectsOf runs a step, and lists what it has retained, deleted, or begun to remove.
func (l *life) effectsOf(step func(context.Context) error) string {
	var effects []string
	l.t.Helper()
	before := l.apiStore.version
	if err := step(l.t.Context()); !errors.Is(err, act.ErrNoSuccessor) {
		noError(l.t, err)
	}
	for _, o := range all[client.Object](l.apiStore) {
		if version, _ := strconv.Atoi(o.GetResourceVersion()); version > before && o.GetDeletionTimestamp() != nil {
			effects = append(effects, "delete "+o.GetName())
		}
		if v, ok := o.(*corev1.PersistentVolume); ok && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain {
			effects = append(effects, "retain "+v.Spec.ClaimRef.Name)
		}
	}
	for _, m := range l.etcd().Status.RemovedMembers {
		effects = append(effects, "remove "+m.Name)
	}
	slices.Sort(effects)
	return strings.Join(effects, ", ")
}

func lastDisk(disk v1alpha1.DiskState) boundary {
	return allOf(noList, func(_ *life, s *state.Observed) { s.Etcd.Status.Disks = []v1alpha1.MemberDisk{2: {State: disk}} })
}

func recoveryWithout(abandoned ...string) boundary {
	return func(_ *life, s *state.Observed) {
		s.Etcd.Status.Recovery = &v1alpha1.Recovery{Step: v1alpha1.RecoveryStopping, Abandoned: abandoned}
	}
}

func TestWhenTheDataOfAVolumeIsNeeded(t *testing.T) {
	learner := func(i int) boundary { return func(_ *life, s *state.Observed) { s.View.Members[i].Learner = true } }
	boundaryCases[bool]{
		"the others are a quorum":     {nil, false},
		"another member is down":      {given(memberDown(0)), true},
		"another PVC is Terminating":  {given(pvcDeleted(0)), true},
		"another member is a learner": {given(learner(0)), true},
		"three of four are left":      {given(withStranger), false},
		"two of four are left":        {given(withStranger, memberDown(0)), true},
		"a learner":                   {given(learner(2), memberDown(0)), false},
		"an unknown volume":           {given(noList), true},
		"a damaged volume":            {given(lastDisk(v1alpha1.DiskDamaged)), true},
		"an empty volume":             {given(lastDisk(v1alpha1.DiskEmpty)), false},
		"a recovery":                  {given(recoveryWithout("main-1")), true},
		"a recovery without it":       {given(recoveryWithout("main-2")), false},
	}.check(t, func(_ *life, f *features) bool { return f.state.IsDataNeeded(2) })
}

func TestWhenATerminatingVolumeIsRetained(t *testing.T) {
	const retained = "retain data-main-2"
	recorded := func(_ *life, s *state.Observed) {
		s.Etcd.Status.RetainedVolumes = []v1alpha1.RetainedVolume{{Member: "main-2", Volume: s.PVC(2).Spec.VolumeName, ReclaimPolicy: "Delete"}}
	}
	boundaryCases[string]{
		"the others are a quorum":       {given(pvcDeleted(2)), ""},
		"another member is down":        {given(pvcDeleted(2), memberDown(0)), retained},
		"a log without a quorum":        {given(pvcDeleted(2), lastDisk(v1alpha1.DiskLog)), retained},
		"a recovery":                    {given(pvcDeleted(2), noList, recoveryWithout()), retained},
		"a new pod finds an empty disk": {given(pvcDeleted(2), recorded, lastDisk(v1alpha1.DiskEmpty)), retained},
		"the quorum has returned":       {given(pvcDeleted(2), recorded), ""},
	}.check(t, func(l *life, f *features) string { return l.effectsOf(f.volumes.RetainVolumes) })
}

// A recovery stops the pods unless it gets this error, and Kubernetes then deletes a volume that is not retained.
func TestWhenARecoveryLearnsOfAFailedRetention(t *testing.T) {
	refused := func(verb string) boundary {
		return func(l *life, _ *state.Observed) { l.apiStore.forbiddenForVolumes = verb }
	}
	recovering := allOf(noList, recoveryWithout("main-1"))
	boundaryCases[bool]{
		"the volume is retained":       {given(recovering, pvcDeleted(2)), false},
		"the volume cannot be read":    {given(recovering, pvcDeleted(2), refused("get")), true},
		"the volume cannot be patched": {given(recovering, pvcDeleted(2), refused("patch")), true},
		"the volume is abandoned":      {given(recovering, pvcDeleted(1), refused("patch")), false},
	}.check(t, func(l *life, f *features) bool {
		noError(t, f.recovery.KeepVolumes(t.Context()))
		l.apiStore.forbiddenForVolumes = ""
		return f.recovery.RetentionError() != nil
	})
}

func TestWhatIsRecordedOfALog(t *testing.T) {
	written := func(l *life, _ *state.Observed) { l.diskOf(2).term, l.diskOf(2).index = 4, 50 }
	foreign := func(l *life, _ *state.Observed) { l.diskOf(2).cluster++ }
	boundaryCases[v1alpha1.MemberDisk]{
		"this cluster's log":    {given(written), v1alpha1.MemberDisk{Name: "main-2", State: v1alpha1.DiskLog, Term: 4, Index: 50}},
		"another cluster's log": {given(written, foreign), v1alpha1.MemberDisk{Name: "main-2", State: v1alpha1.DiskUnknown}},
	}.check(t, func(_ *life, f *features) v1alpha1.MemberDisk { return f.volumes.Remote.Disk(t.Context(), 2) })
}

func TestWhenAScaleInRemovesAMember(t *testing.T) {
	toOne := allOf(specReplicas(1), func(l *life, s *state.Observed) { l.etcd().Spec.Replicas = s.Etcd.Spec.Replicas })
	boundaryCases[string]{
		"all are healthy":                  {given(toOne), "remove main-2"},
		"the remaining pod stops":          {given(toOne, podStopping(0)), ""},
		"a surplus pod stops":              {given(toOne, podStopping(1)), ""},
		"a surplus member has stopped":     {given(toOne, podStopping(1), memberDown(1)), "remove main-1"},
		"the remaining member is down":     {given(toOne, memberDown(0)), ""},
		"the remaining PVC is Terminating": {given(toOne, pvcDeleted(0)), ""},
	}.check(t, func(l *life, f *features) string {
		noError(t, f.membership.RecordScaleOperation(t.Context()))
		return l.effectsOf(f.membership.ScaleIn)
	})
}

func TestWhenAMemberWithATerminatingPVCIsRemoved(t *testing.T) {
	boundaryCases[string]{
		"the others are healthy": {given(pvcDeleted(1)), "remove main-1"},
		"another member is down": {given(pvcDeleted(1), memberDown(0)), ""},
		"another has to join":    {given(pvcDeleted(1), lastUnlisted), ""},
		"another pod stops":      {given(pvcDeleted(1), podStopping(0)), ""},
		"a downgrade":            {given(pvcDeleted(1), inDowngrade), ""},
		"others have joined":     {given(pvcDeleted(1), withStranger), ""},
		"a dispute":              {given(pvcDeleted(1), inDispute), ""},
		"its data was chosen":    {given(pvcDeleted(1), dataChosen(1)), ""},
		"other data was chosen":  {given(pvcDeleted(1), dataChosen(0)), "remove main-1"},
	}.check(t, func(l *life, f *features) string { return l.effectsOf(f.membership.ReplaceDeletedVolumes) })
}

func TestWhenALostMemberIsReplaced(t *testing.T) {
	const replaced = "delete data-main-2, delete main-2"
	exit := func(cause agent.Cause) boundary {
		return allOf(memberDown(2), func(_ *life, s *state.Observed) {
			ended := s.Pod(2).Status.InitContainerStatuses[0].State.Terminated
			ended.ExitCode, ended.Message = 1, string(cause)+`: why [disk="no WAL" cluster=0 member=0]`
		})
	}
	lost, removed := exit(agent.CauseDiskLost), exit(agent.CausePermanentlyRemoved)
	healed := func(_ *life, s *state.Observed) { s.View.Members[2].Healthy = true }
	neverRan := func(_ *life, s *state.Observed) { s.Pod(2).Status = corev1.PodStatus{} }
	boundaryCases[string]{
		"a lost disk":                  {given(lost), "remove main-2"},
		"another member is down":       {given(lost, memberDown(0)), ""},
		"another pod stops":            {given(lost, podStopping(0)), ""},
		"after the removal":            {given(lost, lastUnlisted), replaced},
		"no member list":               {given(lost, noList), ""},
		"a removed member":             {given(removed, lastUnlisted), replaced},
		"an outdated pod status":       {given(removed, healed), ""},
		"removed by those that joined": {given(removed, lastUnlisted, withStranger), ""},
		"another cluster's data":       {given(exit(agent.CauseOtherCluster), lastUnlisted), ""},
		"a copied volume":              {given(exit(agent.CauseCopiedVolume), lastUnlisted), ""},
		"a failed check":               {given(exit(agent.CauseCheckFailed), lastUnlisted), ""},
		"a voter's pod cannot run":     {given(memberDown(2), neverRan), ""},
	}.check(t, func(l *life, f *features) string { return l.effectsOf(f.membership.ReplaceLostMembers) })

	sameData := func(_ *life, s *state.Observed) {
		ids := []v1alpha1.HexID{etcdclient.FormatID(s.View.Members[0].ID), etcdclient.FormatID(s.View.Members[2].ID)}
		s.Etcd.Status.Repair.DataGroups = []v1alpha1.DataGroup{{Members: ids}}
	}
	copied := exit(agent.CauseCopiedVolume)
	boundaryCases[string]{
		"the advice for a copied volume":     {given(copied), "data, delete PVC"},
		"that advice during a dispute":       {given(copied, inDispute), "Do not delete PVC"},
		"only it has the chosen data":        {given(copied, dataChosen(2)), "Do not delete PVC"},
		"a healthy member has that data too": {given(copied, sameData, dataChosen(2)), "skip-protection"},
		"no member during a dispute":         {given(copied, inDispute, lastUnlisted), "data, delete PVC"},
	}.check(t, func(_ *life, f *features) string {
		noError(t, f.membership.ReplaceLostMembers(t.Context()))
		return regexp.MustCompile("(data,|Do not) delete PVC|skip-protection").FindString(f.membership.Out.Failures[0].Message)
	})
}

func TestWhenAMemberIsRepaired(t *testing.T) {
	const deadline, kept = 10 * time.Minute, "remove main-2, retain data-main-2"
	hangsFor := func(d time.Duration) boundary {
		return allOf(memberDown(2), func(_ *life, s *state.Observed) { s.Etcd.Status.Members[2].UnhealthySince.Time = s.Now().Add(-d) })
	}
	hangs := hangsFor(deadline)
	damaged := func(l *life, _ *state.Observed) { l.diskOf(2).damaged = true }
	busy := func(l *life, _ *state.Observed) { l.diskOf(2).busy = true }
	manual := func(_ *life, s *state.Observed) { s.Etcd.Spec.AutoRepair = new(false) }
	newPod := func(_ *life, s *state.Observed) { s.Pod(2).CreationTimestamp = s.Now() }
	outdated := func(_ *life, s *state.Observed) { s.Set.Status.UpdateRevision = "next" }
	newQuorum := func(_ *life, s *state.Observed) { s.Condition(v1alpha1.ConditionQuorate).LastTransitionTime = s.Now() }
	noVolume := func(_ *life, s *state.Observed) { s.PVC(2).Spec.VolumeName = "unknown" }
	repaired := func(member string, times int, age time.Duration) boundary {
		return func(_ *life, s *state.Observed) {
			entry := v1alpha1.MemberRepair{Member: member, Action: v1alpha1.RepairReplace, At: metav1.NewTime(s.Now().Add(-age))}
			s.Etcd.Status.Repair.History = slices.Repeat([]v1alpha1.MemberRepair{entry}, times)
		}
	}
	boundaryCases[string]{
		"hanging":                     {given(hangs), "delete main-2"},
		"catching up":                 {given(hangs, busy), ""},
		"another member is down":      {given(hangs, memberDown(0)), ""},
		"damaged":                     {given(hangs, damaged), "remove main-2"},
		"before the deadline":         {given(hangsFor(deadline-1), damaged), ""},
		"without autoRepair":          {given(hangs, damaged, manual), ""},
		"a new pod":                   {given(hangs, damaged, newPod), ""},
		"an outdated pod":             {given(hangs, damaged, outdated), ""},
		"the quorum has just come":    {given(hangs, damaged, newQuorum), ""},
		"just after another repair":   {given(hangs, damaged, repaired("main-1", 1, deadline-1)), ""},
		"the third replacement":       {given(hangs, damaged, repaired("main-2", 2, deadline)), "remove main-2"},
		"the fourth replacement":      {given(hangs, damaged, repaired("main-2", 3, deadline)), ""},
		"a shared cluster":            {given(hangs, damaged, withStranger), ""},
		"a downgrade":                 {given(hangs, damaged, inDowngrade), ""},
		"a dispute":                   {given(hangs, damaged, inDispute), ""},
		"other data was chosen":       {given(hangs, damaged, dataChosen(0)), kept},
		"wrong data":                  {given(memberCorrupt(2)), kept},
		"wrong data that is not kept": {given(memberCorrupt(2), noVolume), ""},
	}.check(t, func(l *life, f *features) string { return l.effectsOf(f.repair.RepairMember) })
}

func TestWhenARepairDeletesTheVolume(t *testing.T) {
	recorded := func(i int) boundary {
		return func(_ *life, s *state.Observed) {
			s.Etcd.Status.Repair.History = []v1alpha1.MemberRepair{{Member: "main-2", Action: v1alpha1.RepairReplace, UID: string(s.PVC(i).UID)}}
		}
	}
	boundaryCases[string]{
		"after the removal":  {given(recorded(2), lastUnlisted), "delete data-main-2, delete main-2"},
		"before the removal": {given(recorded(2), memberDown(2)), ""},
		"no member list":     {given(recorded(2), noList), ""},
		"another PVC":        {given(recorded(1), lastUnlisted), ""},
	}.check(t, func(l *life, f *features) string { return l.effectsOf(f.repair.DeleteReplacedVolume) })
}

func TestWhenARollingUpdateRestartsAPod(t *testing.T) {
	outdated := func(_ *life, s *state.Observed) { s.Pod(2).Labels[appsv1.ControllerRevisionHashLabelKey] = "earlier" }
	silent := func(_ *life, s *state.Observed) { s.View.Members[1].Healthy = false }
	waived := func(_ *life, s *state.Observed) {
		s.Etcd.Annotations = map[string]string{v1alpha1.AnnotationSkipRestartCheck: "true"}
	}
	boundaryCases[string]{
		"all are healthy":               {given(outdated), "delete main-2"},
		"a ready pod's member is down":  {given(outdated, silent), ""},
		"another pod stops":             {given(outdated, podStopping(1)), ""},
		"a dispute":                     {given(outdated, inDispute), ""},
		"a dispute, with waived checks": {given(outdated, inDispute, waived), ""},
		"its data was chosen":           {given(outdated, dataChosen(2)), ""},
	}.check(t, func(l *life, f *features) string { return l.effectsOf(f.rollout.RestartOutdatedPod) })
}

func TestWhenNoMemberMayJoin(t *testing.T) {
	boundaryCases[bool]{
		"no member list":               {given(noList), false},
		"a dispute":                    {given(inDispute), true},
		"the leader's data was chosen": {given(dataChosen(0)), false},
		"other data was chosen":        {given(dataChosen(1)), true},
		"a corrupt leader":             {given(memberCorrupt(0)), true},
		"a corrupt follower":           {given(memberCorrupt(1)), false},
		"an unknown leader":            {given(memberCorrupt(1), noList), true},
	}.check(t, func(_ *life, f *features) bool { return f.state.JoinHold() != "" })
}

func TestHowManyPodsTheBudgetKeeps(t *testing.T) {
	leaving := func(_ *life, s *state.Observed) {
		s.Etcd.Status.RemovedMembers = []v1alpha1.RemovedMember{{ID: etcdclient.FormatID(s.View.Members[2].ID)}}
	}
	overridden := func(i int) boundary {
		return func(_ *life, s *state.Observed) { s.Pod(i).Annotations[v1alpha1.AnnotationSkipProtection] = "true" }
	}
	boundaryCases[int]{
		"three members":             {nil, 2},
		"no member list":            {given(noList), 2},
		"a scale-out to four":       {given(specReplicas(4)), 3},
		"a scale-in to one":         {given(specReplicas(1)), 2},
		"a Terminating PVC":         {given(pvcDeleted(2), noList), 3},
		"an intended removal":       {given(leaving), 3},
		"a removed member is ready": {given(lastUnlisted), 3},
		"a corrupt member is ready": {given(memberCorrupt(2)), 3},
		"a dispute":                 {given(inDispute), 3},
		"two overrides":             {given(inDispute, overridden(1), overridden(2)), 2},
		"an override without spare": {given(inDispute, overridden(1), memberDown(2)), 3},
	}.check(t, func(_ *life, f *features) int { return desired.PDB(f.state).Spec.MinAvailable.IntValue() })
}
