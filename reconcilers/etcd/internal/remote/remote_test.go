package remote

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// way plays what answers at some endpoints.
type way struct {
	Conn
	takes time.Duration
	err   error
	id    uint64
}

func (w way) View(ctx context.Context) (*etcdclient.View, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(w.takes):
		return &etcdclient.View{ClusterID: w.id}, w.err
	}
}

func (way) Close() error { return nil }

// The Service's answer counts where it comes; where it does not, the members' own
// does, long before the Service's deadline.
func TestListAsksByNameWhereTheServiceDoesNotAnswer(t *testing.T) {
	const atOnce, deadline = time.Millisecond, 10 * time.Second
	silent, refused := errors.New("the Service is silent"), errors.New("refused")
	for name, c := range map[string]struct {
		quorate       bool
		service, name way
		want          uint64
		within        time.Duration
		err           []error
	}{
		"the Service answers":                {true, way{takes: atOnce, id: 1}, way{takes: atOnce, id: 2}, 1, atOnce, nil},
		"a slow Service answers":             {true, way{takes: serviceTimeout / 2, id: 1}, way{takes: atOnce, id: 2}, 1, serviceTimeout / 2, nil},
		"a Service without endpoints":        {true, way{takes: deadline, err: silent}, way{takes: atOnce, id: 2}, 2, serviceTimeout + atOnce, nil},
		"a Service that refuses":             {true, way{takes: atOnce, err: refused}, way{takes: atOnce, id: 2}, 2, 2 * atOnce, nil},
		"both at once without quorum":        {false, way{takes: deadline, err: silent}, way{takes: atOnce, id: 2}, 2, atOnce, nil},
		"another cluster behind the Service": {true, way{takes: atOnce, err: etcdclient.ErrOtherCluster}, way{takes: atOnce, id: 2}, 0, atOnce, []error{etcdclient.ErrOtherCluster}},
		"nobody":                             {true, way{takes: atOnce, err: refused}, way{takes: deadline, err: silent}, 0, deadline + atOnce, []error{refused, silent}},
	} {
		t.Run(name, func(t *testing.T) {
			var status v1alpha1.EtcdStatus
			if c.quorate {
				status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionQuorate, Status: metav1.ConditionTrue}}
			}
			synctest.Test(t, func(t *testing.T) { holdList(t, status, c.service, c.name, c.want, c.within, c.err) })
		})
	}
}

// Once the Service has led to another cluster, the Etcd has no quorum on record. Members that answer
// sooner than the Service must not hide the error, or it would come and go with each reconcile.
func TestOtherClusterStaysReported(t *testing.T) {
	status := v1alpha1.EtcdStatus{
		LastErrors:     []v1alpha1.LastError{{Code: v1alpha1.ErrOtherCluster}},
		ScaleOperation: &v1alpha1.ScaleOperation{Type: v1alpha1.ScaleIn},
	}
	const slow, fast = serviceTimeout / 2, time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		members := way{takes: fast, id: 2}
		holdList(t, status, way{takes: slow, err: etcdclient.ErrOtherCluster}, members, 0, slow, []error{etcdclient.ErrOtherCluster})
		holdList(t, status, way{takes: time.Minute}, members, 2, serviceTimeout+fast, nil)
	})
}

func holdList(t *testing.T, status v1alpha1.EtcdStatus, service, name way, want uint64, within time.Duration, wrong []error) {
	t.Helper()
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(1))}, Status: status}
	c := &Client{State: observed(e), Dial: func(_ context.Context, o etcdclient.Options) (Conn, error) {
		if strings.HasPrefix(o.Endpoints[0], "http://main.ns.svc") {
			return service, nil
		}
		return name, nil
	}}
	began := time.Now()
	view, err := c.ListMembers(t.Context())
	if took := time.Since(began); took != within {
		t.Errorf("after %s, want %s", took, within)
	}
	for _, w := range wrong {
		if !errors.Is(err, w) {
			t.Errorf("%v, want %v", err, w)
		}
	}
	if len(wrong) == 0 && (err != nil || view.ClusterID != want) {
		t.Errorf("%v, %v, want the answer of %d", view, err, want)
	}
}

