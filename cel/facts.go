package cel

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/apiserver/pkg/cel/lazy"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
)

// Facts describe the etcd cluster that an object belongs to, as the controller last reported it.
// They are the source of the variable facts.
type Facts struct {
	Voters, HealthyVoters int64
	// Operations are the operations in progress, such as ScalingIn or EtcdOperation/restore-1.
	Operations []string
	// LastVerifiedBackup is when the newest verified snapshot was taken. It is zero if there is none.
	LastVerifiedBackup time.Time
}

// surplus is the number of healthy voters beyond the quorum. It is negative without a quorum.
func (f *Facts) surplus() int64 { return f.HealthyVoters - (f.Voters/2 + 1) }

// maxOperations bounds facts.operations for the cost estimate.
const maxOperations = 1000

// fact is one field of the variable facts.
type fact struct {
	declared *apiservercel.DeclType
	// read fills in the part of Facts that value needs.
	read  func(subject, *Facts) error
	value func(*Facts) any
}

var facts = map[string]fact{
	"voters":        {apiservercel.IntType, subject.countVoters, func(f *Facts) any { return f.Voters }},
	"healthyVoters": {apiservercel.IntType, subject.countVoters, func(f *Facts) any { return f.HealthyVoters }},
	"hasQuorum":     {apiservercel.BoolType, subject.countVoters, func(f *Facts) any { return f.surplus() >= 0 }},
	"spareVoters":   {apiservercel.IntType, subject.countVoters, func(f *Facts) any { return max(f.surplus(), 0) }},
	"operations": {apiservercel.NewListType(boundedString(300), maxOperations), subject.findOperations,
		func(f *Facts) any { return f.Operations }},
	// The year 1 is so long ago that now minus it would overflow a duration.
	"lastVerifiedBackup": {apiservercel.TimestampType, subject.findBackup,
		func(f *Facts) any { return cmp.Or(f.LastVerifiedBackup, time.Unix(0, 0)).UTC() }},
}

var factsType = func() *apiservercel.DeclType {
	fields := map[string]*apiservercel.DeclField{}
	for name, f := range facts {
		fields[name] = apiservercel.NewDeclField(name, f.declared, true, nil, nil)
	}
	return apiservercel.NewObjectType("quorate.Facts", fields)
}()

func boundedString(length int64) *apiservercel.DeclType {
	t := apiservercel.NewSimpleTypeWithMinSize("string", types.StringType, types.String(""), apiservercel.MinStringSize)
	t.MaxElements = length
	return t
}

func lazyFacts(r *Request) *lazy.MapValue {
	values := lazy.NewMapValue(factsType)
	for name, f := range facts {
		values.Append(name, func(*lazy.MapValue) ref.Val {
			known := r.Facts
			if known == nil {
				known = &Facts{}
				s, err := subjectOf(r)
				if err == nil {
					err = f.read(s, known)
				}
				if err != nil {
					return types.NewErr("read facts.%s: %v", name, err)
				}
			}
			return types.DefaultTypeAdapter.NativeToValue(f.value(known))
		})
	}
	return values
}

// family names the resources of one type of cluster.
type family struct {
	clusters, backups, operations string
	operationKind                 string
	// reference is the field of spec by which the other kinds name their cluster.
	reference string
}

var (
	etcdFamily  = family{v1alpha1.ResourceEtcds, v1alpha1.ResourceEtcdBackups, v1alpha1.ResourceEtcdOperations, "EtcdOperation", "etcdRef"}
	talosFamily = family{v1alpha1.ResourceTalosClusters, v1alpha1.ResourceTalosEtcdBackups, v1alpha1.ResourceTalosOperations, "TalosOperation", "clusterRef"}

	externalFamily = family{
		clusters: v1alpha1.ResourceExternalEtcds, backups: v1alpha1.ResourceExternalEtcdBackups, reference: "externalEtcdRef",
	}
	// An ExternalEtcdBackup with endpoints stands for its cluster, which has no other objects.
	endpointsFamily = family{clusters: v1alpha1.ResourceExternalEtcdBackups, backups: v1alpha1.ResourceExternalEtcdBackups}
)

var errNoMembers = errors.New("an ExternalEtcdBackup without spec.externalEtcdRef does not report the health of the members")

// subject is the Etcd, the TalosCluster, the ExternalEtcd or the ExternalEtcdBackup that a request is about.
type subject struct {
	family
	request *Request
	name    string
	// object is set if the request has the cluster's object itself.
	object map[string]any
}

