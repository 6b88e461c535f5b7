package etcd

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/dial"
	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// way plays what answers at some endpoints.
type way struct {
	Cluster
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
		"a slow Service answers":             {true, way{takes: serviceFor / 2, id: 1}, way{takes: atOnce, id: 2}, 1, serviceFor / 2, nil},
		"a Service without endpoints":        {true, way{takes: deadline, err: silent}, way{takes: atOnce, id: 2}, 2, serviceFor + atOnce, nil},
		"a Service that refuses":             {true, way{takes: atOnce, err: refused}, way{takes: atOnce, id: 2}, 2, 2 * atOnce, nil},
		"both at once without quorum":        {false, way{takes: deadline, err: silent}, way{takes: atOnce, id: 2}, 2, atOnce, nil},
		"another cluster behind the Service": {true, way{takes: atOnce, err: etcdclient.ErrOtherCluster}, way{takes: atOnce, id: 2}, 0, atOnce, []error{etcdclient.ErrOtherCluster}},
		"nobody":                             {true, way{takes: atOnce, err: refused}, way{takes: deadline, err: silent}, 0, deadline + atOnce, []error{refused, silent}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { holdList(t, c.quorate, c.service, c.name, c.want, c.within, c.err) })
		})
	}
}

func holdList(t *testing.T, quorate bool, service, name way, want uint64, within time.Duration, wrong []error) {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: ptr.To(int32(1))}}
	(&Reconciler{Clock: clock.RealClock{}}).newCycle(e).SetCondition(v1alpha1.ConditionQuorate, quorate, "Test", "")
	c := (&Reconciler{Dial: func(_ context.Context, o etcdclient.Options) (Cluster, error) {
		if strings.HasPrefix(o.Endpoints[0], "http://main.ns.svc") {
			return service, nil
		}
		return name, nil
	}}).newCycle(e)
	began := time.Now()
	view, err := c.list(t.Context())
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
		if got := allSilent(slices.Clone(c.errs)); got == nil || errors.Is(got, dial.ErrNames) != c.doubted {
			t.Errorf("%q: got %v, want it to be ErrNames: %t", c.errs, got, c.doubted)
		}
	}
}

// While TLS is switched on or off, each member is asked as its pod was made to speak, and by
// the certificate that it was made with.
func TestMembersAreAskedAsTheyWereMade(t *testing.T) {
	e := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "main"}, Spec: v1alpha1.EtcdSpec{Replicas: ptr.To(int32(2))}}
	c := (&Reconciler{Live: fake.NewClientBuilder().Build()}).newCycle(e)
	secure := &v1alpha1.EtcdConfig{ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: v1alpha1.LocalRef{Name: "server"}, ClientSecretRef: v1alpha1.LocalRef{Name: "client"}}}
	for i, settings := range []*v1alpha1.EtcdConfig{secure, nil} {
		e.Spec.Etcd = settings
		made, err := c.podTemplate()
		if err != nil {
			t.Fatal(err)
		}
		c.pods = append(c.pods, corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: c.names.pod(i)}, Spec: made.Spec})
	}
	want := [][]string{{"https://main-0.main-peer.ns.svc:2379"}, {"http://main-1.main-peer.ns.svc:2379"}}
	for _, now := range []*v1alpha1.EtcdConfig{secure, nil} {
		e.Spec.Etcd = now
		if got := byScheme(c.byName()); !reflect.DeepEqual(got, want) {
			t.Errorf("asked at %v, want %v", got, want)
		}
	}
	if _, err := c.tls(t.Context()); !errors.Is(err, errTLS) || !strings.Contains(err.Error(), `pod main-0 still speaks TLS: secrets "client" not found`) {
		t.Errorf("by the certificate: %v, want that of main-0, which is missing here", err)
	}
}