// What the members themselves say needs no DNS, so that a name that was not found elsewhere
// does not make it doubtful.
func TestWhatMembersSayIsNoSilentDNS(t *testing.T) {
	refused, names := errors.New("refused"), fmt.Errorf("look up main: %w", dial.ErrNames)
	for _, c := range []struct {
		errs    []error
		doubted bool
	}{
		{[]error{names, refused}, false},
		{[]error{refused, names}, true},
		{[]error{names, names}, true},
	} {
		if got := joinListErrors(slices.Clone(c.errs)); got == nil || errors.Is(got, dial.ErrNames) != c.doubted {
			t.Errorf("%q: got %v, want it to be ErrNames: %t", c.errs, got, c.doubted)
		}
	}
}

// While TLS is switched on or off, each member is asked as its pod was made to speak, and by
// the certificate that it was made with.
func TestMembersAreAskedAsTheyWereMade(t *testing.T) {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: new(int32(2))}}
	s := observed(e)
	c := &Client{State: s, Live: fake.NewClientBuilder().Build()}
	secure := &v1alpha1.EtcdConfig{ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: v1alpha1.LocalRef{Name: "server"}, ClientSecretRef: v1alpha1.LocalRef{Name: "client"}}}
	for i, settings := range []*v1alpha1.EtcdConfig{secure, nil} {
		e.Spec.Etcd = settings
		template := render.StatefulSet(render.Params{Names: s.Names}, 2).Spec.Template
		s.Pods = append(s.Pods, corev1.Pod{ObjectMeta: s.Names.Meta(s.Names.Pod(i)), Spec: template.Spec})
	}
	want := [][]string{{"https://main-0.main-peer.ns.svc:2379"}, {"http://main-1.main-peer.ns.svc:2379"}}
	for _, now := range []*v1alpha1.EtcdConfig{secure, nil} {
		e.Spec.Etcd = now
		if got := memberURLs(s); !reflect.DeepEqual(got, want) {
			t.Errorf("asked at %v, want %v", got, want)
		}
	}
	if _, err := c.clientTLS(t.Context()); !errors.Is(err, ErrTLS) || !strings.Contains(err.Error(), `pod main-0 still uses TLS: secrets "client" not found`) {
		t.Errorf("by the certificate: %v, want that of main-0, which is missing here", err)
	}
}

func observed(e *v1alpha1.Etcd) *state.Observed {
	return &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}
}

// Members are asked at the addresses that their pods have now. A pod without one, or none,
// is told as that: DNS may still lead to the pod before.
func TestHostsAreThosePodsHaveNow(t *testing.T) {
	s := observed(&v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "plant", Name: "main"}})
	s.Pods = []corev1.Pod{{ObjectMeta: s.Names.Meta("main-0")}, {ObjectMeta: s.Names.Meta("main-1")}}
	s.Pods[0].Status.PodIPs = []corev1.PodIP{{IP: "10.1.0.7"}, {IP: "fd00::7"}}
	hosts := podAddresses(s)
	for host, want := range map[string][]netip.Addr{
		"main-0.main-peer.plant.svc": {netip.MustParseAddr("10.1.0.7"), netip.MustParseAddr("fd00::7")},
		"main-1.main-peer.plant.svc": nil,
		"main-2.main-peer.plant.svc": nil,
	} {
		if got, there := hosts[host]; !there || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, there: %t; want %v", host, got, there, want)
		}
	}
}

// An agent that has exited cannot be asked, so its termination message says what the disk holds.
func TestDiskOfAFailedAgent(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // No agent is contacted.
	for message, want := range map[string]v1alpha1.DiskState{
		`ErrWaited: any text [disk="no WAL" cluster=0 member=0]`:                        v1alpha1.DiskEmpty,
		`ErrMembershipCheckFailed: any text [disk="unreadable WAL" cluster=0 member=0]`: v1alpha1.DiskDamaged,
		`ErrCopiedVolume: any text [disk="WAL" cluster=c1 member=0]`:                    v1alpha1.DiskUnknown,
	} {
		s := observed(&v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "main"}, Status: v1alpha1.EtcdStatus{ClusterID: "c1"}})
		s.Pods = []corev1.Pod{{ObjectMeta: s.Names.Meta("main-0"), Status: corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{{
			Name: render.PrepareContainer, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: message}},
		}}}}}
		if got := (&Client{State: s}).Disk(ctx, 0).State; got != want {
			t.Errorf("%s: got %s, want %s", message, got, want)
		}
	}
}
