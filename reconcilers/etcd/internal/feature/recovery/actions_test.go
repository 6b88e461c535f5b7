package recovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/member/staged"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/act"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// recordDeletions gives a job an API server that accepts every deletion and status, and returns the deleted names.
func recordDeletions(j *job) *[]string {
	var names []string
	api := interceptor.NewClient(nil, interceptor.Funcs{
		Delete: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.DeleteOption) error {
			names = append(names, o.GetName())
			return nil
		},
		SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
			return nil
		},
	})
	j.Out.Frame = cycle.New(j.State.Etcd, cycle.Options{Client: api, Clock: j.State.Clock, Events: &events.FakeRecorder{}})
	j.Act = act.New(j.State, j.Out, &act.Memory{}, act.Clients{Kubernetes: api})
	j.Out.Status.Recovery = &v1alpha1.Recovery{Token: "uid", Step: v1alpha1.RecoverySeeding}
	return &names
}

func TestCommit(t *testing.T) {
	for kind, keepsDispute := range map[replacing.Job]bool{replacing.Restore: false, replacing.RecoverQuorum: true} {
		j := newJob(3)
		deleted, status := recordDeletions(j), j.Out.Status
		j.kind, j.built = kind, &seed.Result{ClusterID: 0xc2, Revision: 5000}
		status.Recovery.Abandoned, status.Repair.OverwrittenDispute = []string{"main-2"}, ago(time.Hour)
		if result := (steps{j}).commit(t.Context()); result.Verdict != replacing.Done || !slices.Equal(*deleted, []string{"data-main-2"}) {
			t.Fatalf("got %+v, and deleted %v", result, *deleted)
		}
		written := j.Out.Stored.Status
		if written.ClusterID != "c2" || written.Lineage.Revision != 5000 || !slices.Equal(written.Lineage.Replaced, []v1alpha1.HexID{"c1"}) ||
			written.Repair.OverwrittenDispute.IsZero() == keepsDispute || planOperation(j.State, j.operation).Blocked != guard.AlreadyCompleted {
			t.Errorf("job %d has written %+v with %+v", kind, written, written.Lineage)
		}
	}
}

func TestOnlyASeedPVCWithoutDataIsDeleted(t *testing.T) {
	for name, c := range map[string]struct {
		cluster      v1alpha1.HexID
		phase        corev1.PersistentVolumeClaimPhase
		volume, size string
		want         int
	}{
		"unbound":                       {"c1", corev1.ClaimPending, "", "1Gi", 1},
		"waiting for a retained volume": {"c1", corev1.ClaimPending, "retained", "2Gi", 0},
		"too small, with data":          {"c1", corev1.ClaimBound, "volume", "2Gi", 0},
		"too small, of a new Etcd":      {"", corev1.ClaimBound, "volume", "2Gi", 1},
		"large enough, of a new Etcd":   {"", corev1.ClaimBound, "volume", "1Gi", 0},
	} {
		j := newJob(1)
		deleted, pvc := recordDeletions(j), j.State.PVC(0)
		pvc.Status.Phase, pvc.Spec.VolumeName, pvc.Spec.Resources.Requests[corev1.ResourceStorage] = c.phase, c.volume, resource.MustParse("1Gi")
		j.Out.Status.ClusterID, j.State.Etcd.Spec.Storage.Size = c.cluster, new(resource.MustParse(c.size))
		if err := (seeder{j}).deleteWrongSeedPVC(t.Context(), &corev1.Pod{}, 0); err != nil || len(*deleted) != c.want {
			t.Errorf("%s: deleted %v (%v)", name, *deleted, err)
		}
	}
}

func TestSeedPVCThatAwaitsASnapshotIsKept(t *testing.T) {
	j := newJob(1)
	deleted, pvc := recordDeletions(j), j.State.PVC(0)
	pvc.Status.Phase, pvc.Spec.VolumeName = corev1.ClaimPending, ""
	j.Out.Status.ClusterID, pvc.Spec.DataSource = "c1", &corev1.TypedLocalObjectReference{Kind: "VolumeSnapshot"}
	if err := (seeder{j}).deleteWrongSeedPVC(t.Context(), &corev1.Pod{}, 0); err != nil || len(*deleted) > 0 {
		t.Errorf("deleted %v (%v)", *deleted, err)
	}
}

