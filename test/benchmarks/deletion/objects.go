package main

import (
	"context"
	"errors"
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
	"github.com/quorate/quorate/test/harness/world"
)

const (
	namespace = "default"
	// nodeName has all pods. A pod without a node would be deleted at once, and never be Terminating.
	nodeName = "node"
)

// bench plays the user, the kubelet and the Etcd controller. Only the user's requests reach the webhook.
type bench struct {
	person, kubelet kubernetes.Interface
	// objects is the kubelet with all rights, and controller has Quorate's ServiceAccount.
	objects, controller client.Client
}

func newBench(ctx context.Context, w *world.World) (*bench, error) {
	kubelet, err := w.AddUser("system:node:"+nodeName, "system:masters")
	if err != nil {
		return nil, err
	}
	controller, err := w.Access(world.Controller)
	if err != nil {
		return nil, err
	}
	b, kinds := &bench{person: w.Client()}, runtime.NewScheme()
	if err := errors.Join(scheme.AddToScheme(kinds), v1alpha1.AddToScheme(kinds)); err != nil {
		return nil, err
	}
	if b.kubelet, err = kubernetes.NewForConfig(kubelet.Config); err != nil {
		return nil, err
	}
	if b.objects, err = client.New(kubelet.Config, client.Options{Scheme: kinds}); err != nil {
		return nil, err
	}
	if b.controller, err = client.New(controller.Config, client.Options{Scheme: kinds}); err != nil {
		return nil, err
	}
	ready := corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}
	return b, errors.Join(
		b.objects.Create(ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: nodeName}, Status: ready}),
		b.objects.Create(ctx, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: nodeName}}))
}

type etcd struct {
	name     string
	replicas int
}

func (e etcd) member(ordinal int) string { return fmt.Sprint(e.name, "-", ordinal) }

func (e etcd) quorum() int { return e.replicas/2 + 1 }

func (e etcd) request(action disrupt.Action, ordinal int) disrupt.Request {
	return disrupt.Request{Action: action, Namespace: namespace, Member: e.member(ordinal)}
}

func (e etcd) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{
		"app.kubernetes.io/name": "etcd", "app.kubernetes.io/managed-by": "quorate", "app.kubernetes.io/instance": e.name,
	}}
}

// createEtcd creates a healthy Etcd with its PDB, ready pods and PVCs.
func (b *bench) createEtcd(ctx context.Context, name string, replicas int) (etcd, error) {
	e := etcd{name, replicas}
	owner := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	owner.Spec.Replicas = new(int32(replicas))
	if err := b.objects.Create(ctx, owner); err != nil {
		return e, fmt.Errorf("create Etcd %s: %w", name, err)
	}
	owner.Status.ClusterID, owner.Status.ObservedGeneration = "c1", owner.Generation
	for _, kind := range []string{v1alpha1.ConditionReady, v1alpha1.ConditionQuorate} {
		owner.Status.Conditions = append(owner.Status.Conditions,
			metav1.Condition{Type: kind, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonAsAsked, LastTransitionTime: metav1.Now()})
	}
	for i := range replicas {
		owner.Status.Members = append(owner.Status.Members, v1alpha1.EtcdMember{
			Name: e.member(i), ID: v1alpha1.HexID(fmt.Sprint("a", i)),
			Role: v1alpha1.RoleVoter, Started: true, Healthy: true, Leader: i == 1,
		})
		if err := errors.Join(b.createPVC(ctx, e, i), b.createPod(ctx, e, i)); err != nil {
			return e, fmt.Errorf("create member %s: %w", e.member(i), err)
		}
	}
	pdb := &policyv1.PodDisruptionBudget{ObjectMeta: e.meta(name)}
	pdb.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, v1alpha1.GroupVersion.WithKind("Etcd"))}
	pdb.Spec.MinAvailable, pdb.Spec.Selector = new(intstr.FromInt(e.quorum())), &metav1.LabelSelector{MatchLabels: pdb.Labels}
	if err := errors.Join(b.controller.Status().Update(ctx, owner), b.controller.Create(ctx, pdb)); err != nil {
		return e, fmt.Errorf("write the status and the PDB of %s: %w", name, err)
	}
	return e, nil
}

