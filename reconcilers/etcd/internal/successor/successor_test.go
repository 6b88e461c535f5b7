package successor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// world has an Etcd of one member on the node home, and a second node that is empty. Each has 4Gi of memory.
type world struct {
	old, next   *corev1.Pod
	home, spare *corev1.Node
	volume      *corev1.PersistentVolume
	others      []client.Object
	newVolume   bool
	// class is spec.storage.class.
	class *string
	// createErr and pvcErr answer the dry runs of pods and of PVCs, and listErr the lists.
	createErr, pvcErr, listErr error
	// isConfined forbids listing the pods of a node.
	isConfined bool
}

func newWorld() *world {
	return &world{
		old: newPod("main-0", "home", "1Gi"), next: newPod("main-0", "", "1Gi"), home: newNode("home"), spare: newNode("spare"),
		volume: &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "disk"}}, others: []client.Object{newDefaultClass("standard", "disks.example.com")},
	}
}

func memory(amount string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(amount)}
}

func newPod(name, node, request string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: name, UID: types.UID(name + node)},
		Spec: corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{
			Name: render.EtcdContainer, Image: "etcd", Resources: corev1.ResourceRequirements{Requests: memory(request)},
		}}},
	}
}

func newNode(name string) *corev1.Node {
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	node.Status.Allocatable = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("4Gi"), corev1.ResourcePods: resource.MustParse("110")}
	return node
}

func (w *world) tieVolume() {
	w.volume.Spec.NodeAffinity = &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{"home"}}},
	}}}}
}

func (w *world) request(amount string) { w.next.Spec.Containers[0].Resources.Requests = memory(amount) }

// fillQuota adds a quota that the old pod uses up, so the dry run is refused.
func (w *world) fillQuota(requested string) *corev1.ResourceQuota {
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "small"}}
	quota.Status.Hard = corev1.ResourceList{corev1.ResourceRequestsMemory: resource.MustParse("1Gi")}
	quota.Status.Used = quota.Status.Hard
	w.others = append(w.others, quota)
	w.createErr = apierrors.NewForbidden(corev1.Resource("pods"), "main-0",
		fmt.Errorf("exceeded quota: small, requested: requests.memory=%s, used: requests.memory=1Gi, limited: requests.memory=1Gi", requested))
	return quota
}

// limitPVCs adds a quota that has no room for a fourth PVC.
func (w *world) limitPVCs(hard string) {
	quota := &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "small"}}
	quota.Status.Hard = corev1.ResourceList{corev1.ResourcePersistentVolumeClaims: resource.MustParse(hard)}
	quota.Status.Used = corev1.ResourceList{corev1.ResourcePersistentVolumeClaims: resource.MustParse("3")}
	w.others, w.newVolume = append(w.others, quota), true
	w.pvcErr = apierrors.NewForbidden(corev1.Resource("persistentvolumeclaims"), "data-main-0", errors.New("exceeded quota: small, requested: persistentvolumeclaims=1"))
}

// reject makes the old pod one that the scheduler finds no node for, and confines the manager.
func (w *world) reject(message string) {
	w.tieVolume()
	w.isConfined, w.old.Spec.NodeName = true, ""
	w.old.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: message}}
}

func (w *world) mountSecret(optional bool) {
	w.next.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{
		SecretName: "tls", Optional: &optional, Items: []corev1.KeyToPath{{Key: "tls.key"}},
	}}}}
}

