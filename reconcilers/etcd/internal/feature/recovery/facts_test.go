package recovery

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

var testTime = time.Date(2030, 1, 2, 15, 0, 0, 0, time.UTC)

func ago(d time.Duration) metav1.Time { return metav1.NewTime(testTime.Add(-d)) }

// newJob returns a pending restore of an Etcd whose voters are healthy, and at revision 100.
func newJob(voters int) *job {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main", UID: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(voters))}}
	e.Status.ClusterID = "c1"
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Clock: clocktesting.NewFakePassiveClock(testTime)}
	s.Set, s.View = render.StatefulSet(render.Params{Names: s.Names}, voters), &etcdclient.View{Revision: 100}
	for i, slot := range s.Names.Slots(voters) {
		pod, pvc := corev1.Pod{ObjectMeta: s.Names.Meta(slot.Name)}, render.PVC(s.Names, i)
		pod.Status.Conditions, pvc.Status.Phase = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}, corev1.ClaimBound
		s.Pods, s.PVCs = append(s.Pods, pod), append(s.PVCs, *pvc)
		member := guard.Member{ID: uint64(i + 1), Name: slot.Name, PeerURLs: slot.PeerURLs, Started: true, Healthy: true}
		s.View.Members = append(s.View.Members, member)
		e.Status.Disks = append(e.Status.Disks, v1alpha1.MemberDisk{Name: slot.Name, State: v1alpha1.DiskLog, Index: 50})
	}
	e.Status.Members = etcdclient.StatusOf(s.View.Members, state.MaxMembers)
	op := &v1alpha1.EtcdOperation{ObjectMeta: metav1.ObjectMeta{Name: "rewind", UID: "uid"}}
	op.Annotations = map[string]string{v1alpha1.AnnotationObservedUID: "uid"}
	op.Spec.Kind, op.Spec.Restore = v1alpha1.OperationRestore, &v1alpha1.SnapshotChoice{}
	return &job{
		Clients: Clients{State: s, Out: &state.Outcome{Status: &e.Status}},
		memory:  &jobMemory{}, kind: replacing.Restore, operation: op, chosen: &source.Verified{Backup: &v1alpha1.EtcdBackup{}},
	}
}

func factsOf(j *job) (f replacing.Facts) {
	j.updateFacts(&f)
	return f
}

// withoutList returns a job whose manager cannot list the members, of which the first ones have ready pods.
func withoutList(voters, ready int) *job {
	j := newJob(voters)
	j.State.View, j.State.ViewErr = nil, context.DeadlineExceeded
	for i := ready; i < voters; i++ {
		j.State.Pods[i].Status.Conditions = nil
	}
	return j
}

func TestReadyMajorityIsServing(t *testing.T) {
	for voters := 1; voters <= 7; voters++ {
		for ready := range voters + 1 {
			if got, want := factsOf(withoutList(voters, ready)).IsServing, 2*ready > voters; got != want {
				t.Errorf("%d of %d pods are ready: got %t, want %t", ready, voters, got, want)
			}
		}
	}
}

