package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// apiStore is an API server in memory, as far as the reconciler needs one, and fast enough
// for thousands of lives. Like a real one it refuses a write on an old version, a changed
// volume of a StatefulSet, and an eviction that a budget has no room for.
type apiStore struct {
	client.Client // whatever else is called fails the test
	objects       map[string]client.Object
	version       int
	clock         clock.PassiveClock
	// noExpansion refuses to expand PVCs, which otherwise grow at once.
	noExpansion bool
	// quotaErr is the answer to a dry run that creates a PVC.
	quotaErr error
	// stopErr is the answer to the deletion or the eviction of a pod.
	stopErr error
	// leaseErr is the answer to the update of a Lease.
	leaseErr error
	// podErr is the answer to the creation of a pod.
	podErr error
	// podAdmission, if it is set, changes or refuses a new pod.
	podAdmission func(*corev1.Pod) error
	// refusesPriority is a policy that refuses a StatefulSet with a PriorityClass, and admits all pods.
	refusesPriority bool
	// forbiddenForVolumes is the verb, get or patch, that is refused for PersistentVolumes.
	forbiddenForVolumes string
	// updatePolicy, if it is set, returns why Apply or Patch is forbidden for an existing object.
	updatePolicy func(old, next client.Object) error
	// policy is the policy engine.
	policy policy
	// spareNodes are listed as long as no Node is stored.
	spareNodes func() []corev1.Node
	// writing is held by Create and Delete, which the reconciler calls for several pods at once.
	writing sync.Mutex
	// listsBackups is off by default, because a risky change would wait for a snapshot that nobody takes.
	listsBackups bool
}

func keyOf(o client.Object, name string) string { return reflect.TypeOf(o).String() + "/" + name }

func put(s *apiStore, o client.Object) {
	s.version++
	o.SetResourceVersion(strconv.Itoa(s.version))
	if o.GetUID() == "" {
		o.SetCreationTimestamp(metav1.NewTime(s.clock.Now()))
		o.SetUID(types.UID("uid-" + o.GetResourceVersion()))
	}
	s.objects[keyOf(o, o.GetName())] = o
}

// shape tells one state of everything but the Etcd, whose status counts minutes, from
// another one.
func (s *apiStore) shape() string {
	out := ""
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		if o := s.objects[key]; key != keyOf(&v1alpha1.Etcd{}, o.GetName()) {
			out += o.GetResourceVersion() + " "
		}
	}
	return out
}

// all are the objects of a kind by name, to be changed in place and put back.
func all[T client.Object](s *apiStore) (out []T) {
	for _, object := range s.objects {
		if o, ok := object.(T); ok {
			out = append(out, o)
		}
	}
	slices.SortFunc(out, func(a, b T) int { return strings.Compare(a.GetName(), b.GetName()) })
	return out
}

func one[T client.Object](s *apiStore, name string) (found T) {
	found, _ = s.objects[keyOf(found, name)].(T)
	return found
}

func gone(o client.Object) error {
	return apierrors.NewNotFound(schema.GroupResource{Resource: reflect.TypeOf(o).String()}, o.GetName())
}

func (s *apiStore) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if _, ok := into.(*corev1.PersistentVolume); ok && s.forbiddenForVolumes == "get" {
		return apierrors.NewForbidden(corev1.Resource("persistentvolumes"), key.Name, errors.New("the role lacks this verb"))
	}
	if partial, ok := into.(*metav1.PartialObjectMetadata); ok {
		o, ok := s.objects["*v1."+partial.Kind+"/"+key.Name]
		if !ok {
			return gone(into)
		}
		meta.AsPartialObjectMetadata(o).ObjectMeta.DeepCopyInto(&partial.ObjectMeta)
		return nil
	}
	o, ok := s.objects[keyOf(into, key.Name)]
	if !ok {
		return apierrors.NewNotFound(schema.GroupResource{Resource: reflect.TypeOf(into).String()}, key.Name)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(o.DeepCopyObject()).Elem())
	return nil
}

