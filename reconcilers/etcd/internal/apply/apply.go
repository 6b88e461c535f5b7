// Package apply creates and updates an Etcd's objects. It cannot delete or evict: those calls belong
// to package act.
package apply

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/csaupgrade"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/cycle"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

const fieldOwner = client.FieldOwner("quorate")

// Client is a Kubernetes client without the destructive calls. It reads from the cache.
type Client interface {
	client.Reader
	Create(context.Context, client.Object, ...client.CreateOption) error
	Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error
	Apply(context.Context, runtime.ApplyConfiguration, ...client.ApplyOption) error
}

// Memory has a hash of each applied object and the resource version that resulted, by kind and name.
type Memory map[string]string

// Applier applies the objects of one Etcd on the server side.
type Applier struct {
	State  *state.Observed
	Memory Memory
	Client Client
	Live   client.Reader
	// Defragmenting returns the member that is restarting to defragment, or nil.
	Defragmenting func() *guard.Member
	// StoreLink is the content of agent.StoreLinkFile. A reconcile that does not set it removes that file.
	StoreLink string
}

// Apply applies an object, and reports whether that changed it. It adopts an orphan, and fails with
// state.ErrForeign if the object belongs to somebody else. An object that nobody has changed since
// the last call costs no request.
func (a *Applier) Apply(ctx context.Context, wanted client.Object) (changed bool, _ error) {
	what := wanted.GetObjectKind().GroupVersionKind().Kind + " " + wanted.GetName()
	current, err := a.read(ctx, wanted)
	if err != nil {
		return false, fmt.Errorf("get %s: %w", what, err)
	}
	content, err := json.Marshal(wanted) // Most calls end at this hash, and the conversion below costs several times as much.
	if err != nil {
		return false, fmt.Errorf("encode %s: %w", what, err)
	}
	hash, before := fmt.Sprintf("%x ", sha256.Sum256(content)), current.GetResourceVersion()
	if before != "" && a.Memory[what] == hash+before {
		return false, nil
	}
	if err := a.checkAdoption(ctx, current); err != nil {
		return false, fmt.Errorf("%s: %w", what, err)
	}
	if a.State.Set != nil && losesFields(a.State.Set, wanted) { // The cached one is trimmed.
		if err := a.takeOverTemplate(ctx, client.ObjectKeyFromObject(wanted)); err != nil {
			return false, fmt.Errorf("take over the fields of %s: %w", what, err)
		}
	}
	after, err := a.send(ctx, current, wanted)
	if err != nil {
		return false, fmt.Errorf("apply %s: %w", what, err)
	}
	a.Memory[what] = hash + after
	return after != before, nil
}

// read returns an empty object if none has the kind and the name of wanted.
func (a *Applier) read(ctx context.Context, wanted client.Object) (client.Object, error) {
	current := reflect.New(reflect.TypeOf(wanted).Elem()).Interface().(client.Object)
	var from client.Reader = a.Client
	if _, uncached := wanted.(*networkingv1.NetworkPolicy); uncached { // Few Etcds have one, and a watch would need more permissions.
		from = a.Live
	}
	err := from.Get(ctx, client.ObjectKeyFromObject(wanted), current)
	if apierrors.IsNotFound(err) { // The cache has only objects with our labels.
		err = a.Live.Get(ctx, client.ObjectKeyFromObject(wanted), current)
	}
	return current, client.IgnoreNotFound(err)
}

// send returns the new resource version. An orphan keeps its owners if changing them is forbidden: the admission plugin
// OwnerReferencesPermissionEnforcement, which OpenShift enables, allows that only with the permission to delete the object.
func (a *Applier) send(ctx context.Context, current, wanted client.Object, options ...client.ApplyOption) (version string, _ error) {
	body, err := toApplyBody(wanted)
	if err != nil {
		return "", err
	}
	options = append(options, fieldOwner, client.ForceOwnership)
	err = a.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(body), options...)
	if apierrors.IsForbidden(err) && a.State.IsOrphan(current) {
		body.SetOwnerReferences(nil)
		err = a.Client.Apply(ctx, client.ApplyConfigurationFromUnstructured(body), options...)
	}
	return body.GetResourceVersion(), err
}