func TestFactsOfABareMajority(t *testing.T) {
	for name, c := range map[string]struct {
		change                 func(*job)
		isServing, hasNoQuorum bool
	}{
		"a silent agent":       {func(j *job) { j.Out.Status.Disks[0].State = v1alpha1.DiskUnknown }, true, true},
		"an empty volume":      {func(j *job) { j.Out.Status.Disks[0].State = v1alpha1.DiskEmpty }, false, true},
		"a damaged volume":     {func(j *job) { j.Out.Status.Disks[0].State = v1alpha1.DiskDamaged }, false, true},
		"an excluded member":   {func(j *job) { j.plan.Abandoned = []string{"main-0"} }, false, true},
		"a missing pod":        {func(j *job) { j.State.Pods = j.State.Pods[1:] }, false, true},
		"a waiting scale-out":  {func(j *job) { *j.State.Etcd.Spec.Replicas, *j.State.Set.Spec.Replicas = 5, 4 }, true, true},
		"a waiting scale-in":   {func(j *job) { j.State.Etcd.Spec.Replicas = new(int32(1)) }, true, true},
		"only DNS fails":       {func(j *job) { j.State.ViewErr = dial.ErrNames }, true, false},
		"a quorum recovery":    {func(j *job) { j.kind = replacing.RecoverQuorum }, false, false},
		"a list, and no pod":   {func(j *job) { j.State.View, j.State.Pods = &etcdclient.View{}, nil }, true, false},
		"a list in a recovery": {func(j *job) { j.State.View, j.kind = &etcdclient.View{}, replacing.RecoverQuorum }, true, false},
	} {
		j := withoutList(3, 2)
		c.change(j)
		if f := factsOf(j); f.IsServing != c.isServing || f.HasNoQuorum != c.hasNoQuorum {
			t.Errorf("%s: IsServing is %t, and HasNoQuorum is %t", name, f.IsServing, f.HasNoQuorum)
		}
	}
}

func TestOnlyAnEmptyStatefulSetIsScaledDown(t *testing.T) {
	for replicas := range 2 {
		if got := factsOf(newJob(replicas)).IsScaledDown; got != (replicas == 0) {
			t.Errorf("%d replicas: got %t", replicas, got)
		}
	}
}

