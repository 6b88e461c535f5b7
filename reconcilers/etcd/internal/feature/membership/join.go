package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/etcd/login"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/remote"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// RecordSource records the existing cluster that this Etcd joins, before any pod starts. Its ID keeps
// members from joining any other cluster.
func (r *Reconciler) RecordSource(ctx context.Context) error {
	s, status := r.State, r.Out.Status
	// The endpoints stay in the status while the cluster is shared. The spec may drop them while the
	// source still has the quorum, or has members that the spec never listed.
	if spec := state.Source(s); spec != nil {
		status.SourceEndpoints = slices.Clone(spec.ClientEndpoints)
	} else if !s.HasSource() && !s.IsShared() {
		status.SourceEndpoints = nil
	}
	source := s.JoiningSource()
	if source == nil {
		return nil
	}
	r.Out.SetCondition(v1alpha1.ConditionBootstrappedWithExistingCluster, false, v1alpha1.ReasonJoining, "The members have not joined the existing cluster yet.")
	if s.HasFormed() {
		return nil
	}
	view, err := r.Remote.ListMembersAt(ctx, render.Strings(source.ClientEndpoints))
	if err != nil {
		r.Out.Log.Info("cannot list the members of the existing cluster", "why", err.Error())
		if r.Out.AgainWithin(state.RequeueWaiting); login.IsDenied(err) {
			r.Out.Fail(v1alpha1.ErrAuthentication, "Cannot join the existing cluster. "+diagnose.AccessDenied(s))
			return nil
		}
		code, cause := v1alpha1.ErrListMembers, diagnose.CallFailure(err.Error())
		if errors.Is(err, remote.ErrTLS) {
			code, cause = v1alpha1.ErrReadTLS, conditions.OneLine(err)
		}
		if s.Names.HasAdditionalPeerURLs() && dial.CauseInText(err.Error()).IsTLS() {
			cause += " (both sides need the same CAs, so copy the source's Secrets before you create this Etcd)"
		}
		r.Out.Fail(code, fmt.Sprintf("Cannot reach the existing cluster at %s: %s. No pod starts until it responds; check spec.etcd.bootstrapWithExistingCluster.clientEndpoints.",
			strings.Join(render.Strings(source.ClientEndpoints), ", "), cause))
		return nil
	}
	if refusal, err := r.Remote.WhyNotJoin(ctx, etcdclient.FormatID(view.ClusterID), view.Members); err != nil {
		return err
	} else if refusal != nil {
		r.Out.AgainWithin(state.RequeueBlocked)
		r.Out.FailWith(v1alpha1.ErrJoinNotAllowed, *refusal)
		return nil
	}
	view = r.locateSourceMembers(ctx, view)
	if err := r.matchSourceRelease(view); err != nil {
		r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrVersion, "Cannot start the members: "+conditions.OneLine(err)+". Correct "+desired.ReleaseField(s)+".")
		return nil
	}
	problems, err := r.checkSource(ctx, view)
	if err != nil {
		return err
	}
	if len(problems) > 0 {
		r.Out.FailAndRetry(state.RequeueBlocked, v1alpha1.ErrSourceNotReady, "Cannot join the existing cluster yet, so no pod starts. "+strings.Join(problems, " "))
		return nil
	}
	status.ClusterID = etcdclient.FormatID(view.ClusterID)
	r.addSourceMembers(view)
	r.Out.SetCondition(v1alpha1.ConditionClusterShared, true, v1alpha1.ReasonSharedWithOthers, sharedMessage) // It must precede the first pod.
	return r.Out.WriteStatus(ctx)
}

// checkSource adds the comparison of the data to sourceProblems. An Etcd that this manager sees may know more than a comparison shows.
func (r *Reconciler) checkSource(ctx context.Context, source *etcdclient.View) (problems []string, _ error) {
	problems = sourceProblems(r.State, source)
	isDoubtful, err := r.Remote.HasDoubtfulData(ctx, etcdclient.FormatID(source.ClusterID))
	if isDoubtful {
		problems = append(problems, "Its members have different data. Resolve that first, as the status of its Etcd describes.")
	}
	hasJoined := len(guard.OwnMembers(source.Members, r.State.Names.Slots(render.MaxOrdinals))) > 0
	if err != nil || len(problems) > 0 || hasJoined {
		return problems, err
	}
	if problem := r.CompareSource(ctx, source); problem != "" {
		return []string{problem}, nil
	}
	return nil, nil
}