func (w *world) check(ctx context.Context) error {
	api := fake.NewClientBuilder().WithObjects(w.old, w.home, w.spare, w.volume).WithObjects(w.others...).
		WithIndex(&corev1.Node{}, "metadata.name", func(o client.Object) []string { return []string{o.GetName()} }).
		WithIndex(&corev1.Pod{}, "spec.nodeName", func(o client.Object) []string { return []string{o.(*corev1.Pod).Spec.NodeName} }).
		WithInterceptorFuncs(interceptor.Funcs{
			Create: func(_ context.Context, _ client.WithWatch, o client.Object, options ...client.CreateOption) error {
				if _, isPod := o.(*corev1.Pod); (&client.CreateOptions{}).ApplyOptions(options).DryRun == nil {
					panic("the check has created " + o.GetName())
				} else if isPod {
					return w.createErr
				}
				return w.pvcErr
			},
			List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
				if _, isPods := list.(*corev1.PodList); isPods && w.isConfined {
					return apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New("the manager is confined"))
				}
				return errors.Join(w.listErr, c.List(ctx, list, options...))
			},
		}).Build()
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main"}}
	e.Spec.Storage.Class = w.class
	s := &state.Observed{Etcd: e, Names: render.Names{Etcd: e}, Pods: []corev1.Pod{*w.old}, PVCs: []corev1.PersistentVolumeClaim{{
		ObjectMeta: metav1.ObjectMeta{Name: "data-main-0"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: w.volume.Name},
	}}}
	return (&Checker{State: s, Client: api, Live: api}).Check(ctx, []*corev1.Pod{w.old}, Successor{Pod: w.next, NewVolume: w.newVolume})
}