func TestStagingFact(t *testing.T) {
	complete := &v1alpha1.Staging{ClusterID: "c2"}
	for name, c := range map[string]struct {
		staging  *v1alpha1.Staging
		recorded *v1alpha1.Recovery
		want     replacing.Staging
	}{
		"not started":                {nil, nil, replacing.StagingNotStarted},
		"an earlier release":         {nil, &v1alpha1.Recovery{}, replacing.StagingNotStarted},
		"started":                    {&v1alpha1.Staging{}, nil, replacing.StagingInProgress},
		"complete":                   {complete, nil, replacing.StagingComplete},
		"complete, and then skipped": {&v1alpha1.Staging{ClusterID: "c2", Skipped: "no room"}, nil, replacing.StagingSkipped},
		"recorded":                   {complete, &v1alpha1.Recovery{Staged: complete}, replacing.StagingComplete},
		"not confirmed":              {complete, &v1alpha1.Recovery{}, replacing.StagingSkipped},
	} {
		j := newJob(3)
		j.operation.Status.Staging, j.Out.Status.Recovery = c.staging, c.recorded
		if got := factsOf(j).Staging; got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestRecordedDeadlineOverridesTheEstimate(t *testing.T) {
	j := newJob(3)
	j.memory.writeStop = &v1alpha1.WriteStop{Since: ago(time.Minute), Deadline: ago(-time.Second)}
	f := factsOf(j)
	if left, isLimited := f.TimeLeft(); left != time.Second || !isLimited {
		t.Errorf("got %+v", f.WriteStop)
	}
}

// answered returns a job whose request of a minute ago the backup has just answered.
func answered(kind replacing.Request) (*job, *v1alpha1.Snapshot) {
	j := newJob(3)
	request := &v1alpha1.SnapshotRequest{Before: "restore uid without writes", Since: ago(time.Minute), UndoOf: "rewind"}
	taken, status := v1alpha1.Snapshot{Name: "etcd-2", Time: ago(0), UndoOf: "rewind", Revision: 100}, &j.chosen.Backup.Status
	switch kind {
	case replacing.SecondPart:
		request.Before, request.InParts, request.LastRevision, taken.InParts = "restore uid in two parts", true, 100, true
		status.Safety = &v1alpha1.SafetyStatus{Requested: request.Since, Base: "etcd-1"}
	case replacing.SnapshotWithoutQuorum:
		request.Before, taken.WithoutQuorum, j.State.View = "restore uid", true, nil
		j.memory.safety = safetyMemory{withoutQuorum: request.Since.Time, logEnd: 50}
	}
	j.Out.Status.SnapshotRequest, status.Snapshots = request, []v1alpha1.Snapshot{taken}
	return j, &status.Snapshots[0]
}

func TestWhichSafetySnapshotCounts(t *testing.T) {
	const parts, whole, noQuorum = replacing.SecondPart, replacing.WholeSnapshot, replacing.SnapshotWithoutQuorum
	const saved, none, doubtful = replacing.Saved, replacing.NoAnswer, replacing.Doubtful
	type taken = *v1alpha1.Snapshot
	mismatch := func(age time.Duration) func(*job, taken) {
		return func(j *job, _ taken) { j.Out.Status.Repair.LastMismatch = ago(age) }
	}
	full := func(live, stored int64) func(*job, taken) {
		return func(j *job, s taken) {
			j.State.View.Alarms, j.State.View.Revision, s.Revision = map[uint64][]string{1: {"NOSPACE"}}, live, stored
		}
	}
	for name, c := range map[string]struct {
		kind   replacing.Request
		change func(*job, taken)
		want   replacing.Answer
	}{
		"both parts":                        {parts, func(*job, taken) {}, saved},
		"parts that lack one revision":      {parts, func(_ *job, s taken) { s.Revision-- }, none},
		"parts that are a revision ahead":   {parts, func(_ *job, s taken) { s.Revision++ }, none},
		"parts of a withdrawn request":      {parts, func(_ *job, s taken) { s.Name = "etcd-0" }, none},
		"parts from before the request":     {parts, func(_ *job, s taken) { s.Time = ago(61 * time.Second) }, none},
		"parts of another restore":          {parts, func(_ *job, s taken) { s.UndoOf = "other" }, none},
		"parts after a mismatch":            {parts, mismatch(0), doubtful},
		"a second after the request":        {whole, func(_ *job, s taken) { s.Time = ago(59 * time.Second) }, saved},
		"in the second of the request":      {whole, func(_ *job, s taken) { s.Time = ago(time.Minute) }, none},
		"from the future":                   {whole, func(_ *job, s taken) { s.Time = ago(-time.Second) }, none},
		"a scheduled snapshot":              {whole, func(_ *job, s taken) { s.UndoOf = "" }, none},
		"parts instead of a whole snapshot": {whole, func(_ *job, s taken) { s.InParts = true }, none},
		"of a member that may be behind":    {whole, func(_ *job, s taken) { s.WithoutQuorum = true }, doubtful},
		"a request that has ended":          {whole, func(j *job, _ taken) { j.Out.Status.SnapshotRequest.Done = true }, none},
		"a recreated operation":             {whole, func(j *job, _ taken) { j.operation.UID = "other" }, none},
		"a mismatch before the request":     {whole, mismatch(61 * time.Second), saved},
		"a mismatch in the same second":     {whole, mismatch(time.Minute), doubtful},
		"NOSPACE":                           {whole, full(100, 100), saved},
		"NOSPACE in an empty cluster":       {whole, full(1, 0), saved},
		"NOSPACE and one deletion":          {whole, full(101, 100), replacing.LacksDeletions},
		"no quorum":                         {noQuorum, func(*job, taken) {}, saved},
		"the backup has found a quorum":     {noQuorum, func(_ *job, s taken) { s.WithoutQuorum = false }, replacing.FoundQuorum},
		"one log has grown":                 {noQuorum, func(j *job, _ taken) { j.Out.Status.Disks[1].Index++ }, none},
		"another manager has asked":         {noQuorum, func(j *job, _ taken) { j.memory.safety.withoutQuorum = time.Time{} }, none},
		"the quorum was back for a moment": {noQuorum, func(j *job, _ taken) {
			j.State.View = &etcdclient.View{}
			factsOf(j)
			j.State.View = nil
		}, none},
	} {
		j, s := answered(c.kind)
		c.change(j, s)
		if got := factsOf(j).Safety; got.Answer != c.want || c.want != none && got.Request != c.kind {
			t.Errorf("%s: got %+v, want the answer %d", name, got, c.want)
		}
	}
}
