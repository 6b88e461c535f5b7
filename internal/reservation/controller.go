package reservation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/base/conditions"
)

// Stop is the controller's wish to restart or remove a healthy voter.
type Stop struct {
	Etcd metav1.Object
	// Members is the member list that the controller has decided on, and Pods names the pod of each own member, by its ID.
	Members []guard.Member
	Pods    map[uint64]string
	// LosingVolumes names the pods whose PVCs or PersistentVolumes the controller has known to be deleted.
	LosingVolumes []string
	Member        uint64
	// Action is Restart or Remove.
	Action Action
	// IsEviction is set for a restart that the eviction API reserves itself, if the Etcd has a PDB.
	IsEviction bool
}

// ReserveStop makes one attempt to reserve a Stop. It returns why the controller has to wait, as sentences, or nothing.
func (b *Book) ReserveStop(ctx context.Context, stop Stop, now time.Time) (obstacle string, _ error) {
	etcd := KeyOf(stop.Etcd)
	record, err := b.Read(ctx, etcd)
	if err != nil || stop.IsEviction && record.pdb != nil {
		return "", err
	}
	var pods corev1.PodList
	var pvcs corev1.PersistentVolumeClaimList
	for _, list := range []client.ObjectList{&pods, &pvcs} {
		if err := b.Live.List(ctx, list, client.InNamespace(etcd.Namespace), client.MatchingLabels(labelsOf(etcd.Name))); err != nil {
			return "", fmt.Errorf("list the pods and the PVCs: %w", err)
		}
	}
	// A member without a pod here holds nothing. Its entry only makes a webhook read the status again, which has the removal.
	present, wanted := Present{}, Entry{Member: stop.Pods[stop.Member], Action: stop.Action, UID: types.UID(fmt.Sprintf("%x", stop.Member))}
	for _, pvc := range pvcs.Items {
		present[pvc.UID] = pvc.DeletionTimestamp.IsZero()
	}
	for _, pod := range pods.Items {
		present[pod.UID] = pod.DeletionTimestamp.IsZero()
		if pod.Name == wanted.Member {
			wanted.UID = pod.UID
		}
	}
	if obstacle := stop.obstacle(pods.Items, pvcs.Items, record.Open(present, now), now); obstacle != "" {
		return obstacle, nil
	}
	return "", b.Reserve(ctx, stop.Etcd, record, []Entry{wanted}, present, now)
}

// obstacle repeats the controller's decision without the members that were disrupted since the member list was read, or may be.
// It leaves alone a stop that was unsafe before, because the controller chooses an outage if nothing else can heal the cluster.
func (s Stop) obstacle(pods []corev1.Pod, pvcs []corev1.PersistentVolumeClaim, open []cel.Reservation, now time.Time) string {
	members, causes := slices.Clone(s.Members), []string{}
	for i, m := range members {
		name, isOwn := s.Pods[m.ID]
		if !isOwn || m.ID == s.Member || !m.Healthy || m.Learner {
			continue
		}
		isDeleted := func(c corev1.PersistentVolumeClaim) bool {
			return c.Name == "data-"+name && !c.DeletionTimestamp.IsZero()
		}
		isLost := func(c corev1.PersistentVolumeClaim) bool {
			return c.Name == "data-"+name && c.Status.Phase == corev1.ClaimLost
		}
		isKnown := slices.Contains(s.LosingVolumes, name)
		switch at := slices.IndexFunc(open, func(r cel.Reservation) bool { return r.Member == name }); {
		case at >= 0:
			causes = append(causes, open[at].Description)
		case !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Name == name && s.isServing(&p, now) }):
			causes = append(causes, "Pod "+name+" is stopping or not ready.")
		// An eviction waits as the PDB would make it. Other stops may be what replaces the members with the known volumes.
		case isKnown && !s.IsEviction:
			continue
		case slices.ContainsFunc(pvcs, isDeleted):
			causes = append(causes, "PVC data-"+name+" is Terminating.")
		case isKnown || slices.ContainsFunc(pvcs, isLost):
			causes = append(causes, "The PersistentVolume of PVC data-"+name+" was deleted.")
		default:
			continue
		}
		members[i].Healthy = false
	}
	if !s.isSafe(s.Members) || s.isSafe(members) {
		return ""
	}
	return strings.Join(causes, " ")
}

func (s Stop) isSafe(members []guard.Member) bool {
	if s.Action == Remove {
		return guard.MayRemove(members, s.Member).Safe
	}
	safe, _ := guard.MayRestart(members, s.Member)
	return safe
}

// startingFor is how long etcd may be the successor of a process that the member list has as healthy, or may still be connecting.
const startingFor = 5 * time.Minute

// isServing accepts the pod of a healthy member that a sidecar or a failing agent keeps unready. The update that heals it must not wait.
func (s Stop) isServing(pod *corev1.Pod, now time.Time) bool {
	containers := pod.Status.ContainerStatuses
	// The agent stays ready for several probes after etcd has exited, so it vouches only for a running etcd.
	isAgentReady := slices.ContainsFunc(containers, func(c corev1.ContainerStatus) bool { return c.Name == "guard" && c.Ready })
	// etcd itself refuses a removal unless a quorum of the remaining members is connected, so a new process counts for that.
	mayBeNew := isAgentReady || s.Action == Remove
	runsEtcd := slices.ContainsFunc(containers, func(c corev1.ContainerStatus) bool {
		return c.Name == "etcd" && c.State.Running != nil && (mayBeNew || !isWithin(startingFor, c.State.Running.StartedAt.Time, now))
	})
	return pod.DeletionTimestamp.IsZero() && (conditions.IsPodReady(pod) || runsEtcd)
}

// ReserveEvictions makes one attempt to reserve pods that Kubernetes is going to evict, whatever the quorum can spare.
// The caller repeats it for as long as that is so.
func (b *Book) ReserveEvictions(ctx context.Context, etcd metav1.Object, pods []*corev1.Pod, present Present, now time.Time) error {
	record, err := b.Read(ctx, KeyOf(etcd))
	if err != nil {
		return err
	}
	var wanted []Entry
	for _, pod := range pods {
		wanted = append(wanted, Entry{Member: pod.Name, Action: AwaitEviction, UID: pod.UID})
	}
	return b.Reserve(ctx, etcd, record, wanted, present, now)
}
