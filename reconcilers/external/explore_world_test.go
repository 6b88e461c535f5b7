package external

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/go-logr/logr"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/admission/external"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// This file is the model of a chart's pods for TestExplorationOfCharts. The manager's own code writes the status.

// fate is what has become of a healthy member.
type fate string

const (
	serves        fate = "serves"
	servesUnready fate = "serves unready" // Its probe fails, as on a full database.
	hangs         fate = "hangs"          // Its pod stays ready.
	crashes       fate = "crashes"
	starts        fate = "starts"          // A new pod runs its script, and is not ready.
	startsReady   fate = "starts ready"    // A new pod without a probe.
	startsBriefly fate = "starts briefly"  // A temporary etcd has answered once.
	isGone        fate = "is gone"         // The pod is missing.
	wasEmptied    fate = "was emptied"     // It crashes on a new volume.
	formsAnother  fate = "forms a cluster" // It serves an empty cluster with the same IDs, from a new volume.
)

var fates = []fate{serves, servesUnready, hangs, crashes, starts, startsReady, startsBriefly, isGone, wasEmptied, formsAnother}

func (f fate) isUp() bool { return f == serves || f == servesUnready }
func (f fate) isReady() bool {
	return f == serves || f == hangs || f == startsReady || f == formsAnother
}

// sight is what the status is about.
type sight string

const (
	current  sight = "current"
	denied   sight = "denied"   // The password has changed.
	lagging  sight = "lagging"  // The last check was five seconds ago, when all was well.
	outdated sight = "outdated" // The manager has been away for two minutes.
	never    sight = "never"    // No pod has ever been asked.
)

var sights = []sight{current, denied, lagging, outdated, never}

type modelPod struct {
	fate fate
	// isCutOff keeps the manager from the pod, but not the other members.
	isCutOff bool
}

// truth is one state of the model.
type truth struct {
	pods        []modelPod
	sight       sight
	isEphemeral bool
}

var modelNow = time.Unix(2e9, 0)

func (s truth) count(is func(int, fate) bool) (n int) {
	for i, p := range s.pods {
		if is(i, p.fate) {
			n++
		}
	}
	return n
}

func (s truth) hasQuorum() bool {
	return s.count(func(_ int, f fate) bool { return f.isUp() }) >= guard.Quorum(len(s.pods))
}

func (s truth) hasData(f fate) bool {
	isSamePod := f.isUp() || f == hangs || f == crashes
	return isSamePod || !s.isEphemeral && f != wasEmptied && f != formsAnother
}

func (s truth) statefulSet() *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{ObjectMeta: named("etcd"), Spec: appsv1.StatefulSetSpec{
		Replicas: new(int32(len(s.pods))), ServiceName: "peers", Selector: &metav1.LabelSelector{},
	}}
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "etcd", Command: []string{"etcd", "--data-dir=/data"}}}
	if !s.isEphemeral {
		set.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "disk"}}}
		set.Spec.Template.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "disk", MountPath: "/data"}}
	}
	return set
}

// objects returns what Kubernetes shows. changed is when the members have met their fates.
func (s truth) objects(changed time.Time) (pods []corev1.Pod, pvcs []*corev1.PersistentVolumeClaim) {
	for i, p := range s.pods {
		name := fmt.Sprint("etcd-", i)
		pod, pvc := corev1.Pod{ObjectMeta: named(name)}, &corev1.PersistentVolumeClaim{ObjectMeta: named("disk-" + name)}
		pod.UID, pvc.UID, pvc.Status.Phase = types.UID(name), types.UID(pvc.Name), corev1.ClaimBound
		pod.Spec = s.statefulSet().Spec.Template.Spec
		pod.Spec.Subdomain, pod.Spec.NodeName = "peers", fmt.Sprint("node-", i)
		ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(changed)}
		container := corev1.ContainerStatus{Name: "etcd", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
		if p.fate.isReady() {
			ready.Status = corev1.ConditionTrue
		}
		switch p.fate {
		case serves, hangs:
			ready.LastTransitionTime.Time = modelNow.Add(-time.Hour)
		case startsReady:
			pod.UID, ready.LastTransitionTime.Time = pod.UID+"-new", modelNow.Add(-3*time.Second)
		case starts, startsBriefly:
			pod.UID += "-new"
		case wasEmptied, formsAnother:
			pod.UID, pvc.UID = pod.UID+"-new", pvc.UID+"-new"
		}
		if p.fate == crashes || p.fate == wasEmptied {
			container.RestartCount, container.State = 3, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		}
		pod.Status = corev1.PodStatus{
			Phase: corev1.PodRunning, PodIP: fmt.Sprint("192.0.2.", i),
			Conditions: []corev1.PodCondition{ready}, ContainerStatuses: []corev1.ContainerStatus{container},
		}
		if p.fate != isGone {
			pods = append(pods, pod)
		}
		if !s.isEphemeral {
			pvcs = append(pvcs, pvc)
		}
	}
	return pods, pvcs
}