// createPVC also creates a volume, which nothing mounts, because Kubernetes would revert a Bound status without one. The volume
// controller must have seen the volume first, or it binds the PVC only at its next resync, after up to 15 seconds.
func (b *bench) createPVC(ctx context.Context, e etcd, ordinal int) error {
	name := "data-" + e.member(ordinal)
	size := corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	modes := []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PersistentVolumeSpec{
		Capacity: size, AccessModes: modes,
		PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/unused"}},
	}}
	if err := b.objects.Create(ctx, volume); err != nil {
		return err
	}
	err := cluster.Until(ctx, "volume "+name, func(ctx context.Context) error {
		err := b.objects.Get(ctx, client.ObjectKeyFromObject(volume), volume)
		if err == nil && volume.Status.Phase != corev1.VolumeAvailable {
			err = fmt.Errorf("it is %s", volume.Status.Phase)
		}
		return err
	})
	if err != nil {
		return err
	}
	pvc := &corev1.PersistentVolumeClaim{ObjectMeta: e.meta(name), Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: modes, Resources: corev1.VolumeResourceRequirements{Requests: size}, VolumeName: name,
	}}
	return b.objects.Create(ctx, pvc)
}

// awaitIdle waits until the PVCs are bound, and the PDB allows a disruption.
func (b *bench) awaitIdle(ctx context.Context, e etcd) error {
	if err := b.awaitBudget(ctx, e, e.replicas); err != nil {
		return err
	}
	return cluster.Until(ctx, "the PVCs of "+e.name, func(ctx context.Context) error {
		var list corev1.PersistentVolumeClaimList
		if err := b.objects.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabels(e.meta("").Labels)); err != nil {
			return err
		}
		for _, pvc := range list.Items {
			if pvc.Status.Phase != corev1.ClaimBound {
				return fmt.Errorf("%s is %s", pvc.Name, pvc.Status.Phase)
			}
		}
		return nil
	})
}

func (b *bench) createPod(ctx context.Context, e etcd, ordinal int) error {
	data := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + e.member(ordinal)}}
	pod := &corev1.Pod{ObjectMeta: e.meta(e.member(ordinal)), Spec: corev1.PodSpec{
		NodeName: nodeName, Volumes: []corev1.Volume{{Name: "data", VolumeSource: data}},
		Containers: []corev1.Container{{Name: "etcd", Image: "etcd"}, {Name: "guard", Image: "quorate"}},
	}}
	if err := b.objects.Create(ctx, pod); err != nil {
		return err
	}
	pod.Status.Phase, pod.Status.Conditions = corev1.PodRunning, []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	return b.objects.Status().Update(ctx, pod)
}

// replacePod replaces the first member's Terminating pod. The disruption controller must see that pod first: it knows
// disrupted pods only by name, and would hold the entry against the new pod for two minutes.
func (b *bench) replacePod(ctx context.Context, e etcd) error {
	if err := b.awaitBudget(ctx, e, e.replicas-1); err != nil {
		return err
	}
	if err := b.objects.Delete(ctx, &corev1.Pod{ObjectMeta: e.meta(e.member(0))}, client.GracePeriodSeconds(0)); err != nil {
		return fmt.Errorf("remove pod %s: %w", e.member(0), err)
	}
	return b.createPod(ctx, e, 0)
}

// awaitBudget waits until the disruption controller has counted so many healthy pods, and no disruption is pending.
func (b *bench) awaitBudget(ctx context.Context, e etcd, healthy int) error {
	return cluster.Until(ctx, fmt.Sprintf("%d healthy pods in PDB %s", healthy, e.name), func(ctx context.Context) error {
		pdb := &policyv1.PodDisruptionBudget{}
		if err := b.objects.Get(ctx, client.ObjectKey{Namespace: namespace, Name: e.name}, pdb); err != nil {
			return err
		}
		if s := pdb.Status; int(s.CurrentHealthy) != healthy || int(s.DisruptionsAllowed) != healthy-e.quorum() || len(s.DisruptedPods) > 0 {
			return fmt.Errorf("%d are healthy, %d disruptions are allowed, and %v are disrupted",
				s.CurrentHealthy, s.DisruptionsAllowed, s.DisruptedPods)
		}
		return nil
	})
}
