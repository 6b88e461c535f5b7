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
	"github.com/quorate/quorate/internal/restore/preflight"
)

// CheckOverride checks that the user may restore a cluster, so that the user is not asked to confirm what
// admission would refuse.
func CheckOverride(ctx context.Context, kube client.Writer, namespace, cluster string) error {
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

// requester returns the annotation that names the user, or nil if the API server does not report the name.
// Admission refuses any other name.
func requester(ctx context.Context, kube client.Writer) map[string]string {
	review := &authenticationv1.SelfSubjectReview{}
	if err := kube.Create(ctx, review); err != nil || review.Status.UserInfo.Username == "" {
		return nil
	}
	return map[string]string{v1alpha1.AnnotationRequestedBy: review.Status.UserInfo.Username}
}

// RestoreOutput is the JSON and YAML output of a restore: its plan, and the operation if one was created.
type RestoreOutput struct {
	Plan      *plan.Plan               `json:"plan"`
	Operation *v1alpha1.TalosOperation `json:"operation,omitempty"`
}

// CheckNotBlocked returns an error if a plan has blockers.
func CheckNotBlocked(p *plan.Plan) error {
	if n := len(p.Blocked); n > 0 {
		return fmt.Errorf("the restore is blocked; see the reasons at the end of the plan (%d)", n)
	}
	return nil
}

// Confirm returns an error unless the user has typed the name. what is the noun for the message, such as "cluster".
func Confirm(what, name, typed string) error {
	if typed != name {
		return fmt.Errorf("%q does not match the %s name %q; nothing was changed", typed, what, name)
	}
	return nil
}

// NewRestore returns the operation that carries out the plan of a request.
func NewRestore(r plan.Request, p *plan.Plan, now time.Time) *v1alpha1.TalosOperation {
	op := &v1alpha1.TalosOperation{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Cluster + "-restore-" + now.UTC().Format("20060102-150405")},
		Spec: v1alpha1.TalosOperationSpec{
			Kind: v1alpha1.OperationEtcdRestore, ClusterRef: v1alpha1.LocalRef{Name: p.Cluster},
			EtcdRestore: &v1alpha1.EtcdRestoreSpec{
				BackupRef: v1alpha1.LocalRef{Name: p.Backup}, Snapshot: p.Snapshot, Confirm: p.ConfirmName,
				WithoutUndo: r.WithoutUndo, AllowUnconditionalStore: r.AllowUnconditionalStore, AllowUnsignedSnapshot: r.AllowUnsigned,
				WriteStopDeadlineSeconds: r.WriteStopDeadlineSeconds, AllowApplicationDataLoss: r.AllowApplicationDataLoss,
			},
		},
	}
	if r.Target != nil {
		op.Spec.EtcdRestore.Snapshot, op.Spec.EtcdRestore.Target = "", preflight.WithBase(r.Target, r.Snapshot)
	}
	return op
}

// CreateOperation creates an operation, and records the user who requested it.
func CreateOperation(ctx context.Context, kube client.Writer, op *v1alpha1.TalosOperation) error {
	op.Annotations = requester(ctx, kube)
	if err := kube.Create(ctx, op); err != nil {
		return fmt.Errorf("create the operation: %w", err)
	}
	return nil
}

// ForOutput returns a copy of an object for JSON or YAML output, with its kind and without its managed fields.
func ForOutput(o client.Object) client.Object {
	o = o.DeepCopyObject().(client.Object)
	o.GetObjectKind().SetGroupVersionKind(v1alpha1.GroupVersion.WithKind(KindOf(o)))
	o.SetManagedFields(nil)
	return o
}

// KindOf returns the kind of one of Quorate's objects from its Go type, because a client leaves TypeMeta empty.
func KindOf(o client.Object) string { return reflect.TypeOf(o).Elem().Name() }
