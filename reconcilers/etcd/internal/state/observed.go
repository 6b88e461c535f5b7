// Package state has the two values that the steps of one reconcile share. Observed is what was
// read, and Outcome is what will be reported. A function that takes only an Observed changes nothing.
package state

import (
	"cmp"
	"crypto/x509"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

// Observed is what one reconcile has read about one Etcd. Only package observe fills it.
type Observed struct {
	Etcd  *v1alpha1.Etcd
	Names render.Names
	Clock clock.PassiveClock
	// AgentImage and EtcdImage are the manager's images. {version} in EtcdImage stands for a release.
	AgentImage, EtcdImage string

	// NamespaceDeletedAt is when the Etcd's namespace was deleted. It is read only for a shared cluster.
	NamespaceDeletedAt *metav1.Time
	// Set is the StatefulSet, or nil.
	Set  *appsv1.StatefulSet
	Pods []corev1.Pod
	PVCs []corev1.PersistentVolumeClaim
	// Volumes has the PersistentVolumes of the members' PVCs and of status.retainedVolumes, by name. One that does not exist
	// is nil. One that could not be read has no entry, and VolumesErr says why.
	Volumes    map[string]*corev1.PersistentVolume
	VolumesErr error
	// Disrupted names the pods that the PDB's status already takes for disrupted. It is read only while a voter is losing its volume.
	Disrupted []string
	// PodCreationFailure is why the StatefulSet controller cannot create a missing pod.
	PodCreationFailure string
	// PodEvents and Agents have what events and agents say about pods with a problem, by the pod's name.
	PodEvents map[string]PodEvents
	Agents    map[string]agent.StatusReport
	// TrustedCAs names the CAs in the TLS Secrets.
	TrustedCAs string
	// TokenKeyHash identifies the key that signs tokens. It is empty without spec.etcd.auth.
	TokenKeyHash string
	// Certificates are those in the TLS Secrets, and CertificateProblems describes the unusable Secrets.
	Certificates        []Certificate
	CertificateProblems []string
	// PeerCA names the CA of the peer certificate, in the form that TrustedCAs has.
	PeerCA string
	// View is the linearizable member list. It is nil if no member runs, or if ViewErr says why there is none.
	View    *etcdclient.View
	ViewErr error
	// Removed has the ordinals whose running agents say that their members were removed. It is read only in a deleted namespace.
	Removed []int
	// RestoreFlags make quorate restore etcd select the newest data, unless RestoreObstacle says why a person has to
	// choose the data. Both are read only with status.disks.
	RestoreFlags    []string
	RestoreObstacle string
	// Mountable names the unschedulable pods whose volume can be mounted on a ready node that would take them,
	// apart from a cordon or a lack of room.
	Mountable []string
	// VolumeNodes has the Node of each unschedulable pod's local volume, by the pod's name, if that Node exists.
	VolumeNodes map[string]VolumeNode
	// Space is what package maintenance has noted for the diagnosis of NOSPACE.
	Space *SpaceNotes
}

// Certificate is the certificate in a TLS Secret, followed by the CAs that verify it.
type Certificate struct {
	Secret render.TLSSecret
	Chain  []*x509.Certificate
}

// VolumeNode is the only Node that can mount a volume.
type VolumeNode struct {
	Name       string
	IsCordoned bool
}

// SpaceNotes has sentences on what has last failed to free space, and on what fills the database.
type SpaceNotes struct{ Failure, Contents string }

// Now returns the time with the precision of the API.
func (s *Observed) Now() metav1.Time { return metav1.NewTime(s.Clock.Now()).Rfc3339Copy() }

// Replicas returns spec.replicas. 0 means that the Etcd hibernates.
func (s *Observed) Replicas() int { return int(ptr.Deref(s.Etcd.Spec.Replicas, 0)) }

// SetReplicas returns the replicas of the StatefulSet, or 0 if there is none.
func (s *Observed) SetReplicas() int {
	if s.Set == nil {
		return 0
	}
	return int(ptr.Deref(s.Set.Spec.Replicas, 1))
}

// ProgressDeadline is how long a change may go without progress.
func (s *Observed) ProgressDeadline() time.Duration {
	return time.Duration(ptr.Deref(s.Etcd.Spec.ProgressDeadlineSeconds, 600)) * time.Second
}

// Owns reports whether the Etcd is the controller of an object.
func (s *Observed) Owns(o metav1.Object) bool { return metav1.IsControlledBy(o, s.Etcd) }

// IsOrphan reports whether an object has this Etcd's labels and no controller.
func (s *Observed) IsOrphan(o metav1.Object) bool {
	return metav1.GetControllerOfNoCopy(o) == nil && labels.SelectorFromSet(s.Names.Labels()).Matches(labels.Set(o.GetLabels()))
}

// DeletedAt returns when the Etcd or its namespace was deleted, or nil.
func (s *Observed) DeletedAt() *metav1.Time {
	return cmp.Or(s.Etcd.DeletionTimestamp, s.NamespaceDeletedAt)
}

// IsPaused reports whether spec.paused is in effect. A deletion and a running recovery finish first.
func (s *Observed) IsPaused() bool {
	return s.Etcd.Spec.Paused && s.Etcd.DeletionTimestamp.IsZero() && s.Etcd.Status.Recovery == nil
}

// UnknownEpoch is the value of v1alpha1.AnnotationHeldByRestore after a restore of Kubernetes that has left no marker.
const UnknownEpoch = "unknown"

// IsHeldWithoutMarker reports whether the Etcd is held with UnknownEpoch.
func (s *Observed) IsHeldWithoutMarker() bool {
	return s.Etcd.Annotations[v1alpha1.AnnotationHeldByRestore] == UnknownEpoch
}

// IsAutoRepairOn returns spec.autoRepair, or its default.
func (s *Observed) IsAutoRepairOn() bool { return ptr.Deref(s.Etcd.Spec.AutoRepair, true) }

// HasFormed reports whether the Etcd has a cluster, and so something to lose.
func (s *Observed) HasFormed() bool { return s.Etcd.Status.ClusterID != "" }

// Condition returns a condition of the Etcd, or nil.
func (s *Observed) Condition(kind string) *metav1.Condition {
	return meta.FindStatusCondition(s.Etcd.Status.Conditions, kind)
}

// IsTrue reports whether a condition of the Etcd is True.
func (s *Observed) IsTrue(kind string) bool {
	return meta.IsStatusConditionTrue(s.Etcd.Status.Conditions, kind)
}

// Pod returns the pod of an ordinal, or nil.
func (s *Observed) Pod(ordinal int) *corev1.Pod {
	return findByName(s.Pods, s.Names.Pod(ordinal))
}

func findByName[T any, P interface {
	*T
	GetName() string
}](list []T, name string) P {
	for i := range list {
		if object := P(&list[i]); object.GetName() == name {
			return object
		}
	}
	return nil
}

// ClientURL returns the URL at which the member of an ordinal listens now.
func (s *Observed) ClientURL(ordinal int) string {
	if pod := s.Pod(ordinal); pod != nil {
		return render.ClientURLOf(s.Names, pod)
	}
	return s.Names.ClientURL(s.Names.Pod(ordinal))
}

// HasReadyPod reports whether any pod is ready.
func (s *Observed) HasReadyPod() bool {
	return slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return conditions.IsPodReady(&p) })
}