func (s *apiStore) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	switch l := into.(type) {
	case *metav1.PartialObjectMetadataList:
		name, _ := new(client.ListOptions).ApplyOptions(options).FieldSelector.RequiresExactMatch("metadata.name")
		if node := one[*corev1.Node](s, name); node != nil {
			l.Items = append(l.Items, *meta.AsPartialObjectMetadata(node.DeepCopy()))
		}
	case *corev1.PodList:
		for _, p := range all[*corev1.Pod](s) {
			if p.Labels[render.LabelName] == "etcd" {
				l.Items = append(l.Items, *p.DeepCopy())
			}
		}
	case *corev1.NodeList:
		for _, n := range all[*corev1.Node](s) {
			l.Items = append(l.Items, *n.DeepCopy())
		}
		if len(l.Items) == 0 {
			l.Items = s.spareNodes()
		}
	case *storagev1.StorageClassList:
		for i, name := range classes {
			annotations := map[string]string{"storageclass.kubernetes.io/is-default-class": strconv.FormatBool(i == 0)}
			l.Items = append(l.Items, storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: name, Annotations: annotations}, Provisioner: "disks.example.com"})
		}
	case *v1alpha1.EtcdList:
		for _, e := range all[*v1alpha1.Etcd](s) {
			l.Items = append(l.Items, *e.DeepCopy())
		}
	case *v1alpha1.EtcdBackupList:
		for _, b := range all[*v1alpha1.EtcdBackup](s) {
			if s.listsBackups {
				l.Items = append(l.Items, *b.DeepCopy())
			}
		}
	case *v1alpha1.EtcdOperationList:
		for _, op := range all[*v1alpha1.EtcdOperation](s) {
			l.Items = append(l.Items, *op.DeepCopy())
		}
	case *corev1.PersistentVolumeClaimList:
		for _, p := range all[*corev1.PersistentVolumeClaim](s) {
			l.Items = append(l.Items, *p.DeepCopy())
		}
	case *corev1.ResourceQuotaList:
		for _, q := range all[*corev1.ResourceQuota](s) {
			l.Items = append(l.Items, *q.DeepCopy())
			l.Items[len(l.Items)-1].Status.Used = corev1.ResourceList{corev1.ResourceRequestsMemory: requestedMemory(all[*corev1.Pod](s)...)}
		}
	case *eventsv1.EventList:
		l.Items = s.failedCreate()
	case *appsv1.StatefulSetList:
		for _, p := range all[*appsv1.StatefulSet](s) {
			l.Items = append(l.Items, *p.DeepCopy())
		}
	}
	return nil
}

// Delete lets pods and claims end in their time. An object that has ended meanwhile, or
// another one of its name, stays.
func (s *apiStore) Delete(_ context.Context, o client.Object, given ...client.DeleteOption) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	options := (&client.DeleteOptions{}).ApplyOptions(given)
	have, ok := s.objects[keyOf(o, o.GetName())]
	if !ok {
		return gone(o)
	}
	if p := options.Preconditions; p != nil && (p.UID != nil && *p.UID != have.GetUID() || p.ResourceVersion != nil && *p.ResourceVersion != have.GetResourceVersion()) {
		return apierrors.NewConflict(schema.GroupResource{}, o.GetName(), fmt.Errorf("it is %s at %s", have.GetUID(), have.GetResourceVersion()))
	}
	if _, isPod := o.(*corev1.Pod); isPod && s.stopErr != nil {
		return s.stopErr
	}
	if have.GetDeletionTimestamp().IsZero() && options.DryRun == nil {
		have.SetDeletionTimestamp(&metav1.Time{Time: destroyedAt})
		put(s, have)
	}
	return nil
}

// Create stores pods and PVCs. For a StatefulSet it is always a dry run.
func (s *apiStore) Create(_ context.Context, o client.Object, given ...client.CreateOption) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if set, ok := o.(*appsv1.StatefulSet); ok {
		s.policy.mutateSet(set, true)
		return cmp.Or(s.admitTemplate(set), admitSet(set, nil))
	}
	if pod, ok := o.(*corev1.Pod); ok {
		if err := s.admitNewPod(pod); err != nil {
			return err
		}
	}
	dryRun := (&client.CreateOptions{}).ApplyOptions(given).DryRun != nil
	if _, isPod := o.(*corev1.Pod); isPod && (dryRun || s.podErr != nil) {
		return s.podErr
	}
	if dryRun {
		return s.quotaErr
	}
	if _, exists := s.objects[keyOf(o, o.GetName())]; exists {
		return apierrors.NewAlreadyExists(schema.GroupResource{}, o.GetName())
	}
	stored := o.DeepCopyObject().(client.Object)
	put(s, stored)
	o.SetResourceVersion(stored.GetResourceVersion())
	return nil
}

func (s *apiStore) admitNewPod(pod *corev1.Pod) error {
	if err := s.policy.admitNewPod(pod); err != nil || s.podAdmission == nil {
		return err
	}
	return s.podAdmission(pod)
}

func (s *apiStore) admitTemplate(set *appsv1.StatefulSet) error {
	if s.refusesPriority && set.Spec.Template.Spec.PriorityClassName != "" {
		return apierrors.NewForbidden(appsv1.Resource("statefulsets"), set.Name, errors.New(policyDenial))
	}
	return nil
}

