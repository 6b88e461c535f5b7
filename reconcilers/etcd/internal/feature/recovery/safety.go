package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// safety requests the safety snapshot in status.snapshotRequest, and reads the backup's answer.
type safety struct{ *job }

type safetyMemory struct {
	// unlistedSince is when the wait for a member list began.
	unlistedSince time.Time
	wasRepeated   bool
	// requested is the time of the last request that this manager has made.
	requested time.Time
	// withoutQuorum is the time of the last request without a quorum, and logEnd the end of the members' logs at that
	// time. A quorum that has returned unseen has made the logs longer.
	withoutQuorum time.Time
	logEnd        int64
}

// storedRequests has the format of status.snapshotRequest.before, which takes the operation's UID. Released
// managers read and write the same values. The second part keeps the value of the first.
var storedRequests = map[replacing.Request]string{
	replacing.FirstPart:             "restore %s in two parts",
	replacing.WholeSnapshot:         "restore %s without writes",
	replacing.SnapshotWithoutQuorum: "restore %s",
}

func (r safety) encode(kind replacing.Request) string {
	return fmt.Sprintf(storedRequests[kind], r.operation.UID)
}

// request decodes status.snapshotRequest.
func (r safety) request() replacing.Request {
	request, memory := r.Out.Status.SnapshotRequest, &r.memory.safety
	switch {
	case request == nil, request.UndoOf == "":
		return replacing.NoRequest
	case request.Done, r.operation == nil:
		return replacing.VoidRequest
	}
	switch request.Before {
	case r.encode(replacing.FirstPart):
		if request.LastRevision > 0 {
			return replacing.SecondPart
		}
		return replacing.FirstPart
	case r.encode(replacing.WholeSnapshot):
		return replacing.WholeSnapshot
	case r.encode(replacing.SnapshotWithoutQuorum):
		if request.Since.Time.Equal(memory.withoutQuorum) && logEnd(r.State) <= memory.logEnd {
			return replacing.SnapshotWithoutQuorum
		}
	}
	return replacing.VoidRequest
}

func logEnd(s *state.Observed) (index int64) {
	for _, disk := range s.Etcd.Status.Disks {
		index = max(index, disk.Index)
	}
	return index
}

// unlistedFor counts from the first reconcile that has verified the snapshot without a member list.
func (r safety) unlistedFor() time.Duration {
	memory, now := &r.memory.safety, r.State.Clock.Now()
	if r.State.View != nil {
		memory.unlistedSince, memory.withoutQuorum = time.Time{}, time.Time{}
	} else if r.chosen != nil {
		memory.unlistedSince = cmp.Or(memory.unlistedSince, now)
	}
	return now.Sub(cmp.Or(memory.unlistedSince, now))
}

func (r safety) facts() replacing.Safety {
	f := replacing.Safety{Request: r.request(), WasRepeated: r.memory.safety.wasRepeated}
	if r.chosen != nil && f.Request != replacing.NoRequest && f.Request != replacing.VoidRequest {
		if since := r.Out.Status.SnapshotRequest.Since.Time; since.Equal(r.memory.safety.requested) {
			f.Age = r.State.Clock.Since(since)
		}
		f.Answer, f.Why = answerOf(r.State, f.Request, r.chosen.Backup)
	}
	return f
}

// answerOf returns what a backup has done about status.snapshotRequest.
func answerOf(s *state.Observed, kind replacing.Request, b *v1alpha1.EtcdBackup) (_ replacing.Answer, why string) {
	request, now := s.Etcd.Status.SnapshotRequest, s.Clock.Now()
	answers := func(taken v1alpha1.Snapshot) bool {
		// The second part of a withdrawn request can have the same revision, and lack leases. It is older than this first part.
		isEarlier := kind == replacing.SecondPart && taken.Name < guard.SafetyProgress(request, b).Base
		return !isEarlier && guard.Answered(request, []v1alpha1.Snapshot{taken}, now)
	}
	if i := slices.IndexFunc(b.Status.Snapshots, answers); i >= 0 && kind != replacing.FirstPart {
		return judgeSnapshot(s, kind, b.Status.Snapshots[i])
	}
	if kind == replacing.FirstPart || kind == replacing.SecondPart {
		switch progress := guard.SafetyProgress(request, b); {
		case progress.Failure != "":
			return replacing.PartsFailed, progress.Failure
		case kind == replacing.SecondPart:
			return replacing.NoAnswer, ""
		case progress.Base != "":
			return replacing.Saved, ""
		}
	}
	if why := guard.SnapshotFailure(b, now.Sub(request.Since.Time), s.ProgressDeadline()); why != "" {
		return replacing.BackupFailed, why
	}
	return replacing.NoAnswer, ""
}

