package etcd

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/diagnose"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// This file simulates the StatefulSet controller, the provisioner, the scheduler and the kubelet.

// kubernetes makes and ends pods and volumes, and lets the members run.
func (l *life) kubernetes() {
	l.runHelperPods()
	pods := l.memberPods()
	for _, set := range all[*appsv1.StatefulSet](l.apiStore) {
		if !set.DeletionTimestamp.IsZero() && l.setOwner(nil) { // its pods stay
			delete(l.apiStore.objects, keyOf(set, set.Name))
		}
	}
	for _, pod := range pods {
		set := one[*appsv1.StatefulSet](l.apiStore, "main")
		if !pod.DeletionTimestamp.IsZero() || set != nil && l.ordinal(pod.Name) >= int(*set.Spec.Replicas) {
			delete(l.apiStore.objects, keyOf(pod, pod.Name))
		}
	}
	for _, claim := range all[*corev1.PersistentVolumeClaim](l.apiStore) {
		if !claim.DeletionTimestamp.IsZero() && one[*corev1.Pod](l.apiStore, strings.TrimPrefix(claim.Name, "data-")) == nil {
			delete(l.apiStore.objects, keyOf(claim, claim.Name))
			if l.isVolumeTerminating(claim) {
				l.drop(one[*corev1.PersistentVolume](l.apiStore, claim.Spec.VolumeName))
			}
		}
	}
	if set := one[*appsv1.StatefulSet](l.apiStore, "main"); set != nil && set.DeletionTimestamp.IsZero() && l.setOwner(set) {
		template, _ := json.Marshal(set.Spec.Template) // it came as JSON
		revision := fmt.Sprintf("%x", sha256.Sum256(template))[:8]
		if set.Status.ObservedGeneration != set.Generation || set.Status.UpdateRevision != revision {
			set.Status.ObservedGeneration, set.Status.UpdateRevision = set.Generation, revision
			put(l.apiStore, set)
		}
		for i := range int(*set.Spec.Replicas) {
			l.makePod(set, i)
		}
	}
	l.schedule()
	for _, pod := range l.memberPods() {
		l.run(pod)
	}
	l.form()
	for _, pod := range l.memberPods() {
		l.probe(pod)
	}
}

func (l *life) isVolumeTerminating(claim *corev1.PersistentVolumeClaim) bool {
	volume := one[*corev1.PersistentVolume](l.apiStore, claim.Spec.VolumeName)
	return volume != nil && !volume.DeletionTimestamp.IsZero()
}

func (l *life) memberPods() []*corev1.Pod {
	return slices.DeleteFunc(all[*corev1.Pod](l.apiStore), func(p *corev1.Pod) bool { return p.Labels[render.LabelName] != "etcd" })
}

func (l *life) ordinal(pod string) int { return int(pod[len(pod)-1] - '0') }

func (l *life) claim(ordinal int) *corev1.PersistentVolumeClaim {
	return one[*corev1.PersistentVolumeClaim](l.apiStore, l.names.PVC(ordinal))
}

func (l *life) makePod(set *appsv1.StatefulSet, ordinal int) {
	name := l.names.Pod(ordinal)
	claim := l.claim(ordinal)
	if one[*corev1.Pod](l.apiStore, name) != nil || l.apiStore.podErr != nil || claim != nil && !claim.DeletionTimestamp.IsZero() {
		return
	}
	if claim == nil {
		claim = set.Spec.VolumeClaimTemplates[0].DeepCopy()
		claim.Name, claim.Namespace = l.names.PVC(ordinal), "plant"
		l.provision(claim)
	}
	pod := &corev1.Pod{ObjectMeta: *set.Spec.Template.ObjectMeta.DeepCopy(), Spec: *set.Spec.Template.Spec.DeepCopy()}
	pod.Name, pod.Namespace, pod.CreationTimestamp = name, "plant", metav1.NewTime(l.clock.Now())
	pod.Labels[appsv1.ControllerRevisionHashLabelKey] = set.Status.UpdateRevision
	pod.OwnerReferences, pod.Status.Phase = ownersFor(set), corev1.PodPending
	if l.apiStore.admitNewPod(pod) == nil {
		put(l.apiStore, pod)
	}
}

// provision stores a new PVC, and binds it if its StorageClass exists.
func (l *life) provision(claim *corev1.PersistentVolumeClaim) {
	if claim.Spec.StorageClassName == nil {
		claim.Spec.StorageClassName = new(classes[0])
	}
	claim.Status.Phase = corev1.ClaimPending
	if slices.Contains(classes, *claim.Spec.StorageClassName) {
		claim.Status.Phase, claim.Spec.VolumeName = corev1.ClaimBound, cmp.Or(claim.Spec.VolumeName, "volume")
		claim.Status.Capacity = claim.Spec.Resources.Requests
	}
	put(l.apiStore, claim)
	l.disks[string(claim.UID)] = &played{}
}

