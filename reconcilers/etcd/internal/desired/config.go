package desired

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// ConfigMap returns the agents' configuration. defragment is the member that is restarting to defragment, or nil.
func ConfigMap(s *state.Observed, defragment *guard.Member) (*corev1.ConfigMap, error) {
	status, size := &s.Etcd.Status, s.Recorded().Size()
	var errs []error
	parse := func(text v1alpha1.HexID) rejoin.ID {
		id, err := etcdclient.ParseID(text)
		errs = append(errs, err)
		return rejoin.ID(id)
	}
	cluster := agent.Cluster{
		ID: parse(status.ClusterID), Token: string(s.Etcd.UID), ClientEndpoints: []string{s.Names.ServiceURL()},
		Replicas: cmp.Or(s.Replicas(), size), // A hibernating cluster keeps its size.
	}
	if !s.HasFormed() && !s.HasSource() { // A scale-in needs a quorum of the initial members, so none of them is surplus yet.
		cluster.Replicas = max(cluster.Replicas, size)
	}
	for i := range size {
		cluster.ClientEndpoints = append(cluster.ClientEndpoints, s.ClientURL(i))
	}
	if source := s.JoiningSource(); source != nil {
		cluster.Source = render.Strings(source.ClientEndpoints)
	} else { // If the only own member is replaced, its agent finds nobody but the source.
		cluster.ClientEndpoints = append(cluster.ClientEndpoints, render.Strings(status.SourceEndpoints)...)
	}
	for _, f := range InitialMembers(s) {
		cluster.Founders = append(cluster.Founders, agent.Founder(f))
	}
	var ledger []rejoin.Removal
	for _, r := range status.RemovedMembers {
		ledger = append(ledger, rejoin.Removal{MemberID: parse(r.ID), ClusterID: parse(r.ClusterID), Confirmed: r.State == v1alpha1.RemovalConfirmed})
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	accepted, _ := AcceptedMembers(s.Etcd) // A typing error must not keep the ledger from the agents.
	if s.View == nil {                     // Without a quorum, members must start as fast as they can.
		defragment = nil
	}
	configMap, err := render.ConfigMap(s.Names, cluster, ledger, accepted, Quota(s), defragment)
	if corrupt := status.Repair.CorruptMembers; err == nil && len(corrupt) > 0 {
		configMap.Data[agent.CorruptMembersFile] = strings.Join(render.Strings(corrupt), ",")
	}
	if hold := s.JoinHold(); err == nil && hold != "" {
		configMap.Data[agent.JoinHoldFile] = hold
	}
	if err == nil && isAdopting(s) {
		configMap.Data[agent.CheckProtocolsFile] = agent.CheckBothPorts
		if render.SpecNamesTLS(s.Names) {
			configMap.Data[agent.CheckProtocolsFile] = agent.CheckPeerPort
		}
	}
	if names := OldDataToDelete(s.Etcd); err == nil && len(names) > 0 {
		configMap.Data[agent.DeleteOldDataFile] = strings.Join(names, ",")
	}
	if err == nil && s.Names.HasAdditionalPeerURLs() {
		configMap.Data[agent.OutsideFile] = render.Outside(s.Names, s.IsShared() || s.JoiningSource() != nil)
	}
	return configMap, err
}

// OldDataToDelete returns the names that the status marks, and those in v1alpha1.AnnotationDeleteOldData.
// The status need not list the latter, because an older CRD drops that list.
func OldDataToDelete(e *v1alpha1.Etcd) (names []string) {
	for name := range strings.FieldsFuncSeq(e.Annotations[v1alpha1.AnnotationDeleteOldData], isSeparator) {
		if agent.IsOldDataName(name) {
			names = append(names, name)
		}
	}
	for _, data := range ptr.Deref(e.Status.Lineage, v1alpha1.Lineage{}).OldData {
		if data.Deleting && !slices.Contains(names, data.Name) {
			names = append(names, data.Name)
		}
	}
	return names
}

func isSeparator(r rune) bool { return r == ',' || unicode.IsSpace(r) }

// AcceptedMembers returns the IDs in v1alpha1.AnnotationAcceptMembers, and the entries that are not IDs.
func AcceptedMembers(e *v1alpha1.Etcd) (ids []rejoin.ID, invalid []string) {
	for entry := range strings.FieldsFuncSeq(e.Annotations[v1alpha1.AnnotationAcceptMembers], isSeparator) {
		var id rejoin.ID
		if err := id.UnmarshalText([]byte(entry)); err != nil || id == 0 {
			invalid = append(invalid, entry)
		} else {
			ids = append(ids, id)
		}
	}
	return ids, invalid
}

// InitialMembers returns the members that form, or have formed, the cluster. One of them may start
// late, so they stay in the configuration. It returns nil if they did not produce the cluster's ID,
// as after a join or a restore.
func InitialMembers(s *state.Observed) []rejoin.Founder {
	switch {
	case s.HasSource():
		return nil
	case !s.HasFormed():
		return s.Names.InitialMembers(s.Recorded().Size())
	}
	id, err := etcdclient.ParseID(s.Etcd.Status.ClusterID)
	for size := 1; err == nil && size <= render.MaxOrdinals; size++ {
		if members := s.Names.InitialMembers(size); rejoin.FoundingOf(string(s.Etcd.UID), members).ClusterID == rejoin.ID(id) {
			return members
		}
	}
	return nil
}