func subjectOf(r *Request) (subject, error) {
	s, object := subject{request: r}, r.OldObject
	if object == nil {
		object = r.Object
	}
	switch r.Resource {
	case etcdFamily.clusters, etcdFamily.backups, etcdFamily.operations:
		s.family = etcdFamily
	case talosFamily.clusters, talosFamily.backups, talosFamily.operations, v1alpha1.ResourceTalosMachines:
		s.family = talosFamily
	case externalFamily.clusters:
		s.family = externalFamily
	case externalFamily.backups:
		s.family = externalFamily
		if fieldAt(object, "spec", s.reference) == nil {
			s.family = endpointsFamily
		}
	default:
		if r.EtcdName == "" {
			return s, fmt.Errorf("%s belong to no etcd cluster", r.Resource)
		}
		s.family, s.name = etcdFamily, r.EtcdName
		if r.IsExternal {
			s.family = externalFamily
		}
		return s, nil
	}
	if r.Resource == s.clusters {
		s.name, s.object = textAt(object, "metadata", "name"), object
	} else {
		s.name = textAt(object, "spec", s.reference, "name")
	}
	return s, nil
}

// clusterObject returns nil if the cluster does not exist.
func (s subject) clusterObject() (any, error) {
	if s.object != nil {
		return s.object, nil
	}
	return s.request.read(LiveTarget{Resource: s.clusters, Namespace: s.request.Namespace, Name: s.name})
}

// referring returns the objects of a resource that name the cluster.
func (s subject) referring(resource string) ([]any, error) {
	switch resource {
	case "":
		return nil, nil
	case s.clusters:
		return []any{s.object}, nil
	}
	all, err := s.request.read(LiveTarget{Resource: resource, Namespace: s.request.Namespace})
	list, _ := all.([]any)
	return slices.DeleteFunc(slices.Clone(list), func(o any) bool { return textAt(o, "spec", s.reference, "name") != s.name }), err
}

func (s subject) countVoters(f *Facts) error {
	if s.family == endpointsFamily {
		return errNoMembers
	}
	cluster, err := s.clusterObject()
	listed, _ := fieldAt(cluster, "status", "members").([]any)
	isConfirmed := s.family != externalFamily || hasConfirmedMembers(cluster, s.request.Now)
	for _, m := range listed {
		if textAt(m, "role") != "voter" {
			continue
		}
		f.Voters++
		if isConfirmed && fieldAt(m, "healthy") == true {
			f.HealthyVoters++
		}
	}
	return err
}

func hasConfirmedMembers(externalEtcd any, now time.Time) bool {
	checked, err := time.Parse(time.RFC3339, textAt(externalEtcd, "status", "membersCheckedAt"))
	return err == nil && members.IsCurrent(checked, now)
}

func (s subject) findOperations(f *Facts) error {
	cluster, err := s.clusterObject()
	if err != nil {
		return err
	}
	for _, name := range []string{textAt(cluster, "status", "scaleOperation", "type"), textAt(cluster, "status", "lock", "operation")} {
		if name != "" {
			f.Operations = append(f.Operations, name)
		}
	}
	operations, err := s.referring(s.operations)
	for _, o := range operations {
		if textAt(o, "status", "phase") != string(v1alpha1.PhaseCompleted) {
			f.Operations = append(f.Operations, s.operationKind+"/"+textAt(o, "metadata", "name"))
		}
	}
	return err
}

// findBackup ignores snapshots that were taken without a quorum, because they may lack writes.
func (s subject) findBackup(f *Facts) error {
	backups, err := s.referring(s.backups)
	for _, b := range backups {
		snapshots, _ := fieldAt(b, "status", "snapshots").([]any)
		for _, snapshot := range snapshots {
			taken, err := time.Parse(time.RFC3339, textAt(snapshot, "time"))
			if err == nil && textAt(snapshot, "verified") != "" && fieldAt(snapshot, "withoutQuorum") != true && taken.After(f.LastVerifiedBackup) {
				f.LastVerifiedBackup = taken
			}
		}
	}
	return err
}

func fieldAt(object any, path ...string) any {
	fields, _ := object.(map[string]any)
	value, _, _ := unstructured.NestedFieldNoCopy(fields, path...)
	return value
}

func textAt(object any, path ...string) string {
	text, _ := fieldAt(object, path...).(string)
	return text
}