// judgeSnapshot says whether the snapshot that answers the request has the cluster's data.
func judgeSnapshot(s *state.Observed, kind replacing.Request, taken v1alpha1.Snapshot) (_ replacing.Answer, why string) {
	status := &s.Etcd.Status
	switch {
	case kind == replacing.SnapshotWithoutQuorum && !taken.WithoutQuorum:
		return replacing.FoundQuorum, ""
	case !status.Repair.LastMismatch.Before(&status.SnapshotRequest.Since):
		return replacing.Doubtful, "The members were found to have different data after the last snapshot was requested."
	case kind == replacing.WholeSnapshot && taken.WithoutQuorum:
		return replacing.Doubtful, "The last snapshot was taken without a quorum, from a member that may have been behind."
	// Without NOSPACE, a higher revision is that of a member with wrong data.
	case s.View != nil && len(s.Alarmed(etcdserverpb.AlarmType_NOSPACE)) > 0 && s.View.Revision > max(taken.Revision, 1):
		return replacing.LacksDeletions, ""
	}
	return replacing.Saved, ""
}

func (r safety) newRequest(kind replacing.Request) *v1alpha1.SnapshotRequest {
	now := r.State.Now()
	r.memory.safety.requested = now.Time
	return &v1alpha1.SnapshotRequest{Before: r.encode(kind), Since: now, UndoOf: r.operation.Name, InParts: kind == replacing.FirstPart}
}

// record writes the request at once, so that the backup does not wait for the rest of this reconcile.
func (r safety) record(ctx context.Context, request *v1alpha1.SnapshotRequest) replacing.Result {
	r.Out.Status.SnapshotRequest = request
	return resultOfCall(r.Out.WriteStatus(ctx))
}

func (r safety) requestFirstPart(ctx context.Context) replacing.Result {
	return r.record(ctx, r.newRequest(replacing.FirstPart))
}

func (r safety) requestSecondPart(ctx context.Context) replacing.Result {
	revision, err := r.lastRevision(ctx)
	if err != nil {
		return failed("etcd did not report its last revision: %s.", diagnose.CallFailure(err.Error()))
	}
	request := r.Out.Status.SnapshotRequest.DeepCopy()
	request.LastRevision = revision
	return r.record(ctx, request)
}

// lastRevision returns the revision of a frozen cluster, by a linearizable read.
func (r safety) lastRevision(ctx context.Context) (revision int64, _ error) {
	view := r.State.View
	i := slices.IndexFunc(view.Members, func(m guard.Member) bool { return m.Healthy && !m.Learner })
	if i < 0 {
		return 0, errors.New("no healthy voter has stopped its writes")
	}
	err := r.Remote.Compare(ctx, r.State.View, view.Members[i:i+1], func(at []remote.Comparer) (err error) {
		revision, err = at[0].Revision(ctx)
		return err
	})
	return revision, err
}

func (r safety) requestWholeSnapshot(ctx context.Context, why string) replacing.Result {
	r.Out.Warn(v1alpha1.EventWholeSafetySnapshot, "etcd rejects writes for the whole safety snapshot, which cannot be taken in two parts. "+why)
	return r.record(ctx, r.newRequest(replacing.WholeSnapshot))
}

func (r safety) requestWithoutQuorum(ctx context.Context) replacing.Result {
	request := r.newRequest(replacing.SnapshotWithoutQuorum)
	r.memory.safety.withoutQuorum, r.memory.safety.logEnd = request.Since.Time, logEnd(r.State)
	return r.record(ctx, request)
}

func (r safety) noteRepetition() replacing.Result {
	r.memory.safety.wasRepeated = true
	return done
}