func TestRestoredSeedPVCOfANewEtcdIsKept(t *testing.T) {
	for _, phase := range []corev1.PersistentVolumeClaimPhase{corev1.ClaimPending, corev1.ClaimBound} {
		j := newJob(1)
		deleted, pvc := recordDeletions(j), j.State.PVC(0)
		pvc.Status.Phase, pvc.Spec.VolumeName, pvc.Spec.Resources.Requests[corev1.ResourceStorage] = phase, "", resource.MustParse("1Gi")
		pvc.Spec.DataSource = &corev1.TypedLocalObjectReference{Kind: "VolumeSnapshot"}
		j.Out.Status.ClusterID, j.State.Etcd.Spec.Storage.Size = "", new(resource.MustParse("2Gi"))
		if err := (seeder{j}).deleteWrongSeedPVC(t.Context(), &corev1.Pod{}, 0); err != nil || len(*deleted) > 0 {
			t.Errorf("%s: deleted %v (%v)", phase, *deleted, err)
		}
	}
}

func TestSeedIsOutdatedOnceMembersMayHaveRun(t *testing.T) {
	for name, change := range map[string]func(*state.Observed){
		"another operation":       func(s *state.Observed) { s.Etcd.Status.Recovery.Token = "other" },
		"another spec":            func(s *state.Observed) { s.Etcd.Generation++ },
		"a scaled StatefulSet":    func(s *state.Observed) { s.Set.Generation++ },
		"a recreated StatefulSet": func(s *state.Observed) { s.Set.UID = "other" },
	} {
		s := newJob(1).State
		s.Etcd.Status.Recovery = &v1alpha1.Recovery{}
		before := seedToken(s)
		if change(s); seedToken(s) == before {
			t.Errorf("the seed still counts after %s", name)
		}
	}
}

func TestSeedNeedsAResultAndItsVolume(t *testing.T) {
	for name, c := range map[string]struct {
		message   string
		deletedAt *metav1.Time
		want      replacing.Verdict
	}{
		"a result":          {`{"clusterID":"c2"}`, nil, replacing.Done},
		"a Terminating PVC": {`{"clusterID":"c2"}`, new(ago(0)), replacing.Failed},
		"no cluster":        {`{}`, nil, replacing.Failed},
		"no message":        {"", nil, replacing.Failed},
	} {
		j, exit := newJob(3), corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: c.message}}
		j.State.PVC(1).DeletionTimestamp = c.deletedAt
		pod := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: render.SeedContainer, State: exit}}}}
		if got := (seeder{j}).readResult(pod, 1); got.Verdict != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestRecoveryPinsTheSurvivorsLog(t *testing.T) {
	j := newJob(3)
	j.kind, j.Out.Status.Lineage = replacing.RecoverQuorum, &v1alpha1.Lineage{Revision: 900}
	j.Out.Status.Recovery = &v1alpha1.Recovery{Founder: v1alpha1.MemberDisk{Name: "main-1", Term: 4, Index: 50}}
	work, err := seeder{j}.seedJob(t.Context())
	if err != nil || work.Name != "main-1" || work.Floor != 900 || *work.Survivor != (seed.Survivor{ClusterID: 0xc1, Term: 4, Index: 50}) {
		t.Errorf("got %+v with %+v (%v)", work, work.Survivor, err)
	}
}

func TestRevisionFloorIsTheHighestKnownRevision(t *testing.T) {
	for _, known := range [][3]int64{{9, 1, 1}, {1, 9, 1}, {1, 1, 9}} {
		j := newJob(3)
		j.Out.Status.Lineage, j.operation.Status.Staging = &v1alpha1.Lineage{Revision: known[0]}, &v1alpha1.Staging{Floor: known[1]}
		j.chosen.Backup.Status.Snapshots = []v1alpha1.Snapshot{{Revision: known[2]}}
		if got, err := j.revisionFloor(t.Context()); got != 9 || err != nil {
			t.Errorf("%v: got %d (%v)", known, got, err)
		}
	}
}