// locateSourceMembers lists the members again as if the cluster ID were recorded. The members of a source
// that is an Etcd can be checked then, even if the spec does not name them. The join must have been allowed.
func (r *Reconciler) locateSourceMembers(ctx context.Context, view *etcdclient.View) *etcdclient.View {
	if len(view.Unlocated) == 0 {
		return view
	}
	r.Out.Status.ClusterID = etcdclient.FormatID(view.ClusterID)
	defer func() { r.Out.Status.ClusterID = "" }()
	if located, err := r.Remote.ListMembersAt(ctx, render.Strings(r.Out.Status.SourceEndpoints)); err == nil {
		return located
	}
	return view
}

// matchSourceRelease fails if the requested release would not start in the source's cluster. If the
// default release would not, the source's release becomes the default.
func (r *Reconciler) matchSourceRelease(source *etcdclient.View) error {
	running, newest := guard.Running{Cluster: guard.ReleaseOf(source.ClusterVersion)}, guard.Release{}
	r.Out.Status.ClusterVersion = v1alpha1.Release(running.Cluster.String())
	for _, m := range source.Members {
		release := guard.ReleaseOf(m.Version)
		running.Members = append(running.Members, release)
		if release.Compare(newest) > 0 {
			newest = release
		}
	}
	if newest.Known() && running.Allows(guard.ReleaseOf(string(r.Out.Status.Version))) != nil {
		r.Out.Status.Version = v1alpha1.Release(newest.String())
	}
	if _, requested := desired.RequestedImage(r.State); running.Allows(requested) != nil {
		return fmt.Errorf("etcd %s is incompatible with the existing cluster: %w", requested, running.Allows(requested))
	}
	return nil
}

// UpdateSourceMembers keeps status.bootstrapWithExistingClusterMembers in line with the member list.
func (r *Reconciler) UpdateSourceMembers(context.Context) error {
	s, status := r.State, r.Out.Status
	if s.View == nil {
		return nil
	}
	r.addSourceMembers(s.View)
	if op := status.ScaleOperation; op != nil && op.Type == v1alpha1.RemoveBootstrapMembers && !r.Act.HasActed() {
		inSpec := s.Recorded().Listed
		status.BootstrapWithExistingClusterMembers = slices.DeleteFunc(status.BootstrapWithExistingClusterMembers, func(m v1alpha1.BootstrapMember) bool {
			return !slices.Contains(inSpec, m.Name) && !isListed(s.Names, s.View, m)
		})
	}
	return nil
}

// addSourceMembers records the source members that are in both the spec and the member list.
func (r *Reconciler) addSourceMembers(view *etcdclient.View) {
	source, recorded := state.Source(r.State), &r.Out.Status.BootstrapWithExistingClusterMembers
	if source == nil {
		return
	}
	for _, m := range source.Members {
		if isListed(r.State.Names, view, m) && !slices.ContainsFunc(*recorded, func(known v1alpha1.BootstrapMember) bool { return known.Name == m.Name }) {
			*recorded = append(*recorded, *m.DeepCopy())
		}
	}
}

// isListed matches a source member by name and peer URL. A member of this Etcd never matches.
func isListed(n render.Names, view *etcdclient.View, m v1alpha1.BootstrapMember) bool {
	return len(guard.BootstrapCandidates(view.Members, sourcesOf(m), nil, n.Slots(render.MaxOrdinals))) > 0
}

func sourcesOf(members ...v1alpha1.BootstrapMember) (out []guard.Source) {
	for _, m := range members {
		out = append(out, guard.Source{Name: m.Name, PeerURLs: render.Strings(m.PeerURLs)})
	}
	return out
}
