//go:build linux

package realnodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// etcdObjects are the objects of a namespace with one Etcd, and the Nodes, at one moment. Pods and PVCs have their members' names.
type etcdObjects struct {
	etcd  *v1alpha1.Etcd
	pdb   *policyv1.PodDisruptionBudget
	pods  map[string]*corev1.Pod
	pvcs  map[string]*corev1.PersistentVolumeClaim
	nodes map[string]*corev1.Node
	// doomed has the pods that Kubernetes deletes without asking, because their Node was deleted or got a taint that they do not tolerate.
	doomed map[types.UID]bool
	// disrupted has each member from the deletion of its pod or PVC, or the doom of its pod, until it is available again.
	// A pod that only stops being ready is not disrupted, because a member with a silent kubelet still votes.
	disrupted map[string]bool
	// joined has the PVC with which each member has last been available. Only a voter gets ready, and the status may not show that yet.
	joined map[string]types.UID
	// removed has the PVC of each member whose removal the status has recorded, by the member's ID.
	removed map[v1alpha1.HexID]types.UID
}

func newEtcdObjects() *etcdObjects {
	return &etcdObjects{
		etcd: &v1alpha1.Etcd{}, pdb: &policyv1.PodDisruptionBudget{},
		pods: map[string]*corev1.Pod{}, pvcs: map[string]*corev1.PersistentVolumeClaim{}, disrupted: map[string]bool{},
		joined: map[string]types.UID{}, removed: map[v1alpha1.HexID]types.UID{},
		nodes: map[string]*corev1.Node{}, doomed: map[types.UID]bool{},
	}
}

// change is a watch event.
type change struct {
	// revision is the resourceVersion. One etcd stores all kinds here, so it also orders the events of different watches.
	revision int64
	object   client.Object
	isGone   bool
}

func (o *etcdObjects) apply(c change) {
	name := strings.TrimPrefix(c.object.GetName(), "data-")
	switch object := c.object.(type) {
	case *v1alpha1.Etcd:
		o.etcd = object
		for _, r := range object.Status.RemovedMembers {
			o.removed[r.ID] = cmp.Or(o.removed[r.ID], o.joined[r.Name])
		}
		return
	case *policyv1.PodDisruptionBudget:
		o.pdb = object
		return
	case *corev1.Node:
		if o.nodes[name] = object; c.isGone {
			delete(o.nodes, name)
		}
		for member, pod := range o.pods {
			if pod.Spec.NodeName == name && (c.isGone || isExpelled(pod, object)) {
				o.doomed[pod.UID], o.disrupted[member] = true, true
			}
		}
		return
	case *corev1.Pod:
		if o.pods[name] = object; c.isGone {
			delete(o.pods, name)
		}
	case *corev1.PersistentVolumeClaim:
		if o.pvcs[name] = object; c.isGone {
			delete(o.pvcs, name)
		}
	}
	if c.isGone || c.object.GetDeletionTimestamp() != nil {
		o.disrupted[name] = true
	} else if o.isAvailable(name) {
		delete(o.disrupted, name)
		o.joined[name] = o.pvcs[name].UID
	}
}

// isExpelled takes a toleration for a limited time for a lasting one, because no round lasts the five minutes of the default tolerations.
func isExpelled(pod *corev1.Pod, node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(taint corev1.Taint) bool {
		isTolerated := slices.ContainsFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool { return t.Key == taint.Key })
		return taint.Effect == corev1.TaintEffectNoExecute && !isTolerated
	})
}

func (o *etcdObjects) isAvailable(member string) bool {
	pod, pvc := o.pods[member], o.pvcs[member]
	return pod != nil && pod.DeletionTimestamp == nil && !o.doomed[pod.UID] && podReady(pod) && pvc != nil && pvc.DeletionTimestamp == nil
}

// voters leaves out the members whose removal has one of the states.
func (o *etcdObjects) voters(without ...v1alpha1.RemovalState) (names []string) {
	for _, m := range o.etcd.Status.Members {
		isRemoved := slices.ContainsFunc(o.etcd.Status.RemovedMembers, func(r v1alpha1.RemovedMember) bool {
			return r.ID == m.ID && slices.Contains(without, r.State)
		})
		if !isRemoved && m.Role == v1alpha1.RoleVoter {
			names = append(names, m.Name)
		}
	}
	removedPVCs := slices.Collect(maps.Values(o.removed))
	for _, name := range slices.Sorted(maps.Keys(o.joined)) {
		if !slices.Contains(names, name) && !slices.Contains(removedPVCs, o.joined[name]) {
			names = append(names, name)
		}
	}
	return names
}