func TestLastPodKeepsTheMembersFromBeingStopped(t *testing.T) {
	for name, c := range map[string]struct {
		deletedAt *metav1.Time
		abandoned []string
		want      replacing.Verdict
	}{
		"running":            {nil, nil, replacing.Working},
		"a minute late":      {new(ago(time.Minute)), nil, replacing.Working},
		"stuck":              {new(ago(time.Minute + 1)), nil, replacing.Failed},
		"stuck and excluded": {new(ago(time.Hour)), []string{"main-2"}, replacing.Working},
	} {
		s := newJob(3).State
		s.Pods, s.Etcd.Status.Recovery = s.Pods[2:], &v1alpha1.Recovery{Abandoned: c.abandoned}
		s.Pods[0].DeletionTimestamp = c.deletedAt
		if got := judgeTermination(s); got.Verdict != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestVolumeThatIsNotRetainedKeepsTheMembersRunning(t *testing.T) {
	refusal := apierrors.NewBadRequest("a policy")
	for name, c := range map[string]struct {
		replicas        int32
		call, retention error
		want            replacing.Verdict
	}{
		"retained":                    {1, nil, nil, replacing.Done},
		"the call fails":              {1, context.DeadlineExceeded, nil, replacing.Errored},
		"the retention times out":     {1, nil, context.DeadlineExceeded, replacing.Errored},
		"the retention is refused":    {1, nil, refusal, replacing.Failed},
		"refused after the stop":      {0, nil, refusal, replacing.Done},
		"a call fails after the stop": {0, context.DeadlineExceeded, nil, replacing.Errored},
	} {
		j, kept := newJob(3), []int{}
		j.State.Set.Spec.Replicas, j.Out.Status.Recovery = &c.replicas, &v1alpha1.Recovery{Abandoned: []string{"main-2"}}
		j.KeepVolumes, j.RetentionError = func(context.Context) error { return c.call }, func() error { return c.retention }
		j.KeepForAWeek = func(_ context.Context, ordinal int) error {
			kept = append(kept, ordinal)
			return nil
		}
		if got := j.take(t.Context(), replacing.Decision{Action: replacing.KeepVolumes}); got.Verdict != c.want || !slices.Equal(kept, []int{2}) {
			t.Errorf("%s: got %+v, and kept the volumes of ordinals %v", name, got, kept)
		}
	}
}

func TestActionWhoseStatusWriteFailsIsNotDone(t *testing.T) {
	api := interceptor.NewClient(nil, interceptor.Funcs{
		Get: func(_ context.Context, _ client.WithWatch, key client.ObjectKey, _ client.Object, _ ...client.GetOption) error {
			return apierrors.NewNotFound(corev1.Resource("pods"), key.Name)
		},
		SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
			return context.DeadlineExceeded
		},
	})
	for name, action := range map[string]replacing.Action{
		"RecordDeadline": replacing.RecordDeadline, "ClearDeadline": replacing.ClearDeadline, "WithdrawRequest": replacing.WithdrawRequest,
		"RecordStopping": replacing.RecordStopping, "ReturnToPending": replacing.ReturnToPending, "RecordSeeding": replacing.RecordSeeding,
		"Commit": replacing.Commit, "Complete": replacing.Complete, "Pause": replacing.Pause, "ClearRecovery": replacing.ClearRecovery,
	} {
		j := newJob(3)
		j.Out.Status.Recovery, j.Out.Status.SnapshotRequest = &v1alpha1.Recovery{}, &v1alpha1.SnapshotRequest{}
		j.operation.Status.WriteStop, j.built, j.chosen = &v1alpha1.WriteStop{}, &seed.Result{ClusterID: 0xc2}, nil
		options := cycle.Options{Client: api, Clock: j.State.Clock, Events: &events.FakeRecorder{}}
		j.Out.Frame, j.Live = cycle.New(j.State.Etcd, options), api
		j.Operations = &Operations{NewFrame: func(op *v1alpha1.EtcdOperation) cycle.Frame[*v1alpha1.EtcdOperation] { return cycle.New(op, options) }}
		got := j.take(t.Context(), replacing.Decision{Action: action})
		if got.Verdict != replacing.Errored || !errors.Is(got.Err, context.DeadlineExceeded) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestNoErrorPassesACheck(t *testing.T) {
	for err, want := range map[error]replacing.Verdict{
		source.InProgressError("Building."):                         replacing.Working,
		store.ErrUnreachable:                                        replacing.Stalled,
		snapshot.ErrScratchInUse:                                    replacing.Stalled,
		snapshot.ErrRestoreNeedsRoom:                                replacing.Stalled,
		context.DeadlineExceeded:                                    replacing.Stalled,
		apierrors.NewTooManyRequests("", 0):                         replacing.Stalled,
		apierrors.NewConflict(corev1.Resource("pods"), "main", nil): replacing.Errored,
		apierrors.NewNotFound(corev1.Resource("secrets"), "store"):  replacing.Failed,
		store.ErrDenied:                                             replacing.Failed,
		store.ErrNotFound:                                           replacing.Failed,
	} {
		if got := resultOfCheck(fmt.Errorf("check: %w", err)); got.Verdict != want {
			t.Errorf("%v: got %+v", err, got)
		}
	}
}

// stagingReports answers for the staging pods, by their addresses.
type stagingReports map[string]*staged.Report

func (s stagingReports) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	err := json.NewEncoder(answer).Encode(s[r.URL.Hostname()])
	return answer.Result(), err
}

func TestEveryVolumeMustConfirmItsStagedData(t *testing.T) {
	type report = *staged.Report
	for name, c := range map[string]struct {
		change func(*state.Observed, report)
		want   bool
	}{
		"all have it":               {func(*state.Observed, report) {}, true},
		"one builds it again":       {func(_ *state.Observed, r report) { r.State = staged.Building }, false},
		"one has another cluster":   {func(_ *state.Observed, r report) { r.ClusterID++ }, false},
		"one has another revision":  {func(_ *state.Observed, r report) { r.Revision++ }, false},
		"another member answers":    {func(_ *state.Observed, r report) { r.Name = "main-0" }, false},
		"another restore answers":   {func(_ *state.Observed, r report) { r.Token = "other" }, false},
		"a Terminating PVC":         {func(s *state.Observed, _ report) { s.PVC(2).DeletionTimestamp = new(ago(0)) }, false},
		"another size":              {func(s *state.Observed, _ report) { s.Etcd.Spec.Replicas = new(int32(5)) }, false},
		"half of the bump is left":  {func(s *state.Observed, _ report) { s.View.Revision += snapshot.RevisionBump / 2 }, true},
		"the revision is too close": {func(s *state.Observed, _ report) { s.View.Revision += snapshot.RevisionBump/2 + 1 }, false},
	} {
		j, reports, pods := newJob(3), stagingReports{}, map[string]corev1.Pod{}
		inputs, _ := stager{j}.stagingInputs(t.Context()) // Only a client certificate can fail it.
		staging := &v1alpha1.Staging{Members: []string{"main-0", "main-1", "main-2"}, Inputs: inputs, Floor: 100, ClusterID: "c2", Revision: 5000}
		names, token := j.State.Names, stagingToken(j.operation, staging)
		for i, member := range staging.Members {
			pod := corev1.Pod{ObjectMeta: names.Meta(names.StagingPod(i))}
			pod.Annotations = map[string]string{render.JobAnnotation: token}
			pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIP: fmt.Sprint("127.0.1.", i)}
			pods[pod.Name] = pod
			reports[pod.Status.PodIP] = &staged.Report{Name: member, Token: token, State: staged.Complete, ClusterID: 0xc2, Revision: 5000}
		}
		j.Out.Status.Recovery, j.Remote = &v1alpha1.Recovery{Staged: staging}, &remote.Client{State: j.State, Agents: reports}
		j.Live = interceptor.NewClient(nil, interceptor.Funcs{
			Get: func(_ context.Context, _ client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
				*into.(*corev1.Pod) = pods[key.Name]
				return nil
			},
		})
		c.change(j.State, reports["127.0.1.2"])
		if built, why, err := (stager{j}).stagedResult(t.Context()); err != nil || (built != nil) != c.want {
			t.Errorf("%s: got %+v and %q (%v)", name, built, why, err)
		}
	}
}

func TestPodThatHasExitedHasNoStagedData(t *testing.T) {
	s := newJob(1).State
	pod := &corev1.Pod{ObjectMeta: s.Names.Meta(s.Names.StagingPod(0))}
	pod.CreationTimestamp = ago(0)
	pod.Status = corev1.PodStatus{Phase: corev1.PodSucceeded, Message: `{"state":"Complete","clusterID":194}`}
	if got := judgeStagingPod(s, 0, pod, ""); got.State != staged.Failed {
		t.Errorf("got %+v", got.Report)
	}
}