// schedule gives free nodes to pods, to those first that have waited longest.
func (l *life) schedule() {
	pods := l.memberPods()
	slices.SortStableFunc(pods, func(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	for _, pod := range pods {
		for n := 0; n < l.nodes && pod.Spec.NodeName == ""; n++ {
			node := fmt.Sprint("node-", n)
			hasRoom := l.apiStore.spareNodes()[n].Status.Allocatable.Memory().Cmp(requestedMemory(pod)) >= 0
			if hasRoom && !slices.ContainsFunc(pods, func(p *corev1.Pod) bool {
				return p.Spec.NodeName == node && (render.RequiresOwnNode(p) || render.RequiresOwnNode(pod))
			}) {
				pod.Spec.NodeName, pod.Status.Conditions = node, nil
				put(l.apiStore, pod)
			}
		}
	}
}

// run lets a pod get on: scheduling, the agent's verdict, etcd.
func (l *life) run(pod *corev1.Pod) {
	claim := l.claim(l.ordinal(pod.Name))
	hasMounted := len(pod.Status.InitContainerStatuses) > 0
	if l.isVolumeTerminating(claim) && !hasMounted { // The CSI attacher refuses the volume.
		return
	}
	if claim.Status.Phase != corev1.ClaimBound && !hasMounted {
		setPod(l, pod, func(s *corev1.PodStatus) {
			s.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims."}}
		})
		return
	}
	if l.nodes > 0 && pod.Spec.NodeName == "" || claim.Spec.VolumeName == strandedVolume {
		setPod(l, pod, func(s *corev1.PodStatus) {
			s.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: fmt.Sprintf("0/%d nodes are available.", l.nodes)}}
		})
		return
	}
	if !diagnose.IsPrepared(pod) {
		disk := l.disks[string(claim.UID)]
		before := *disk
		reason := l.prepare(l.ordinal(pod.Name), disk)
		if unmirrored(pod.Spec.Containers[0].Image) == edits.MissingImage { // nobody writes the disk
			*disk = before
		}
		ended := &corev1.ContainerStateTerminated{Message: reason, FinishedAt: metav1.NewTime(l.clock.Now())}
		if reason != "" {
			ended.ExitCode = 1
		}
		setPod(l, pod, func(s *corev1.PodStatus) {
			s.InitContainerStatuses = []corev1.ContainerStatus{{Name: render.PrepareContainer, State: corev1.ContainerState{Terminated: ended}}}
		})
	}
}

func setPod(l *life, pod *corev1.Pod, change func(*corev1.PodStatus)) {
	before := pod.Status.DeepCopy()
	change(&pod.Status)
	if !equality.Semantic.DeepEqual(before, &pod.Status) {
		put(l.apiStore, pod)
	}
}

// up tells whether etcd runs in the pod of an ordinal, with a disk that it can use.
func (l *life) up(ordinal int) bool {
	pod := one[*corev1.Pod](l.apiStore, l.names.Pod(ordinal))
	if pod == nil || !pod.DeletionTimestamp.IsZero() || !diagnose.IsPrepared(pod) ||
		unmirrored(pod.Spec.Containers[0].Image) == edits.MissingImage {
		return false
	}
	disk := l.diskOf(ordinal)
	return disk.member != 0 && !disk.stale && !disk.full && !disk.damaged && disk.frozenPod != pod.UID && l.starts(releaseIn(pod))
}

// starts tells whether a release of etcd starts in the cluster as it is.
func (l *life) starts(r guard.Release) bool {
	return !l.version.Known() || r.Minor == l.version.Minor || r.Minor == l.version.Minor+1
}

func releaseIn(pod *corev1.Pod) guard.Release {
	return guard.ReleaseInImage(pod.Spec.Containers[0].Image)
}

// minorOf is the cluster version that etcd has while a release runs.
func minorOf(r guard.Release) guard.Release { return guard.Release{Major: r.Major, Minor: r.Minor} }

// probe is what the kubelet and the agent beside etcd say of a member.
func (l *life) probe(pod *corev1.Pod) {
	ordinal := l.ordinal(pod.Name)
	m := l.seat(ordinal)
	runs := l.up(ordinal)
	isReady := runs && m != nil && !m.Learner && l.quorate()
	state := corev1.ContainerStatus{Name: render.EtcdContainer, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: pod.CreationTimestamp}}}
	switch {
	case !diagnose.IsPrepared(pod):
		state = corev1.ContainerStatus{Name: render.EtcdContainer, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "PodInitializing"}}}
	case unmirrored(pod.Spec.Containers[0].Image) == edits.MissingImage:
		state.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{
			Reason: "ErrImagePull", Message: "rpc error: code = NotFound desc = failed to pull and unpack image: not found",
		}}
	case l.diskOf(ordinal).frozenPod == pod.UID:
	case !runs || l.cluster != 0 && m == nil:
		state.RestartCount = 4
		state.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		state.LastTerminationState = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 2, Message: "panic: tocommit(9) is out of range [lastIndex(5)]"}}
		if l.diskOf(ordinal).damaged { // The kubelet keeps only the end of a stack trace.
			state.LastTerminationState.Terminated.Message = "go.etcd.io/bbolt/db.go:1251 +0x1e5"
		}
		if l.diskOf(ordinal).full {
			state.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
				ExitCode: 1, Message: `{"level":"fatal","msg":"failed to save Raft hard state and entries","error":"write /var/lib/etcd/data/member/wal/0.tmp: no space left on device"}`,
			}
		}
	}
	setPod(l, pod, func(s *corev1.PodStatus) {
		s.Phase = corev1.PodRunning
		s.ContainerStatuses = []corev1.ContainerStatus{state}
		status := corev1.ConditionFalse
		if isReady {
			status = corev1.ConditionTrue
		}
		if len(s.Conditions) == 0 || s.Conditions[0].Type != corev1.PodReady && diagnose.IsPrepared(pod) || s.Conditions[0].Type == corev1.PodReady && s.Conditions[0].Status != status {
			s.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: status, LastTransitionTime: metav1.NewTime(l.clock.Now())}}
		}
	})
}