func TestCheck(t *testing.T) {
	const stuck = ", and no other node that can mount the volume of pod main-0 can take the pod"
	taint := corev1.Taint{Key: "maintenance", Effect: corev1.TaintEffectNoSchedule}
	for name, tc := range map[string]struct {
		change func(*world)
		want   string
	}{
		"nothing in the way": {func(*world) {}, ""},
		"name of the predecessor": {func(w *world) {
			w.createErr = apierrors.NewAlreadyExists(corev1.Resource("pods"), "main-0")
		}, ""},
		"policy": {func(w *world) {
			w.createErr = apierrors.NewForbidden(corev1.Resource("pods"), "main-0", errors.New("no pods"))
		}, `the API server would refuse pod main-0: pods "main-0" is forbidden: no pods`},
		"dry run without an answer": {func(w *world) { w.createErr = context.DeadlineExceeded }, "the dry run of pod main-0 failed: context deadline exceeded"},
		"nodes cannot be listed":    {func(w *world) { w.listErr = context.DeadlineExceeded }, "list the Nodes: context deadline exceeded"},

		"quota that only the predecessor fills": {func(w *world) { w.fillQuota("1Gi") }, ""},
		"quota and a larger pod": {func(w *world) {
			w.request("2Gi")
			w.fillQuota("2Gi")
		}, "ResourceQuota small would be exceeded by requests.memory=1Gi"},
		"quota and a new sidecar": {func(w *world) { w.fillQuota("1536Mi") }, "ResourceQuota small would be exceeded by requests.memory=512Mi"},
		"quota that is overdrawn": {func(w *world) {
			w.fillQuota("1Gi").Status.Used = corev1.ResourceList{corev1.ResourceRequestsMemory: resource.MustParse("2Gi")}
		}, "ResourceQuota small would be exceeded by requests.memory=1Gi"},
		"quota that does not count the predecessor": {func(w *world) {
			w.next.Spec.PriorityClassName = "high"
			w.fillQuota("1Gi").Spec.Scopes = []corev1.ResourceQuotaScope{corev1.ResourceQuotaScopePriorityClass}
		}, "ResourceQuota small would be exceeded by requests.memory=1Gi"},
		"quota of the default class that the pod has lost": {func(w *world) {
			w.old.Annotations = map[string]string{render.DefaultsAnnotation: string(render.DefaultPriority)}
			w.old.Spec.PriorityClassName = render.PriorityClass
			w.fillQuota("2Gi").Spec.Scopes = []corev1.ResourceQuotaScope{corev1.ResourceQuotaScopePriorityClass}
		}, ""},
		"quota that only the old PVC fills": {func(w *world) { w.limitPVCs("3") }, ""},
		"quota of PVCs that is overdrawn":   {func(w *world) { w.limitPVCs("2") }, "ResourceQuota small would be exceeded by persistentvolumeclaims=1"},
		"quota and an injected toleration": {func(w *world) {
			w.fillQuota("1Gi")
			w.tieVolume()
			w.home.Spec.Taints, w.old.Spec.Tolerations = []corev1.Taint{taint}, []corev1.Toleration{{Key: taint.Key, Operator: corev1.TolerationOpExists}}
		}, ""},

		"missing Secret":  {func(w *world) { w.mountSecret(false) }, "pod main-0 requires Secret tls, which does not exist"},
		"optional Secret": {func(w *world) { w.mountSecret(true) }, ""},
		"missing key": {func(w *world) {
			w.mountSecret(false)
			w.others = append(w.others, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "tls"}})
		}, "pod main-0 requires the key tls.key in Secret tls, which is missing"},
		"pull Secret and the same image": {func(w *world) { w.next.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "pull"}} }, ""},
		"pull Secret and a new image": {func(w *world) {
			w.next.Spec.ImagePullSecrets, w.next.Spec.Containers[0].Image = []corev1.LocalObjectReference{{Name: "pull"}}, "etcd:new"
		}, "pod main-0 requires Secret pull, which does not exist"},

		"cordon and a network volume": {func(w *world) { w.home.Spec.Unschedulable = true }, ""},
		"cordon and a local volume": {func(w *world) {
			w.tieVolume()
			w.home.Spec.Unschedulable = true
		}, "node home is cordoned" + stuck},
		"cordon and a new volume": {func(w *world) {
			w.tieVolume()
			w.home.Spec.Unschedulable, w.newVolume = true, true
		}, ""},
		"taints": {func(w *world) {
			w.home.Spec.Taints, w.spare.Spec.Taints = []corev1.Taint{taint}, []corev1.Taint{taint}
		}, "node home has the taint maintenance:NoSchedule, and no other node can take pod main-0"},
		"tolerated taint": {func(w *world) {
			w.tieVolume()
			w.home.Spec.Taints, w.next.Spec.Tolerations = []corev1.Taint{taint}, []corev1.Toleration{{Key: taint.Key, Operator: corev1.TolerationOpExists}}
		}, ""},
		"larger pod on a full node": {func(w *world) {
			w.tieVolume()
			w.request("2Gi")
			w.others = append(w.others, newPod("neighbour", "home", "3Gi"))
		}, "node home has insufficient memory" + stuck},
		"larger pod that preempts": {func(w *world) {
			w.tieVolume()
			w.request("2Gi")
			w.next.Spec.Priority, w.others = new(int32(10)), append(w.others, newPod("neighbour", "home", "3Gi"))
		}, ""},
		"larger pod that may not preempt": {func(w *world) {
			w.tieVolume()
			w.request("2Gi")
			w.next.Spec.Priority, w.others = new(int32(10)), append(w.others, newPod("neighbour", "home", "3Gi"))
			w.next.Spec.PreemptionPolicy = new(corev1.PreemptNever)
		}, "node home has insufficient memory" + stuck},
		"confined manager and a pod that the scheduler has rejected": {func(w *world) {
			w.reject("1 Insufficient memory")
		}, "node home has insufficient memory" + stuck},
		"confined manager and a smaller pod": {func(w *world) {
			w.reject("1 Insufficient memory")
			w.request("512Mi")
		}, ""},
		"confined manager and another rejection": {func(w *world) { w.reject("1 node(s) had untolerated taint") }, ""},
		"same pod on a full node": {func(w *world) {
			w.tieVolume()
			w.others = append(w.others, newPod("neighbour", "home", "3Gi"))
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			tc.change(w)
			if got := strings.TrimPrefix(fmt.Sprint(w.check(t.Context())), "<nil>"); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