func (o *etcdObjects) hasQuorum(voters []string) bool {
	return len(slices.DeleteFunc(slices.Clone(voters), func(name string) bool { return o.disrupted[name] })) > len(voters)/2
}

// checkQuorum shares no code with the rule. etcd may or may not have carried out an intended removal, so either membership counts.
// The Quorate condition is no evidence, because it can be False during the election after a leader's deletion.
func (o *etcdObjects) checkQuorum() error {
	voters := o.voters(v1alpha1.RemovalConfirmed)
	if !o.hasQuorum(voters) && !o.hasQuorum(o.voters(v1alpha1.RemovalConfirmed, v1alpha1.RemovalIntended)) {
		return fmt.Errorf("%v were disrupted at once, and the voters were %v", slices.Sorted(maps.Keys(o.disrupted)), voters)
	}
	return nil
}

// quorumWatch records every change of an Etcd, its PDB, its pods, its PVCs and the Nodes. Polling would miss short states.
type quorumWatch struct {
	mu      sync.Mutex
	now     *etcdObjects
	changes []change
}

// watchQuorum must be called before the namespace has an Etcd.
func watchQuorum(t *testing.T, namespace string) *quorumWatch {
	t.Helper()
	c, err := client.NewWithWatch(shared.Config, client.Options{Scheme: shared.Client.Scheme(), Mapper: shared.Client.RESTMapper()})
	must(t, err)
	w := &quorumWatch{now: newEtcdObjects()}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, list := range []client.ObjectList{
		&v1alpha1.EtcdList{}, &policyv1.PodDisruptionBudgetList{}, &corev1.PodList{}, &corev1.PersistentVolumeClaimList{}, &corev1.NodeList{},
	} {
		must(t, c.List(t.Context(), list, client.InNamespace(namespace)))
		must(t, meta.EachListItemWithAlloc(list, func(o runtime.Object) error { return w.record(watch.Event{Type: watch.Added, Object: o}) }))
		watcher, err := watchtools.NewRetryWatcherWithContext(t.Context(), list.GetResourceVersion(), &cache.ListWatch{
			WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
				return c.Watch(ctx, list, &client.ListOptions{Namespace: namespace, Raw: &options})
			},
		})
		must(t, err)
		running.Go(func() {
			for event := range watcher.ResultChan() {
				if err := w.record(event); err != nil && t.Context().Err() == nil {
					t.Errorf("watch %T: %v", list, err)
				}
			}
		})
	}
	return w
}

func (w *quorumWatch) record(event watch.Event) error {
	object, ok := event.Object.(client.Object)
	if !ok {
		return fmt.Errorf("%s: %v", event.Type, event.Object)
	}
	revision, err := strconv.ParseInt(object.GetResourceVersion(), 10, 64)
	if err != nil {
		return err
	}
	c := change{revision: revision, object: object, isGone: event.Type == watch.Deleted}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changes = append(w.changes, c)
	w.now.apply(c)
	return nil
}

// await waits until the newest objects pass a check.
func (w *quorumWatch) await(ctx context.Context, what string, check func(*etcdObjects) error) error {
	return cluster.Until(ctx, what, func(context.Context) error {
		w.mu.Lock()
		defer w.mu.Unlock()
		return check(w.now)
	})
}

var errQuorumLost = errors.New("the quorum was lost")

// checkHistory replays all changes in the API server's order, and returns the first loss of the quorum since the Etcd was Ready.
// Call it while the Etcd is idle, so that no watch is behind the others.
func (w *quorumWatch) checkHistory() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.SortStableFunc(w.changes, func(a, b change) int { return cmp.Compare(a.revision, b.revision) })
	then, wasReady := newEtcdObjects(), false
	for _, c := range w.changes {
		then.apply(c)
		wasReady = wasReady || meta.IsStatusConditionTrue(then.etcd.Status.Conditions, v1alpha1.ConditionReady)
		if err := then.checkQuorum(); err != nil && wasReady {
			return fmt.Errorf("%w at revision %d, a change of %T %s: %w", errQuorumLost, c.revision, c.object, c.object.GetName(), err)
		}
	}
	return nil
}