// losesFields reports whether a StatefulSet is to lose a default, or the sidecar among its init containers.
func losesFields(current *appsv1.StatefulSet, wanted client.Object) bool {
	has := func(set *appsv1.StatefulSet) bool {
		return slices.ContainsFunc(set.Spec.Template.Spec.InitContainers, func(c corev1.Container) bool { return c.Name == render.GuardContainer })
	}
	next, ok := wanted.(*appsv1.StatefulSet)
	return ok && (has(current) && !has(next) || slices.ContainsFunc(render.AllDefaults, func(d render.Default) bool {
		return d.IsIn(current.Spec.Template.Annotations) && !d.IsIn(next.Spec.Template.Annotations)
	}))
}

// takeOverTemplate takes the fields of whoever has created a StatefulSet's sidecar, such as a backup tool. Applying
// removes no field that has another owner, so a default would stay, and a moved sidecar would appear twice.
func (a *Applier) takeOverTemplate(ctx context.Context, key client.ObjectKey) error {
	live := &appsv1.StatefulSet{}
	if err := a.Live.Get(ctx, key, live); err != nil { // The cache drops these managed fields.
		return err
	}
	const sidecar = `"k:{\"name\":\"` + render.GuardContainer + `\"}"`
	owners := sets.New[string]()
	for _, m := range live.ManagedFields {
		if m.Operation == metav1.ManagedFieldsOperationUpdate && m.FieldsV1 != nil && strings.Contains(m.FieldsV1.GetRawString(), sidecar) {
			owners.Insert(m.Manager)
		}
	}
	if len(owners) == 0 {
		return nil
	}
	taken := live.DeepCopy()
	if err := csaupgrade.UpgradeManagedFields(taken, owners, string(fieldOwner)); err != nil {
		return err
	}
	return a.Client.Patch(ctx, taken, cycle.Unchanged(live))
}

// checkAdoption returns an error unless the Etcd is or may become the owner of an object.
func (a *Applier) checkAdoption(ctx context.Context, o client.Object) error {
	if o.GetResourceVersion() == "" || a.State.Owns(o) {
		return nil
	}
	if !a.State.IsOrphan(o) {
		return state.ErrForeign
	}
	return CheckNotDeleted(ctx, a.Live, a.State.Etcd)
}

// CheckNotDeleted reads an Etcd again before it adopts an object. A deletion that orphans the objects may have
// begun, and a new owner reference would undo that.
func CheckNotDeleted(ctx context.Context, from client.Reader, e *v1alpha1.Etcd) error {
	live, err := cycle.Get[v1alpha1.Etcd](ctx, from, client.ObjectKeyFromObject(e))
	if err == nil && (live == nil || live.UID != e.UID || !live.DeletionTimestamp.IsZero()) {
		return errors.New("the object is not adopted, because the Etcd is being deleted")
	}
	return err
}

// ApplyConfigMap applies the agents' configuration, and reports whether that changed it.
func (a *Applier) ApplyConfigMap(ctx context.Context) (changed bool, _ error) {
	wanted, err := desired.ConfigMap(a.State, a.Defragmenting())
	if err != nil {
		return false, err
	}
	if a.StoreLink != "" {
		wanted.Data[agent.StoreLinkFile] = a.StoreLink
	}
	return a.Apply(ctx, wanted)
}

// DryRun returns the error that applying an object would give.
func (a *Applier) DryRun(ctx context.Context, wanted client.Object) error {
	current, err := a.read(ctx, wanted)
	if err != nil {
		return err
	}
	if err := a.checkAdoption(ctx, current); err != nil {
		return err
	}
	_, err = a.send(ctx, current, wanted, client.DryRunAll)
	return err
}

// toApplyBody strips status and creationTimestamp, which the controller must not own.
func toApplyBody(o client.Object) (*unstructured.Unstructured, error) {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
	if err != nil {
		return nil, err
	}
	unstructured.RemoveNestedField(content, "spec", "template", "metadata", "creationTimestamp")
	templates, _, _ := unstructured.NestedFieldNoCopy(content, "spec", "volumeClaimTemplates")
	pvcs, _ := templates.([]any)
	for _, object := range slices.Concat(pvcs, []any{content}) {
		if m, ok := object.(map[string]any); ok {
			delete(m, "status")
			unstructured.RemoveNestedField(m, "metadata", "creationTimestamp")
		}
	}
	return &unstructured.Unstructured{Object: content}, nil
}
