package prepare

import (
	"context"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/controlplane"
	"github.com/quorate/quorate/internal/snapshot"
)

// WantedCRDs are the definitions that this version cannot do without, by name.
var WantedCRDs = []string{
	"etcds." + v1alpha1.Group, "talosclusters." + v1alpha1.Group, "talosetcdbackups." + v1alpha1.Group,
	"talosmachines." + v1alpha1.Group, "talosoperations." + v1alpha1.Group,
}

// Inspected adds to a prospect what the controllers will find after the rewind, by what is
// in the snapshot: the definitions that it lacks, and the prospect's backup if it names one.
func Inspected(p restoring.Prospect, found snapshot.Inspection) restoring.Prospect {
	p.MissingCRDs = slices.DeleteFunc(slices.Clone(WantedCRDs), func(name string) bool {
		return slices.ContainsFunc(found.CRDs, func(c snapshot.CRD) bool { return c.Name == name })
	})
	if p.Backup != "" {
		p.Returned = returnedBackup(p, found)
	}
	return p
}

// returnedBackup is the prospect's backup as the snapshot has it. One that may be among
// those that the inspection has left out is not absent: it could not be read.
func returnedBackup(p restoring.Prospect, found snapshot.Inspection) *restoring.Returned {
	i := slices.IndexFunc(found.Backups, func(b snapshot.Backup) bool { return b.Namespace == p.Namespace && b.Name == p.Backup })
	if i < 0 {
		return &restoring.Returned{Absent: found.MoreBackups == 0}
	}
	returned := ReturnedOf(found.Backups[i].Spec, p.BackupOf)
	return &returned
}

// ReturnedOf is a backup of a snapshot as a rewind of a cluster brings it back; it is
// absent if it is of another cluster, and empty if it cannot be read.
func ReturnedOf(s *snapshot.BackupSpec, cluster string) restoring.Returned {
	switch {
	case s == nil:
		return restoring.Returned{}
	case s.Cluster != cluster:
		return restoring.Returned{Absent: true}
	}
	return restoring.Returned{
		Store:  &restoring.StoreSettings{Endpoint: s.Endpoint, Region: s.Region, Bucket: s.Bucket, Prefix: s.Prefix},
		Secret: s.Secret, NoSecret: s.Secret != "" && !s.HasSecret,
	}
}

// ProspectOf is a restore as far as the cluster's own objects tell of it.
func ProspectOf(cluster *v1alpha1.TalosCluster, backup *v1alpha1.TalosEtcdBackup, snapshot string, machines []v1alpha1.TalosMachine) restoring.Prospect {
	p := restoring.Prospect{
		Cluster: cluster.Name, Backup: backup.Name, Snapshot: snapshot, BackupOf: backup.Spec.ClusterRef.Name,
		Namespace: backup.Namespace, Store: settingsOf(backup), Recovery: RecoveryOf(backup, snapshot, machines),
	}
	for _, m := range controlplane.Among(machines) {
		p.ControlPlanes = append(p.ControlPlanes, m.Name)
	}
	return p
}

// settingsOf is where a backup points to.
func settingsOf(b *v1alpha1.TalosEtcdBackup) restoring.StoreSettings {
	s := b.Spec.ObjectStore
	return restoring.StoreSettings{Endpoint: s.Endpoint, Region: s.Region, Bucket: s.Bucket, Prefix: s.Prefix}
}

// RecoveryOf is the command that finishes a restore without Kubernetes.
func RecoveryOf(b *v1alpha1.TalosEtcdBackup, snapshot string, machines []v1alpha1.TalosMachine) restoring.Recovery {
	s := b.Spec.ObjectStore
	r := restoring.Recovery{Store: strings.TrimSuffix("s3://"+s.Bucket+"/"+s.Prefix, "/"), Endpoint: s.Endpoint, HostStyle: s.HostStyle, Region: s.Region, Snapshot: snapshot}
	for _, m := range controlplane.Among(machines) {
		r.Nodes = append(r.Nodes, controlplane.Address(m))
	}
	return r
}

// Reported tells what a machine calls its Node; empty if it does not say.
type Reported func(ctx context.Context, m *v1alpha1.TalosMachine) string

// MachineOf is the TalosMachine of a Node: by the name that was resolved or is asked for,
// else by what Talos reports, else by the Node's addresses, where the address that was
// observed goes before spec.endpoint, which may be out of date. Nil if none is; node may
// be nil, and reported too.
func MachineOf(ctx context.Context, machines []v1alpha1.TalosMachine, name string, node *corev1.Node, reported Reported) *v1alpha1.TalosMachine {
	claims := []func(m *v1alpha1.TalosMachine) bool{
		func(m *v1alpha1.TalosMachine) bool { return strings.EqualFold(m.Status.NodeName, name) },
		func(m *v1alpha1.TalosMachine) bool { return strings.EqualFold(m.Spec.Hostname, name) },
		func(m *v1alpha1.TalosMachine) bool {
			return reported != nil && strings.EqualFold(reported(ctx, m), name)
		},
		func(m *v1alpha1.TalosMachine) bool {
			return m.Status.Address != "" && at(node, controlplane.Address(m))
		},
		func(m *v1alpha1.TalosMachine) bool {
			return at(node, controlplane.Address(&v1alpha1.TalosMachine{Spec: m.Spec}))
		},
	}
	for _, claim := range claims {
		for i := range machines {
			if claim(&machines[i]) {
				return &machines[i]
			}
		}
	}
	return nil
}

func at(node *corev1.Node, address string) bool {
	return node != nil && slices.ContainsFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Address == address })
}

// AuthoritiesOf converts fingerprints for package restoring. Programs know both types by their
// fields, so neither can stand for the other.
func AuthoritiesOf(f snapshot.Fingerprints) restoring.Authorities {
	return restoring.Authorities{Etcd: f.Etcd, Kubernetes: f.K8s, OS: f.OS}
}

// ErrBlocked means that a person has to see to what stands in the way. The text is of whole
// sentences, of which the last may end with a command.
var ErrBlocked = errors.New("the restore is blocked")

// blockedError says all that stands in the way.
type blockedError struct{ blocks []restoring.Block }

func (e blockedError) Error() string {
	var said []string
	for _, b := range e.blocks {
		said = append(said, b.Message)
	}
	return strings.Join(said, " ")
}

func (blockedError) Is(target error) bool { return target == ErrBlocked }

// BlockedBy is the error for what stands in the way; nil if nothing does.
func BlockedBy(blocks []restoring.Block) error {
	if len(blocks) == 0 {
		return nil
	}
	return blockedError{blocks}
}