// Update is for the Lease with the reservations.
func (s *apiStore) Update(_ context.Context, o client.Object, _ ...client.UpdateOption) error {
	if _, isLease := o.(*coordinationv1.Lease); isLease && s.leaseErr != nil {
		return s.leaseErr
	}
	have, err := s.current(o)
	if err == nil {
		have.SetAnnotations(o.GetAnnotations())
		put(s, have)
	}
	return err
}

// Patch changes finalizers, annotations, the data of a Secret, the size of a PVC and the labels and spec of a PersistentVolume.
// For a pod it is always a dry run.
func (s *apiStore) Patch(ctx context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	if pod, ok := o.(*corev1.Pod); ok {
		updated, err := s.policy.admitPodUpdate(pod)
		if err == nil {
			*pod = *updated
		}
		return err
	}
	have, err := s.current(o)
	if err != nil {
		return err
	}
	if err := s.admitUpdate(have, o); err != nil {
		return err
	}
	if claim, ok := o.(*corev1.PersistentVolumeClaim); ok {
		stored := have.(*corev1.PersistentVolumeClaim)
		if s.noExpansion && !equality.Semantic.DeepEqual(claim.Spec.Resources, stored.Spec.Resources) {
			return apierrors.NewForbidden(schema.GroupResource{}, o.GetName(), errors.New("the storageclass that provisions the pvc must support resize"))
		}
		stored.Spec.Resources, stored.Status.Capacity = *claim.Spec.Resources.DeepCopy(), claim.Spec.Resources.Requests.DeepCopy()
	}
	if volume, ok := o.(*corev1.PersistentVolume); ok {
		if s.forbiddenForVolumes == "patch" {
			return apierrors.NewForbidden(corev1.Resource("persistentvolumes"), volume.Name, errors.New("the role lacks this verb"))
		}
		have.(*corev1.PersistentVolume).Spec = *volume.Spec.DeepCopy()
		have.SetLabels(maps.Clone(volume.Labels))
	}
	if set, ok := o.(*appsv1.StatefulSet); ok {
		have.(*appsv1.StatefulSet).Spec.Replicas = set.Spec.Replicas
	}
	if secret, ok := o.(*corev1.Secret); ok {
		have.(*corev1.Secret).Data = secret.DeepCopy().Data
	}
	have.SetFinalizers(o.GetFinalizers())
	have.SetAnnotations(o.GetAnnotations())
	put(s, have)
	return s.Get(ctx, client.ObjectKeyFromObject(o), o)
}

func (s *apiStore) admitUpdate(old, next client.Object) error {
	if s.updatePolicy != nil {
		if err := s.updatePolicy(old, next); err != nil {
			return apierrors.NewForbidden(schema.GroupResource{}, old.GetName(), err)
		}
	}
	return s.policy.refusal(next)
}

func (s *apiStore) current(o client.Object) (client.Object, error) {
	have, ok := s.objects[keyOf(o, o.GetName())]
	switch {
	case !ok:
		return nil, gone(o)
	case have.GetResourceVersion() != o.GetResourceVersion():
		return nil, apierrors.NewConflict(schema.GroupResource{}, o.GetName(), fmt.Errorf("version %s is old", o.GetResourceVersion()))
	}
	return have, nil
}

func (s *apiStore) Status() client.SubResourceWriter { return storedPart{apiStore: s} }

func (s *apiStore) SubResource(string) client.SubResourceClient { return storedPart{apiStore: s} }

type storedPart struct {
	client.SubResourceClient
	apiStore *apiStore
}

func (p storedPart) Patch(ctx context.Context, o client.Object, _ client.Patch, _ ...client.SubResourcePatchOption) error {
	have, err := p.apiStore.current(o)
	if err != nil {
		return err
	}
	reflect.ValueOf(have).Elem().FieldByName("Status").Set(reflect.ValueOf(o.DeepCopyObject()).Elem().FieldByName("Status"))
	put(p.apiStore, have)
	return p.apiStore.Get(ctx, client.ObjectKeyFromObject(o), o)
}

func (p storedPart) Update(ctx context.Context, o client.Object, _ ...client.SubResourceUpdateOption) error {
	return p.Patch(ctx, o, nil)
}

// Create evicts a pod if the budget has room for that.
func (p storedPart) Create(ctx context.Context, o, sub client.Object, _ ...client.SubResourceCreateOption) error {
	healthy := 0
	for _, pod := range all[*corev1.Pod](p.apiStore) {
		if conditions.IsPodReady(pod) && pod.DeletionTimestamp.IsZero() {
			healthy++
		}
	}
	least := 0
	for _, pdb := range all[*policyv1.PodDisruptionBudget](p.apiStore) {
		least = pdb.Spec.MinAvailable.IntValue()
	}
	if pod := one[*corev1.Pod](p.apiStore, o.GetName()); pod != nil && (healthy < least || healthy == least && conditions.IsPodReady(pod)) {
		return apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
	}
	options := sub.(*policyv1.Eviction).DeleteOptions
	return p.apiStore.Delete(ctx, o, &client.DeleteOptions{Preconditions: options.Preconditions, DryRun: options.DryRun})
}