// modelEtcd answers the manager.
type modelEtcd struct {
	truth
	// isLastCheck lets a temporary etcd answer.
	isLastCheck bool
}

func (m modelEtcd) listed() (all []etcd.Listed) {
	for i := range m.pods {
		name := fmt.Sprint("etcd-", i)
		all = append(all, etcd.Listed{ID: uint64(i + 1), Name: name, PeerURLs: []string{"http://" + name + ".peers:2380"}})
	}
	return all
}

func (m modelEtcd) hasLeader(_ context.Context, o etcd.Options) (bool, etcd.ProbeResult, error) {
	i := int(strings.TrimPrefix(o.Endpoints[0], "http://etcd-")[0] - '0')
	result := etcd.ProbeResult{ClusterID: 0xc1, MemberID: uint64(i + 1), Revision: 100}
	switch p := m.pods[i]; {
	case p.isCutOff:
		return false, etcd.ProbeResult{}, errRefused
	case p.fate == formsAnother:
		result.Revision = 1
		return true, result, nil
	case p.fate.isUp(), p.fate == startsBriefly && m.isLastCheck:
		return m.hasQuorum(), result, nil
	}
	return false, etcd.ProbeResult{}, errSilent
}

func (m modelEtcd) probe(ctx context.Context, o etcd.Options) (etcd.ProbeResult, error) {
	hasLeader, result, err := m.hasLeader(ctx, o)
	switch {
	case err != nil:
		return etcd.ProbeResult{}, err
	case !hasLeader:
		return etcd.ProbeResult{}, context.DeadlineExceeded
	case m.sight == denied && result.Revision > 1: // An empty cluster has no users.
		return etcd.ProbeResult{}, rpctypes.ErrAuthFailed
	}
	result.Members = m.listed()
	return result, nil
}

func (m modelEtcd) view(_ context.Context, o etcd.Options) (*etcd.View, error) {
	v := &etcd.View{ClusterID: o.ClusterID}
	for _, listed := range m.listed() {
		member := guard.Member{ID: listed.ID, Name: listed.Name, PeerURLs: listed.PeerURLs, Started: true}
		member.Healthy = len(o.Locate(member, nil)) > 0
		v.Members = append(v.Members, member)
	}
	return v, nil
}

// checkAt is a reconcile without the API server.
func (m modelEtcd) checkAt(e *v1alpha1.ExternalEtcd, changed, now time.Time) error {
	r := &Reconciler{Clock: clocktesting.NewFakePassiveClock(now), Log: logr.Discard(), probe: m.probe, hasLeader: m.hasLeader, view: m.view}
	c := &check{Frame: cycle.New(e, cycle.Options{Clock: r.Clock, Log: r.Log}), reconciler: r, object: e, set: m.statefulSet()}
	c.pods, c.pvcs = m.objects(changed)
	if e.Status.StatefulSet = c.describe(); m.sight == never {
		return nil
	}
	if err := c.readMembers(context.Background()); err != nil {
		return err
	}
	c.cluster = c.listMembers()
	c.report(c.observe(), external.Outcome{}, true)
	c.ListProblems()
	return nil
}

// observe returns the ExternalEtcd as the manager has left it, and when the members have met their fates.
func (s truth) observe() (e *v1alpha1.ExternalEtcd, changed time.Time, err error) {
	e = &v1alpha1.ExternalEtcd{ObjectMeta: named("milvus"), Spec: v1alpha1.ExternalEtcdSpec{StatefulSetRef: v1alpha1.LocalRef{Name: "etcd"}}}
	well := truth{sight: current, isEphemeral: s.isEphemeral}
	for range s.pods {
		well.pods = append(well.pods, modelPod{fate: serves})
	}
	changed = modelNow.Add(-100 * time.Second)
	switch s.sight {
	case never:
		return e, changed, modelEtcd{truth: s}.checkAt(e, changed, modelNow)
	case lagging:
		changed = modelNow.Add(-4 * time.Second)
	}
	err = modelEtcd{truth: well}.checkAt(e, changed, changed.Add(-time.Second))
	for _, ago := range []time.Duration{90 * time.Second, 20 * time.Second, 0} {
		if err == nil && (s.sight == current || s.sight == denied) {
			err = modelEtcd{s, ago == 0}.checkAt(e, changed, modelNow.Add(-ago))
		}
	}
	return e, changed, err
}
