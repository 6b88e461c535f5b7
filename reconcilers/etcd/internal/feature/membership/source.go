package membership

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/format"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// sourceProblems describes what would make a new member fail, or harm the cluster that it joins. Each
// problem comes with its remedy. The source has a quorum, because it has returned a member list.
func sourceProblems(s *state.Observed, source *etcdclient.View) []string {
	own := guard.OwnMembers(source.Members, s.Names.Slots(render.MaxOrdinals))
	switch {
	case hasNamesake(s, source.Members):
		return []string{"Its members have the same DNS names as this Etcd's pods, so members would connect to the wrong pod. " +
			"Create this Etcd with another name or in another namespace."}
	case len(own) > 0 && len(s.PVCs) > 0: // The Etcd was recreated, and the cluster is waiting for its members.
		return nil
	case len(own) > 0:
		return []string{"It already lists " + describeMembers(own) + " under this Etcd's peer URLs, but this Etcd has no PVC. " +
			"If they run in another Kubernetes cluster, create this Etcd with another name or in another namespace. " +
			"Only if a deleted Etcd has left them behind, remove them with etcdctl member remove."}
	}
	return slices.Concat(memberProblems(source), alarmProblems(source),
		schemeProblems(s, source), sizeProblems(s, source), releaseProblems(s, source))
}

// releaseProblems is about the releases that resolve even equal peer URLs when they join, and fail at the other side's DNS names.
func releaseProblems(s *state.Observed, source *etcdclient.View) []string {
	isMove := s.Names.HasAdditionalPeerURLs() && slices.ContainsFunc(source.Members, func(m guard.Member) bool { return len(m.PeerURLs) > 1 })
	_, release := desired.RequestedImage(s)
	if !isMove || !release.Known() || release.Compare(guard.ReleaseOf("3.5.6")) >= 0 {
		return nil
	}
	return []string{fmt.Sprintf("etcd %s cannot join members whose DNS names it cannot resolve. Set %s to 3.5.6 or later.",
		release, desired.ReleaseField(s))}
}

func memberProblems(source *etcdclient.View) (problems []string) {
	if len(source.Unlocated) > 0 {
		problems = append(problems, "Quorate cannot check "+conditions.List(source.Unlocated, 5)+
			", because it connects only to hosts that the spec names. Add their client URLs to spec.etcd.bootstrapWithExistingCluster.clientEndpoints.")
	}
	for _, m := range source.Members {
		name := describeMembers([]guard.Member{m})
		switch {
		case !m.Started:
			problems = append(problems, "Member "+name+" has never started. Start it, or remove it with etcdctl member remove.")
		case m.Learner:
			problems = append(problems, "Member "+name+" is a learner, and etcd allows only one. Promote or remove it.")
		case !m.Healthy && !slices.Contains(source.Unlocated, m.Label()):
			problems = append(problems, fmt.Sprintf("Member %s is unhealthy (%s). Repair or remove it.", name, diagnose.CallFailure(source.Complaints[m.ID])))
		}
	}
	return problems
}

func alarmProblems(source *etcdclient.View) []string {
	alarms := slices.Concat(slices.Collect(maps.Values(source.Alarms))...)
	slices.Sort(alarms)
	switch {
	case len(alarms) > 0:
		return []string{"It has the alarm " + strings.Join(slices.Compact(alarms), " and ") + ". Fix the cause, and run etcdctl alarm disarm."}
	case source.Frozen:
		return []string{"A restore has stopped its writes. Wait for the restore to end."}
	}
	return nil
}

// schemeProblems accepts a source whose members differ, because it may be switching to TLS.
func schemeProblems(s *state.Observed, source *etcdclient.View) []string {
	hasTLS := s.Names.Settings().PeerTLS != nil
	matches := func(url string) bool { return strings.HasPrefix(url, "https://") == hasTLS }
	switch {
	case slices.ContainsFunc(source.Members, func(m guard.Member) bool { return slices.ContainsFunc(m.PeerURLs, matches) }):
		return nil
	case hasTLS:
		return []string{"Its peer URLs do not use TLS, but this Etcd's do. " +
			"Recreate this Etcd without spec.etcd.peerTLS, and with spec.etcd.tls.peers set to false if it has spec.etcd.tls. " +
			"Add TLS between members once the migration has ended."}
	}
	return []string{"Its peer URLs use TLS, but this Etcd's do not. Recreate this Etcd with spec.etcd.peerTLS."}
}

// sizeProblems matter to the source too: a member that exceeds its own quota stops the writes of the whole cluster.
func sizeProblems(s *state.Observed, source *etcdclient.View) (problems []string) {
	size, quota, volume := guard.Largest(source.Members).DatabaseSize, desired.Quota(s), new(render.VolumeSize(s.Etcd)).Value()
	if guard.Crowded(size, quota) {
		problems = append(problems, fmt.Sprintf("Its database of %s is too large for this Etcd's quota of %s, so a new member could stop all writes with the alarm NOSPACE. "+
			"Raise spec.etcd.quota, or defragment the existing cluster.", format.Bytes(size), format.Bytes(quota)))
	}
	if 2*size > volume { // A member that receives a snapshot keeps its old database until the new one is complete.
		problems = append(problems, fmt.Sprintf("Its database of %s does not fit twice on a volume of %s. Raise spec.storage.size.", format.Bytes(size), format.Bytes(volume)))
	}
	return problems
}
