package recovery

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/member/seed"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/replacing"
	"github.com/quorate/quorate/reconcilers/etcd/internal/source"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// buildTarget records what the target has resolved to, because "latest" would later select the safety snapshot.
func (j *job) buildTarget(ctx context.Context) replacing.Result {
	switch {
	case j.source.Target == nil, j.source.Snapshot != "":
		return done
	case j.kind == replacing.RestoreFrom:
		return j.buildTargetOfNewEtcd(ctx)
	}
	resolved, buildErr := j.source.Build(ctx, j.operation.Status.ResolvedTarget)
	if j.source.MayOpen && j.takesAuthenticationFromSnapshot() && !j.canAskEtcd() { // The recording is the only witness left.
		j.Out.Status.AuthenticationEnabled = true
	}
	if resolved != nil {
		if err := j.Operations.record(ctx, j.operation, func(status *v1alpha1.EtcdOperationStatus) { status.ResolvedTarget = resolved }); err != nil {
			return resultOfCall(err)
		}
		j.source.Snapshot = resolved.Snapshot
	}
	result := resultOfCheck(buildErr)
	result.Text += " Nothing has stopped yet."
	if buildErr == nil {
		j.warnOfTarget(resolved)
	}
	return result
}

func (j *job) warnOfTarget(t *v1alpha1.ResolvedTarget) {
	if t.Warning != "" {
		j.Out.Warn(v1alpha1.ReasonRestoreDoubtful, t.Warning)
	}
	if t.UnknownLeases > 0 {
		j.Out.Warn(v1alpha1.EventLeaseLifetimesUnknown, restore.DescribeUnknownLeases(t.UnknownLeases, j.source.UnknownLeaseTTL))
	}
}

// describeRestored begins the last message of an operation with a target.
func describeRestored(t *v1alpha1.ResolvedTarget) string {
	text := fmt.Sprintf("Restored the data of %s. ", t)
	if t.Warning != "" {
		text += t.Warning + " "
	}
	if t.UnknownLeases > 0 {
		text += restore.DescribeUnknownLeases(t.UnknownLeases, 0) + " "
	}
	return text
}

func (j *job) buildTargetOfNewEtcd(ctx context.Context) replacing.Result {
	resolved, err := j.source.Build(ctx, nil)
	if result := resultOfCheck(err); result.Verdict == replacing.Stalled { // A failure is retried too, and the status then has its cause.
		return failed("%s", result.Cause)
	} else if err != nil {
		return result
	}
	j.Out.Status.Recovery.Snapshot, j.source.Snapshot = resolved.Snapshot, resolved.Snapshot
	j.Out.Inform(v1alpha1.ReasonRestoreStarted, fmt.Sprintf("Restoring %s, which is in snapshot %s.", resolved, resolved.Snapshot))
	j.warnOfTarget(resolved)
	if j.source.MayOpen && j.State.Names.Settings().Auth == nil {
		j.Out.Warn(v1alpha1.EventRestoreDisablesAuthentication,
			"This Etcd starts with authentication disabled, although its source may have required it. To enable it, set spec.etcd.auth.")
	}
	return resultOfCall(j.Out.WriteStatus(ctx))
}

// verifySnapshot sets chosen, unless this reconcile has done so already.
func (j *job) verifySnapshot(ctx context.Context) error {
	if j.chosen != nil {
		return nil
	}
	chosen, err := j.source.Verify(ctx)
	if err == nil {
		j.chosen = &chosen
	}
	// The source's retention may have deleted the snapshot of a target, which is then built again.
	if errors.Is(err, source.ErrMissing) && j.kind == replacing.RestoreFrom {
		j.Out.Status.Recovery.Snapshot = ""
		j.source.Memory.StopBuild()
	}
	return err
}

// identity names the Secret that decrypts the chosen snapshot, if there is one.
func (j *job) identity() string {
	if j.chosen == nil {
		return ""
	}
	return j.chosen.Identity()
}

// snapshotSize returns the bytes of the chosen snapshot's database, or 0.
func (j *job) snapshotSize() int64 {
	if j.chosen == nil {
		return 0
	}
	return j.chosen.PlainSize
}

// newSeedJob returns what the jobs of all seed pods and staging pods have.
func (j *job) newSeedJob() seed.Job {
	work := seed.Job{Floor: ptr.Deref(j.Out.Status.Lineage, v1alpha1.Lineage{}).Revision, Authentication: wantsAuthentication(j.State)}
	if j.operation != nil && j.operation.Status.Staging != nil {
		work.Floor = max(work.Floor, j.operation.Status.Staging.Floor)
	}
	return work
}

func wantsAuthentication(s *state.Observed) bool {
	auth := s.Names.Settings().Auth
	return auth != nil && !auth.Disabled
}

// revisionFloor verifies the snapshot, and returns the highest revision that the Etcd is known to have had.
func (j *job) revisionFloor(ctx context.Context) (int64, error) {
	if err := j.verifySnapshot(ctx); err != nil {
		return 0, err
	}
	floor, err := j.source.Floor(ctx, *j.chosen)
	return max(j.newSeedJob().Floor, floor), err
}

// restoreJob returns a pod's job without a founder, and with a new link to the snapshot.
func (j *job) restoreJob(ctx context.Context) (work seed.Job, err error) {
	work = j.newSeedJob()
	work.Floor, err = j.revisionFloor(ctx)
	if err != nil {
		return work, err
	}
	if j.kind == replacing.Restore { // A new Etcd can still be given the certificate that it needs.
		work.Access, err = j.access(ctx)
		if err != nil {
			return work, err
		}
	}
	if size, quota := j.snapshotSize(), desired.Quota(j.State); size > quota {
		j.Out.Warn(v1alpha1.ReasonRestoreDoubtful, fmt.Sprintf("The snapshot (%d MiB) exceeds the quota (%d MiB), "+
			"so etcd may reject writes. Raise spec.etcd.quota.", size>>20, quota>>20))
	}
	link, err := j.chosen.Link(ctx)
	work.Snapshot = &seed.Snapshot{Link: link, Size: j.chosen.PlainSize, Sum: j.chosen.PlainSum}
	return work, err
}

// access returns the user as which the controller connects to etcd. It returns nil with spec.etcd.auth,
// whose tokens work whatever password the snapshot has.
func (j *job) access(ctx context.Context) (*seed.Access, error) {
	switch settings := j.State.Names.Settings(); {
	case settings.Auth != nil:
		return nil, nil
	case settings.ClientTLS == nil, settings.ClientCertificates == v1alpha1.ClientCertificatesIgnored:
		return &seed.Access{KeepAuthentication: j.mustKeepAuthentication()}, nil
	}
	config, err := j.Remote.ReadTLS(ctx, render.ClientSecret(j.State.Names))
	if err != nil {
		return nil, err
	}
	return &seed.Access{User: config.Certificates[0].Leaf.Subject.CommonName, KeepAuthentication: j.mustKeepAuthentication()}, nil
}
