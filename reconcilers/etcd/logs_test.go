package etcd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/base/conditions"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/internal/testing/edits"
	"github.com/quorate/quorate/reconcilers/etcd/internal/desired"
)

type unflushableConn struct{ Cluster }

func (unflushableConn) PadLog(context.Context, int) error { return errors.New("too many requests") }

// Nobody is restarted with 3.7 before the agents of all members have said that their logs
// have no entries of 3.5; the status says what is waited for, and the rollout begins by
// itself.
func TestLogsHoldARelease(t *testing.T) {
	const settled = 15
	g := newGate(t)
	for _, size := range []int32{1, 3} {
		l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: new(size)})
		l.r.Dial = func(ctx context.Context, o etcdclient.Options) (Cluster, error) {
			conn, err := l.dial(ctx, o)
			return unflushableConn{conn}, err
		}
		clean, why := rejoin.Witness{Answer: rejoin.No}, error(nil)
		last := l.names.Pod(int(size) - 1)
		answer := clean
		var asked []string
		l.oldEntries = func(_ context.Context, address string) (rejoin.Witness, error) {
			asked = append(asked, address)
			if strings.HasPrefix(address, last+".") {
				return answer, why
			}
			return clean, nil
		}
		pass := func() {
			for range settled {
				l.pass()
			}
		}
		runs := func(version, want string) {
			t.Helper()
			for i := range int(size) {
				pod := one[*corev1.Pod](l.apiStore, l.names.Pod(i))
				if image := pod.Spec.Containers[0].Image; image != "etcd:"+version || !conditions.IsPodReady(pod) {
					t.Errorf("%d members: %s runs %s, ready %t; want %s", size, pod.Name, image, conditions.IsPodReady(pod), version)
				}
				if e := pod.Spec.InitContainers[0].Env; !slices.Contains(e, corev1.EnvVar{Name: agent.ReleaseVariable, Value: version}) {
					t.Errorf("the agent of %s is told %v", pod.Name, e)
				}
			}
			if status := edits.Says(l.etcd().Status); !strings.Contains(status, want) {
				t.Errorf("%d members: want status to say %q\n%s", size, want, status)
			}
		}
		pass()
		if len(asked) > 0 {
			t.Errorf("asked without a need: %v", asked)
		}
		answer = rejoin.Witness{Answer: rejoin.Yes, Why: "entry 7, and the last snapshot is of entry 0"}
		if !l.change(g, []edits.Edit{edits.Version("3.7.3")}) {
			t.Fatal(l.story)
		}
		pass()
		runs(desired.DefaultRelease, "Waiting to roll out etcd 3.7.3: it would crash on the etcd 3.5 entries in the WAL of "+last+
			" (entry 7, and the last snapshot is of entry 0). Flushing them failed: too many requests. Quorate will retry. To cancel the upgrade, set spec.etcd.version to "+desired.DefaultRelease)
		answer, why = rejoin.Witness{}, errors.New("dial tcp 10.244.1.7:8081: connect: connection refused")
		pass()
		runs(desired.DefaultRelease, "the WAL of "+last+" cannot be checked for them: the connection was refused.")
		answer, why = clean, nil
		pass()
		runs("3.7.3", "")
		if want := last + ".main-peer.plant.svc:8081"; asked[len(asked)-1] != want {
			t.Errorf("asked at %s, want %s", asked[len(asked)-1], want)
		}
	}
}

// An Etcd that sleeps has nobody to ask. It wakes with what it ran, and goes on then.
func TestLogsOfAnEtcdThatSleeps(t *testing.T) {
	g := newGate(t)
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: ptr.To[int32](1)})
	old := rejoin.Witness{Answer: rejoin.Yes}
	l.oldEntries = func(context.Context, string) (rejoin.Witness, error) { return old, nil }
	for _, asked := range [][]edits.Edit{{}, {edits.Replicas(0)}, {edits.Version("3.7.3")}, {edits.Replicas(1)}} {
		if len(asked) > 0 && !l.change(g, asked) {
			t.Fatal(l.story)
		}
		for range 15 {
			l.pass()
		}
	}
	if pod := one[*corev1.Pod](l.apiStore, "main-0"); pod.Spec.Containers[0].Image != "etcd:"+desired.DefaultRelease || !conditions.IsPodReady(pod) {
		t.Errorf("%s runs %s", pod.Name, pod.Spec.Containers[0].Image)
	}
}

// etcd writes the snapshot as it lowers its cluster version. 3.7 waits until that has risen
// again, though it was still high when the members were listed.
func TestLogsAreReadyBeforeTheVersionHasRisen(t *testing.T) {
	g := newGate(t)
	l := newLife(t, 1, v1alpha1.EtcdSpec{Replicas: ptr.To[int32](1)})
	l.version = guard.ReleaseOf("3.6.0")
	lowers := true
	l.oldEntries = func(context.Context, string) (rejoin.Witness, error) {
		if lowers {
			l.version = guard.ReleaseOf("3.5.0")
		}
		return rejoin.Witness{Answer: rejoin.No}, nil
	}
	runs := func() string {
		for range 15 {
			l.pass()
		}
		return one[*corev1.Pod](l.apiStore, "main-0").Spec.Containers[0].Image
	}
	runs()
	if !l.change(g, []edits.Edit{edits.Version("3.7.3")}) {
		t.Fatal(l.story)
	}
	if image := runs(); image != "etcd:"+desired.DefaultRelease {
		t.Errorf("%s runs while the cluster version is %s", image, l.version)
	}
	lowers, l.version = false, guard.ReleaseOf("3.6.0")
	if image := runs(); image != "etcd:3.7.3" {
		t.Errorf("%s runs once the cluster version is %s", image, l.version)
	}
}
