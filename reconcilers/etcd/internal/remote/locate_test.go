package remote

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/member/agent"
	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
	"github.com/quorate/quorate/reconcilers/etcd/internal/state"
)

// mockEtcd answers for one cluster, and counts its connections.
type mockEtcd struct {
	etcdserverpb.UnimplementedClusterServer
	etcdserverpb.UnimplementedMaintenanceServer
	net.Listener
	header      *etcdserverpb.ResponseHeader
	members     []*etcdserverpb.Member
	connections atomic.Int32
}

func (m *mockEtcd) Accept() (net.Conn, error) {
	conn, err := m.Listener.Accept()
	if err == nil {
		m.connections.Add(1)
	}
	return conn, err
}

func (m *mockEtcd) url() string { return "http://" + m.Addr().String() }

func (m *mockEtcd) MemberList(context.Context, *etcdserverpb.MemberListRequest) (*etcdserverpb.MemberListResponse, error) {
	return &etcdserverpb.MemberListResponse{Header: m.header, Members: m.members}, nil
}

func (m *mockEtcd) Alarm(context.Context, *etcdserverpb.AlarmRequest) (*etcdserverpb.AlarmResponse, error) {
	return &etcdserverpb.AlarmResponse{}, nil
}

func (m *mockEtcd) Status(context.Context, *etcdserverpb.StatusRequest) (*etcdserverpb.StatusResponse, error) {
	return &etcdserverpb.StatusResponse{Header: m.header, Leader: 1}, nil
}

func startMock(t *testing.T, cluster uint64, members ...*etcdserverpb.Member) *mockEtcd {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m, server := &mockEtcd{Listener: listener, header: &etcdserverpb.ResponseHeader{ClusterId: cluster}, members: members}, grpc.NewServer()
	etcdserverpb.RegisterClusterServer(server, m)
	etcdserverpb.RegisterMaintenanceServer(server, m)
	go func() { _ = server.Serve(m) }()
	t.Cleanup(server.Stop)
	return m
}

func etcdIn(namespace string, cluster v1alpha1.HexID) *v1alpha1.Etcd {
	return &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "main"}, Status: v1alpha1.EtcdStatus{ClusterID: cluster}}
}

// joining makes an Etcd name one member of a source.
func joining(e *v1alpha1.Etcd, peerURL string) *v1alpha1.Etcd {
	e.Spec.Etcd = &v1alpha1.EtcdConfig{BootstrapWithExistingCluster: &v1alpha1.BootstrapWithExistingCluster{
		Members:         []v1alpha1.BootstrapMember{{Name: "old", PeerURLs: []v1alpha1.URL{v1alpha1.URL(peerURL)}}},
		ClientEndpoints: []v1alpha1.URL{"https://source.example.com:2379"},
	}}
	return e
}

func clientOf(t *testing.T, e *v1alpha1.Etcd, others ...client.Object) *Client {
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	return &Client{
		State: &state.Observed{Etcd: e, Names: render.Names{Etcd: e}}, Cache: fake.NewClientBuilder().WithScheme(scheme).WithObjects(others...).Build(),
		Dial: func(ctx context.Context, o etcdclient.Options) (Conn, error) { return etcdclient.New(ctx, o) },
	}
}

func TestPublishedURLIsNeverCalled(t *testing.T) {
	victim := startMock(t, 0xa)
	tenant := startMock(t, 0xa, &etcdserverpb.Member{ID: 1, Name: "other", PeerURLs: []string{victim.url()}, ClientURLs: []string{victim.url()}})
	c := clientOf(t, etcdIn("tenant", "a"))
	var err error
	if c.State.View, err = c.ListMembersAt(t.Context(), []string{tenant.url()}); err != nil {
		t.Fatal(err)
	}
	if err := c.Maintain(t.Context(), c.State.View.Members[0], func(m Maintainer) error { return m.Defragment(t.Context()) }); err == nil {
		t.Error("a member without an address was defragmented")
	}
	if n := victim.connections.Load(); n > 0 || !slices.Equal(c.State.View.Unlocated, []string{"other"}) {
		t.Errorf("the second mock got %d connections, and the members without an address are %q", n, c.State.View.Unlocated)
	}
}

// The spec may name any host, so another cluster there must not pass for a member.
func TestNamedHostOfAnotherClusterIsNoMember(t *testing.T) {
	victim := startMock(t, 0xb)
	tenant := startMock(t, 0xa, &etcdserverpb.Member{ID: 1, Name: "old", ClientURLs: []string{victim.url()}})
	view, err := clientOf(t, joining(etcdIn("tenant", "a"), victim.url())).ListMembersAt(t.Context(), []string{tenant.url()})
	if err != nil || view.Members[0].Healthy || view.Members[0].Leader || len(view.ClientURLs[1]) > 0 {
		t.Errorf("got %+v, %v; want an unhealthy member without a URL", view, err)
	}
}

