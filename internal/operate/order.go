package operate

import (
	"context"
	"fmt"
	"reflect"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/restore/plan"
)

// MayOverride asks before anybody is asked to confirm what admission would refuse.
func MayOverride(ctx context.Context, kube client.Writer, namespace, cluster string) error {
	review := &authorizationv1.SelfSubjectAccessReview{
		Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &authorizationv1.ResourceAttributes{
			Namespace: namespace, Verb: v1alpha1.VerbOverride, Group: v1alpha1.GroupVersion.Group, Resource: "talosclusters", Name: cluster,
		}},
	}
	if err := kube.Create(ctx, review); err != nil {
		return fmt.Errorf("check your permission to restore cluster %s: %w", cluster, err)
	}
	if !review.Status.Allowed {
		return fmt.Errorf("restoring cluster %s is refused: you do not have the RBAC verb override on talosclusters.quorate.dev %s in namespace %s. Ask an administrator to grant it, for example with the ClusterRole quorate-override", cluster, cluster, namespace)
	}
	return nil
}

// requester is the annotation that says who orders the operation; none if the API server
// does not tell. Admission refuses any other name.
func requester(ctx context.Context, kube client.Writer) map[string]string {
	review := &authenticationv1.SelfSubjectReview{}
	if err := kube.Create(ctx, review); err != nil || review.Status.UserInfo.Username == "" {
		return nil
	}
	return map[string]string{v1alpha1.AnnotationRequestedBy: review.Status.UserInfo.Username}
}

// Restored is a plan with the operation that carries it out, as data for programs.
type Restored struct {
	Plan      *plan.Plan               `json:"plan"`
	Operation *v1alpha1.TalosOperation `json:"operation,omitempty"`
}

// Unblocked fails if anything stands in a plan's way.
func Unblocked(p *plan.Plan) error {
	if n := len(p.Blocked); n > 0 {
		return fmt.Errorf("the restore is blocked; see the reasons at the end of the plan (%d)", n)
	}
	return nil
}

// Confirm fails unless a person has typed the name of what is at stake, such as a cluster.
func Confirm(what, name, typed string) error {
	if typed != name {
		return fmt.Errorf("%q does not match the %s name %q; nothing was changed", typed, what, name)
	}
	return nil
}

// RestoreOf is the operation that carries out the plan of a request.
func RestoreOf(r plan.Request, p *plan.Plan, now time.Time) *v1alpha1.TalosOperation {
	return &v1alpha1.TalosOperation{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Cluster + "-restore-" + now.UTC().Format("20060102-150405")},
		Spec: v1alpha1.TalosOperationSpec{
			Kind: v1alpha1.OperationEtcdRestore, ClusterRef: v1alpha1.LocalRef{Name: p.Cluster},
			EtcdRestore: &v1alpha1.EtcdRestoreSpec{
				BackupRef: v1alpha1.LocalRef{Name: p.Backup}, Snapshot: p.Snapshot, Confirm: p.ConfirmName,
				WithoutUndo: r.WithoutUndo, AllowUnconditionalStore: r.AllowUnconditionalStore, AllowUnsignedSnapshot: r.AllowUnsigned,
			},
		},
	}
}

// Order creates an operation in the caller's name.
func Order(ctx context.Context, kube client.Writer, op *v1alpha1.TalosOperation) error {
	op.Annotations = requester(ctx, kube)
	if err := kube.Create(ctx, op); err != nil {
		return fmt.Errorf("create the operation: %w", err)
	}
	return nil
}

// AsData returns a copy of an object as programs are given it.
func AsData(o client.Object) client.Object {
	o = o.DeepCopyObject().(client.Object)
	o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(KindOf(o)))
	o.SetManagedFields(nil)
	return o
}

// KindOf is the kind of one of Quorate's objects. A client leaves the field for it empty.
func KindOf(o client.Object) string { return reflect.TypeOf(o).Elem().Name() }
