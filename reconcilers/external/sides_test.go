package external

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/reservation"
)

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }

// form lets pods answer for another cluster, in which they have their earlier member IDs.
func (w *world) form(cluster uint64, revision int64, ordinals ...int) {
	for _, i := range ordinals {
		w.strays[fmt.Sprint("etcd-", i)] = etcd.ProbeResult{ClusterID: cluster, MemberID: uint64(i + 1), Members: w.listed, Revision: revision}
	}
}

// wantSides compares the protected cluster, its revision, the diverged pods, and whether a replacement is reported.
func (w *world) wantSides(e *v1alpha1.ExternalEtcd, want string) {
	w.t.Helper()
	var diverged []string
	for _, pod := range e.Status.Pods {
		if pod.Diverged {
			diverged = append(diverged, pod.Name)
		}
	}
	isReplaced := meta.IsStatusConditionTrue(e.Status.Conditions, v1alpha1.ConditionClusterReplaced)
	if got := fmt.Sprint(e.Status.ClusterID, " ", e.Status.Revision, " ", diverged, " ", isReplaced); got != want {
		w.t.Fatalf("got %s, want %s", got, want)
	}
}

func TestMajorityOfEmptyPodsDoesNotBecomeTheProtectedCluster(t *testing.T) {
	for _, id := range []uint64{0xc1, 0xc2} {
		w := newWorld(t)
		w.revision = 100
		w.wantSides(w.check(0), "c1 100 [] false")
		w.form(id, 1, 1, 2)
		e := w.check(usual)
		if w.wantSides(e, "c1 100 [etcd-1 etcd-2] false"); e.Status.Members[1].Healthy || !e.Status.Members[0].Healthy {
			t.Errorf("got the members %+v", e.Status.Members)
		}

		// The pod with the data fails, and the others overtake its revision. Then one of those fails too.
		w.failures["etcd-0"] = errRefused
		w.form(id, 500, 1, 2)
		w.wantSides(w.check(renewEvery), "c1 100 [etcd-1 etcd-2] false")
		delete(w.strays, "etcd-2")
		w.failures["etcd-2"] = errRefused
		w.wantSides(w.check(renewEvery), "c1 100 [etcd-1 etcd-2] false")

		must(t, w.Client.Delete(t.Context(), &corev1.PersistentVolumeClaim{ObjectMeta: named("disk-etcd-2")}))
		w.wantSides(w.check(usual), "c1 100 [etcd-1] false")
	}
}

func TestClusterThatEveryPodAnswersForIsFollowed(t *testing.T) {
	for _, id := range []uint64{0xc1, 0xc2} {
		w := newWorld(t)
		w.revision = 100
		w.check(0)
		w.form(id, 40, 0, 1, 2)
		e := w.check(usual)
		w.wantSides(e, fmt.Sprintf("%x 40 [] true", id))
		w.want(e, allWell, allHealthy)
		if e = w.check(time.Hour); len(e.Status.Problems) != 1 || !strings.Contains(e.Status.Problems[0].Cause, "cluster c1 at revision 100") {
			t.Errorf("got the problems %+v", e.Status.Problems)
		}
		w.wantSides(w.check(replacedFor), fmt.Sprintf("%x 40 [] false", id))
	}
}

func TestVolumeThatAReplacedClusterHasLeftStaysMarked(t *testing.T) {
	w := newWorld(t)
	w.revision = 100
	w.check(0)
	w.scaleTo(2)
	w.form(0xc2, 1, 0, 1)
	w.wantSides(w.check(usual), "c2 1 [etcd-2] true")
}

func TestSplitThatIsOlderThanTheExternalEtcdProtectsTheHigherRevision(t *testing.T) {
	w := newWorld(t)
	w.form(0xc2, 7, 2)
	w.wantSides(w.check(0), "c2 7 [etcd-0 etcd-1] false")
}

func TestRestartedMemberIsCountedOnOnlyOnceItsAnswerLasts(t *testing.T) {
	for command, needed := range map[string]time.Duration{"etcd": 15 * time.Second, "/start.sh": time.Minute} {
		w, pod := newWorld(t), &corev1.Pod{}
		w.check(0)
		must(t, w.Live.Get(t.Context(), client.ObjectKey{Namespace: "shop", Name: "etcd-1"}, pod))
		pod.Spec.Containers = []corev1.Container{{Name: "etcd", Command: []string{command}}}
		must(t, w.Client.Update(t.Context(), pod))
		pod.Status.Conditions[0].Status, pod.Status.ContainerStatuses = corev1.ConditionFalse, []corev1.ContainerStatus{{RestartCount: 1}}
		must(t, w.Client.Status().Update(t.Context(), pod))
		w.want(w.check(time.Second), degraded, allHealthy)
		w.want(w.check(needed-time.Second), degraded, allHealthy)
		w.want(w.check(time.Second), allWell, allHealthy)
	}
}

func TestObjectsThatSelectThePodsAreListed(t *testing.T) {
	w := newWorld(t)
	service := func(name, app string, port int32) *corev1.Service {
		return &corev1.Service{ObjectMeta: named(name), Spec: corev1.ServiceSpec{
			Selector: map[string]string{"app": app}, Ports: []corev1.ServicePort{{TargetPort: intstr.FromInt32(port)}},
		}}
	}
	selector := func(app string) metav1.LabelSelector {
		return metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
	}
	for _, o := range []client.Object{
		service("clients", "etcd", 2379), service("metrics", "etcd", 2381), service("other", "other", 2379),
		&policyv1.PodDisruptionBudget{ObjectMeta: named("budget"), Spec: policyv1.PodDisruptionBudgetSpec{Selector: new(selector("etcd"))}},
		&networkingv1.NetworkPolicy{ObjectMeta: named("policy"), Spec: networkingv1.NetworkPolicySpec{PodSelector: selector("etcd")}},
		&networkingv1.NetworkPolicy{ObjectMeta: named("other"), Spec: networkingv1.NetworkPolicySpec{PodSelector: selector("other")}},
	} {
		must(t, w.Client.Create(t.Context(), o))
	}
	set := w.check(0).Status.StatefulSet
	services := slices.DeleteFunc(set.Dependencies, func(entry string) bool { return !strings.HasPrefix(entry, "services/") })
	const want = "[services/clients services/peers] [poddisruptionbudgets/budget networkpolicies/policy]"
	if got := fmt.Sprint(services, set.Companions); got != want {
		t.Errorf("got %s", got)
	}
}

func TestNoticeReachesTheStatusAndIsCheckedAndExpires(t *testing.T) {
	w := newWorld(t)
	e, book := w.check(0), &reservation.Book{Live: w.Live, Writer: w.Client}
	copyNotice := func() *v1alpha1.ExternalEtcdNotice {
		_, err := w.copyNotice(t.Context(), reconcile.Request{NamespacedName: key})
		must(t, err)
		must(t, w.Live.Get(t.Context(), key, e))
		return e.Status.Notice
	}
	must(t, book.PostNotice(t.Context(), e, v1alpha1.ExternalEtcdNotice{ID: "a", At: metav1.NewTime(w.clock.Now()), Checked: true}))
	if notice := copyNotice(); notice == nil || notice.ID != "a" || notice.Checked {
		t.Fatalf("got the notice %+v before the check", notice)
	}
	if w.check(0); !copyNotice().Checked {
		t.Error("the check has not answered the notice")
	}
	if w.check(time.Minute); copyNotice() != nil {
		t.Errorf("the notice %+v has not expired", e.Status.Notice)
	}
}