// IsUpToDate reports whether a pod has the StatefulSet's current template.
func IsUpToDate(pod *corev1.Pod, set *appsv1.StatefulSet) bool {
	return pod.Labels[appsv1.ControllerRevisionHashLabelKey] == set.Status.UpdateRevision
}

// IsTemplateVerified reports whether a ready pod has the current template.
func (s *Observed) IsTemplateVerified() bool {
	return s.Set != nil && slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return conditions.IsPodReady(&p) && IsUpToDate(&p, s.Set) })
}

// IsRelaxingAffinity reports whether the spec lets members share a node while older pods still forbid
// it. A pod's required anti-affinity also keeps new pods off its node, so those pods restart first.
func (s *Observed) IsRelaxingAffinity() bool {
	return render.PrefersAntiAffinity(s.Etcd) && slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool { return render.RequiresOwnNode(&p) })
}

// leftoverGrace is how long a member beyond spec.replicas must be listed before it counts as left
// over. Until then it may just be leaving.
const leftoverGrace = 30 * time.Second

// Recorded returns the input for guard's decisions about scaling.
func (s *Observed) Recorded() guard.Recorded {
	status, ready := &s.Etcd.Status, s.Condition(v1alpha1.ConditionReady)
	r := guard.Recorded{
		Spec: s.Replicas(), Exists: s.Set != nil, StatefulSet: s.SetReplicas(), Formed: s.HasFormed(),
		LastSize: int(ptr.Deref(status.HibernatedReplicas, 0)), Joining: s.JoiningSource() != nil,
		Leftover: ready != nil && ready.Reason == v1alpha1.ReasonLeftoverMembers && ready.ObservedGeneration == s.Etcd.Generation &&
			s.Clock.Since(ready.LastTransitionTime.Time) >= leftoverGrace,
	}
	if op := status.ScaleOperation; op != nil {
		r.Operation = &guard.Operation{Type: op.Type, From: int(op.From), To: int(op.To)}
	}
	for _, m := range status.BootstrapWithExistingClusterMembers {
		r.Joined = append(r.Joined, m.Name)
	}
	if source := s.Names.Settings().BootstrapWithExistingCluster; source != nil {
		for _, m := range source.Members {
			r.Listed = append(r.Listed, m.Name)
		}
	}
	return r
}

// Progress returns how far the live cluster has followed the scale operation.
func (s *Observed) Progress() guard.Progress {
	n := s.Replicas()
	p := guard.Progress{Seen: s.View != nil, Beyond: len(s.OwnMembers(n)) > 0}
	for i := n; i < render.MaxOrdinals; i++ {
		p.Remains = p.Remains || s.Pod(i) != nil || len(s.AllPVCs(i)) > 0
	}
	if s.View == nil {
		return p
	}
	p.Quorate = guard.CountOf(s.View.Members).Quorate()
	for i := range min(n, s.SetReplicas()) {
		m, listed := s.Member(i)
		p.Missing = p.Missing || !listed || m.Learner || !m.Started
	}
	return p
}

// IsScalingOut reports whether a scale-out is in progress.
func (s *Observed) IsScalingOut() bool {
	op := s.Etcd.Status.ScaleOperation
	return op != nil && op.Type == v1alpha1.ScaleOut && s.Replicas() > 0
}

// IsScalingIn reports whether a scale-in is recorded.
func (s *Observed) IsScalingIn() bool {
	op := s.Etcd.Status.ScaleOperation
	return op != nil && op.Type == v1alpha1.ScaleIn
}

// IsImageVerified reports whether a ready pod runs the template's etcd image, whatever else has changed since.
func (s *Observed) IsImageVerified() bool {
	return slices.ContainsFunc(s.Pods, func(p corev1.Pod) bool {
		return conditions.IsPodReady(&p) && render.ImagesOf(p.Annotations, &p.Spec).Etcd == render.EtcdImageOf(s.Set)
	}) || s.IsTemplateVerified() // An admission policy may have rewritten the images of an earlier release's pods.
}