// Apply makes an object as it is wanted.
func (s *apiStore) Apply(_ context.Context, a runtime.ApplyConfiguration, given ...client.ApplyOption) error {
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(a)
	if err != nil {
		return err
	}
	wanted, err := typed(content)
	if err != nil {
		return err
	}
	have, exists := s.objects[keyOf(wanted, wanted.GetName())]
	if exists {
		if err := s.admitUpdate(have, wanted); err != nil {
			return err
		}
		wanted.SetUID(have.GetUID())
		wanted.SetDeletionTimestamp(have.GetDeletionTimestamp())
		wanted.SetCreationTimestamp(have.GetCreationTimestamp())
	}
	if pdb, ok := have.(*policyv1.PodDisruptionBudget); ok {
		wanted.(*policyv1.PodDisruptionBudget).Status = pdb.Status
	}
	if set, ok := wanted.(*appsv1.StatefulSet); ok {
		old, _ := have.(*appsv1.StatefulSet)
		s.policy.mutateSet(set, old == nil)
		if err := cmp.Or(s.admitTemplate(set), admitSet(set, old)); err != nil {
			return err
		}
	}
	if (&client.ApplyOptions{}).ApplyOptions(given).DryRun != nil {
		return nil
	}
	wanted.SetResourceVersion("")
	if exists && equality.Semantic.DeepEqual(wanted, without(have)) {
		wanted.SetResourceVersion(have.GetResourceVersion())
	} else {
		put(s, wanted)
	}
	a.(interface{ SetResourceVersion(string) }).SetResourceVersion(wanted.GetResourceVersion())
	return nil
}

func without(o client.Object) client.Object {
	out := o.DeepCopyObject().(client.Object)
	out.SetResourceVersion("")
	return out
}

func typed(content map[string]any) (client.Object, error) {
	kinds := map[string]client.Object{
		"StatefulSet": &appsv1.StatefulSet{}, "Service": &corev1.Service{}, "ConfigMap": &corev1.ConfigMap{},
		"ServiceAccount": &corev1.ServiceAccount{}, "PodDisruptionBudget": &policyv1.PodDisruptionBudget{},
	}
	o, ok := kinds[fmt.Sprint(content["kind"])]
	if !ok {
		return nil, &meta.NoKindMatchError{}
	}
	return o, runtime.DefaultUnstructuredConverter.FromUnstructured(content, o)
}

// admitSet sets defaults, counts generations, and refuses what an API server does: a label
// that is none, and everything but the size and the template of a StatefulSet that exists.
func admitSet(set, old *appsv1.StatefulSet) error {
	filesystem := corev1.PersistentVolumeFilesystem
	set.Spec.VolumeClaimTemplates[0].Spec.VolumeMode = &filesystem
	var causes []metav1.StatusCause
	for key := range set.Spec.Template.Labels {
		if found := validation.IsQualifiedName(key); len(found) > 0 {
			causes = append(causes, metav1.StatusCause{Type: metav1.CauseTypeFieldValueInvalid, Field: "spec.template.labels", Message: strings.Join(found, "; ")})
		}
	}
	class := set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName
	if old == nil && class != nil && len(validation.IsDNS1123Subdomain(*class)) > 0 {
		causes = append(causes, metav1.StatusCause{Type: metav1.CauseTypeFieldValueInvalid, Field: "spec.volumeClaimTemplates[0].spec.storageClassName", Message: *class + " is no name"})
	}
	if old != nil {
		old.Spec.VolumeClaimTemplates[0].Spec.VolumeMode = &filesystem
		set.Status, set.Generation = old.Status, old.Generation
		if !equality.Semantic.DeepEqual(old.Spec.VolumeClaimTemplates, set.Spec.VolumeClaimTemplates) {
			causes = append(causes, metav1.StatusCause{Type: metav1.CauseTypeForbidden, Field: "spec", Message: "Forbidden: updates to statefulset spec for fields other than 'replicas', 'template' are forbidden"})
		}
	}
	if len(causes) > 0 {
		return &apierrors.StatusError{ErrStatus: metav1.Status{
			Status: metav1.StatusFailure, Code: 422, Reason: metav1.StatusReasonInvalid, Message: causes[0].Message, Details: &metav1.StatusDetails{Causes: causes},
		}}
	}
	if old == nil || !equality.Semantic.DeepEqual(old.Spec, set.Spec) {
		set.Generation++
	}
	return nil
}
