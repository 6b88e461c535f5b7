package cel

import (
	"errors"
	"fmt"

	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/members"
)

// ClusterVar is a members.Cluster. It is made from the live reads of rules/components/shared.yaml.
const ClusterVar = "cluster"

// ReadMembers reads and decodes the objects from which the variable cluster is made. A caller that needs them too sets Request.Members
// to the result, so that the rules decide on the same objects.
func (e *Engine) ReadMembers(r *Request) (*members.State, error) {
	vars, err := e.newVars(r)
	if err != nil {
		return nil, err
	}
	if rules := e.resources[r.Resource]; rules != nil {
		if unread := vars.readAhead(rules.gates); unread != nil {
			return nil, unread
		}
	}
	return vars.decodeMembers()
}

func (v *gateVars) decodeMembers() (*members.State, error) {
	var d decoder
	r := v.request
	s := &members.State{
		Etcd: d.one[v1alpha1.Etcd](v.ahead["etcd"]), External: d.one[v1alpha1.ExternalEtcd](v.ahead["external"]),
		StatefulSet: d.one[appsv1.StatefulSet](v.ahead["statefulSet"]),
		Pods:        d.list[corev1.Pod](v.ahead["pods"]), PVCs: d.list[corev1.PersistentVolumeClaim](v.ahead["pvcs"]),
		Request: members.Request{User: r.User.Username, Old: d.subject(v.kind.Kind, r.OldObject), New: d.subject(v.kind.Kind, r.Object)},
	}
	if d.err != nil {
		return nil, fmt.Errorf("decode the members' objects: %w", d.err)
	}
	return s, nil
}

// MembersAt returns Request.Members with the request's time and reservations.
func (r *Request) MembersAt() *members.State { return r.withTime(r.Members) }

func (r *Request) withTime(decoded *members.State) *members.State {
	s := new(*decoded)
	s.Now = r.Now
	for _, reservation := range r.Reservations {
		s.Reserved = append(s.Reserved, reservation.Member)
	}
	return s
}

func (v *gateVars) clusterValue() ref.Val {
	if v.cluster != nil {
		return v.cluster
	}
	decoded := v.request.Members
	if decoded == nil {
		var err error
		if decoded, err = v.decodeMembers(); err != nil {
			return types.WrapErr(err)
		}
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(new(members.Of(v.request.withTime(decoded))))
	if err != nil {
		return types.WrapErr(err)
	}
	v.cluster = types.DefaultTypeAdapter.NativeToValue(fields)
	return v.cluster
}

// decoder collects the errors of several objects.
type decoder struct{ err error }

// one returns nil for an object that does not exist.
func (d *decoder) one[T any](value any) *T {
	fields, _ := value.(map[string]any)
	if fields == nil {
		return nil
	}
	typed := new(T)
	d.err = errors.Join(d.err, runtime.DefaultUnstructuredConverter.FromUnstructured(fields, typed))
	return typed
}

func (d *decoder) list[T any](value any) (all []*T) {
	items, _ := value.([]any)
	for _, item := range items {
		all = append(all, d.one[T](item))
	}
	return all
}

func (d *decoder) subject(kind string, object map[string]any) metav1.Object {
	switch {
	case object == nil:
	case kind == "Pod":
		return d.one[corev1.Pod](object)
	case kind == "PersistentVolumeClaim":
		return d.one[corev1.PersistentVolumeClaim](object)
	case kind == "PersistentVolume":
		return d.one[corev1.PersistentVolume](object)
	case kind == "Node":
		return d.one[corev1.Node](object)
	case kind == "StatefulSet":
		return d.one[appsv1.StatefulSet](object)
	}
	return nil
}