func TestSourceInANamespaceNamedSvc(t *testing.T) {
	for host, want := range map[string]bool{
		"main.svc":                   true,
		"main.svc.svc":               true,
		"main.svc.svc.cluster.local": true,
		"main-0.main-peer.svc.svc":   true,
		"main.svc.example.com":       false,
		"main.shop.svc":              false,
	} {
		if got := hasJoined(joining(etcdIn("shop", "a"), "http://"+host+":2379"), render.Names{Etcd: etcdIn("svc", "a")}); got != want {
			t.Errorf("%s: got %t, want %t", host, got, want)
		}
	}
}

func TestWhereMembersAreCalled(t *testing.T) {
	const oldPeer, shopPeer, shopClient = "https://old.example.com:2380", "http://main-0.main-peer.shop.svc:2380", "http://main-0.main-peer.shop.svc:2379"
	const ownPeer, victim = "http://main-0.main-peer.tenant.svc:2380", "http://victim.example.com:2379"
	for name, c := range map[string]struct {
		etcd, other           *v1alpha1.Etcd
		peer, published, want string
	}{
		"an own member":                  {etcdIn("tenant", "a"), nil, ownPeer, victim, "http://main-0.main-peer.tenant.svc:2379"},
		"a source at its peer host":      {joining(etcdIn("tenant", "a"), oldPeer), nil, oldPeer, "https://old.example.com:2379", "https://old.example.com:2379"},
		"a source at a client endpoint":  {joining(etcdIn("tenant", "a"), oldPeer), nil, oldPeer, "https://source.example.com:2379", "https://source.example.com:2379"},
		"a source that publishes others": {joining(etcdIn("tenant", "a"), oldPeer), nil, oldPeer, victim, "http://old.example.com:2379"},
		"a Unix socket":                  {joining(etcdIn("tenant", "a"), oldPeer), nil, oldPeer, "unix://old.example.com:2379", ""},
		"an unlisted member of a source": {joining(etcdIn("tenant", "a"), oldPeer), etcdIn("shop", "a"), shopPeer, shopClient, shopClient},
		"an Etcd that has joined":        {etcdIn("tenant", "a"), joining(etcdIn("shop", "a"), ownPeer), shopPeer, shopClient, shopClient},
		"one that joined by the Service": {etcdIn("tenant", "a"), joining(etcdIn("shop", "a"), "http://main.tenant.svc.cluster.local:2379"), shopPeer, shopClient, shopClient},
		"one that joined a similar name": {etcdIn("tenant", "a"), joining(etcdIn("shop", "a"), "http://main.tenant.example.com:2379"), shopPeer, shopClient, ""},
		"an Etcd whose ID was adopted":   {etcdIn("tenant", "a"), joining(etcdIn("shop", "a"), oldPeer), shopPeer, shopClient, ""},
		"an Etcd of another cluster":     {joining(etcdIn("tenant", "a"), oldPeer), etcdIn("shop", "b"), shopPeer, shopClient, ""},
	} {
		var others []client.Object
		if c.other != nil {
			others = append(others, c.other)
		}
		member := guard.Member{Name: "main-0", PeerURLs: []string{c.peer}, Started: true}
		if got := strings.Join(clientOf(t, c.etcd, others...).locator(t.Context())(member, []string{c.published}), " "); got != c.want {
			t.Errorf("%s is called at %q, want %q", name, got, c.want)
		}
	}
}

func TestJoinNeedsTheConsentOfAnotherNamespace(t *testing.T) {
	members := []guard.Member{{Name: "main-0", PeerURLs: []string{"http://main-0.main-peer.shop.svc:2380"}, Started: true}}
	for name, c := range map[string]struct {
		owner   *v1alpha1.Etcd
		allows  string
		refused bool
	}{
		"no consent":                   {etcdIn("shop", "a"), "", true},
		"consent for others":           {etcdIn("shop", "a"), "tenant-2,ten", true},
		"consent":                      {etcdIn("shop", "a"), "first, tenant", false},
		"an ID that is not yet stored": {etcdIn("shop", ""), "", true},
		"the same namespace":           {etcdIn("tenant", "a"), "", false},
		"a cluster outside":            {etcdIn("other", "b"), "", false},
	} {
		c.owner.Annotations = map[string]string{v1alpha1.AnnotationAllowJoinFrom: c.allows}
		const allow = "kubectl -n shop annotate etcd main quorate.dev/allow-join-from=tenant"
		got, err := clientOf(t, etcdIn("tenant", ""), c.owner).WhyNotJoin(t.Context(), "a", members)
		if err != nil || c.refused != (got != nil) || c.refused && got.Steps[0].Command != allow {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestAgentCannotRedirectOrSendLongHeaders(t *testing.T) {
	victim := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") }))
	defer victim.Close()
	for want, answer := range map[string]http.HandlerFunc{
		"HTTP status 302": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, victim.URL, http.StatusFound) },
		"headers exceeded": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Padding", strings.Repeat("x", 1<<20))
			_, _ = w.Write([]byte("{}"))
		},
	} {
		server := httptest.NewServer(answer)
		agents := clientOf(t, etcdIn("tenant", "a")).agentClient(t.Context(), &corev1.Pod{}, 0)
		_, err := agent.AskDisk(t.Context(), agents, server.Listener.Addr().String())
		if server.Close(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
