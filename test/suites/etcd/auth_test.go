package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

const rootAuth = "auth: {rootPasswordSecretRef: {name: root}}"

// withEtcd adds fields to spec.etcd. Without tls among them, clients log in over plain HTTP.
func (p *plant) withEtcd(fields string) func(*v1alpha1.Etcd) {
	return func(e *v1alpha1.Etcd) {
		must(p.t, yaml.Unmarshal([]byte("{"+fields+"}"), e.Spec.Etcd))
		e.Spec.Etcd.Insecure = e.Spec.Etcd.Insecure || e.Spec.Etcd.TLS == nil
		e.Spec.Pod = &v1alpha1.PodSettings{TerminationGracePeriodSeconds: new(int64(3))}
	}
}

// newSecured creates an Etcd whose Secret root has the password "first".
func newSecured(t *testing.T, size int, fields string) *plant {
	t.Helper()
	p := &plant{t: t, ns: newNamespace(t), name: "main"}
	p.setRootPassword("first")
	p.create(size, p.withEtcd(fields))
	p.settled(size)
	return p
}

func (p *plant) setRootPassword(password string) {
	p.secret("root", map[string][]byte{v1alpha1.KeyRootPassword: []byte(password)})
}

func (p *plant) readSecret(name string) *corev1.Secret {
	p.t.Helper()
	secret := &corev1.Secret{}
	must(p.t, admin.Get(p.t.Context(), client.ObjectKey{Namespace: p.ns, Name: name}, secret))
	return secret
}

func (p *plant) deleteSecret(name string) {
	p.t.Helper()
	must(p.t, admin.Delete(p.t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: p.ns, Name: name}}))
}

// login is what an application knows.
type login struct {
	tls            *tls.Config
	user, password string
}

func loginOf(t *testing.T, secret *corev1.Secret) (l login) {
	t.Helper()
	if l.password = string(secret.Data["password"]); l.password != "" {
		l.user = string(secret.Data["username"])
	}
	if ca := secret.Data["ca.crt"]; ca != nil {
		pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
		must(t, err)
		l.tls = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		l.tls.RootCAs.AppendCertsFromPEM(ca)
	}
	return l
}

func (p *plant) connect(ctx context.Context, l login) (*clientv3.Client, error) {
	url := fmt.Sprintf("http://%s.%s.svc:2379", p.name, p.ns)
	if l.tls != nil {
		url = strings.Replace(url, "http", "https", 1)
	}
	return clientv3.New(clientv3.Config{Context: ctx, Endpoints: []string{url}, TLS: l.tls, Username: l.user, Password: l.password, Logger: zap.NewNop(), DialTimeout: 5 * time.Second})
}

// try connects anew for one request.
func (p *plant) try(l login, op clientv3.Op) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), 5*time.Second)
	defer cancel()
	c, err := p.connect(ctx, l)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	_, err = c.Do(ctx, op)
	return err
}

func (p *plant) allows(l login, op clientv3.Op) {
	p.t.Helper()
	must(p.t, cluster.Until(p.t.Context(), "access", func(context.Context) error { return p.try(l, op) }))
}

func isDenial(err error) bool {
	err = rpctypes.Error(err)
	return errors.Is(err, rpctypes.ErrPermissionDenied) || errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrInvalidAuthToken)
}

// denies waits for etcd's first answer.
func (p *plant) denies(l login, op clientv3.Op) {
	p.t.Helper()
	var answer error
	must(p.t, cluster.Until(p.t.Context(), "an answer", func(context.Context) error {
		if answer = p.try(l, op); answer == nil || isDenial(answer) {
			return nil
		}
		return answer
	}))
	if answer == nil {
		p.t.Errorf("%q has access to %s", l.user, op.KeyBytes())
	}
}

// as returns a client that lasts as long as the test.
func (p *plant) as(l login) *clientv3.Client {
	p.t.Helper()
	p.allows(l, clientv3.OpGet("/"))
	c, err := p.connect(p.t.Context(), l)
	must(p.t, err)
	p.t.Cleanup(func() { _ = c.Close() })
	return c
}

// dialEagerly connects to a member, and reconnects within milliseconds.
func (p *plant) dialEagerly(ordinal int) *grpc.ClientConn {
	p.t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+strings.TrimPrefix(p.member(ordinal), "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 10 * time.Millisecond, MaxDelay: 10 * time.Millisecond, Multiplier: 1}, MinConnectTimeout: time.Second}))
	must(p.t, err)
	p.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// intrude reads and writes anonymously at the address of every pod, without a pause, until it is stopped.
func (p *plant) intrude(size int) (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	var served atomic.Int64
	denied := make([]atomic.Int64, size)
	for i := range size {
		kv := etcdserverpb.NewKVClient(p.dialEagerly(i))
		running.Go(func() {
			for ctx.Err() == nil {
				ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
				_, written := kv.Put(ctx, &etcdserverpb.PutRequest{Key: []byte("intruder")}, grpc.WaitForReady(true))
				_, read := kv.Range(ctx, &etcdserverpb.RangeRequest{Key: []byte("intruder"), Serializable: true}, grpc.WaitForReady(true))
				if cancel(); written == nil || read == nil {
					served.Add(1)
				} else if isDenial(written) {
					denied[i].Add(1)
				}
			}
		})
	}
	return func() {
		p.t.Helper()
		must(p.t, cluster.Until(ctx, "every member to answer the intruder", func(context.Context) error {
			for i := range denied {
				if denied[i].Load() == 0 && served.Load() == 0 {
					return errNotYet
				}
			}
			return nil
		}))
		cancel()
		if running.Wait(); served.Load() > 0 {
			p.t.Fatalf("%d anonymous requests were served", served.Load())
		}
		p.t.Logf("%s denied %d anonymous writes", p.pod(0), denied[0].Load())
	}
}

var root = login{user: "root", password: "first"}

// The fourth member has only the log, which includes the writes that the others have denied.
func TestNewClusterNeverServesAnonymousClients(t *testing.T) {
	t.Parallel()
	for release, size := range map[string]int{"3.5.35": 1, "3.6.16": 3, version: 1} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			p := &plant{t: t, ns: newNamespace(t), name: "main"}
			p.secret("root", map[string][]byte{"PASSWORD": []byte("first")})
			stop := p.intrude(size + 1)
			p.create(size, p.withEtcd(rootAuth), ofRelease(release))
			p.until("the cluster to form", func(e *v1alpha1.Etcd) error { return expect(len(e.Status.Members) == size) })
			p.blockedBy(v1alpha1.ErrAuthentication, v1alpha1.KeyRootPassword)
			p.setRootPassword("first")
			p.settled(size)
			p.scale(size + 1)
			p.settled(size + 1)
			stop()
			p.allows(root, clientv3.OpPut("key", ""))

			p.deleteSecret("root")
			p.annotate()
			p.rolled(0, size)
			p.allows(root, clientv3.OpPut("key", ""))
		})
	}
}

func TestRestoredClusterNeverServesAnonymousClients(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 3, "")
	p.put("before")
	c := p.client()
	_, err := c.UserAdd(t.Context(), "stranger", "x")
	must(t, err)
	open := p.backUp().take()
	p.change(`{"etcd":{"auth":{"rootPasswordSecretRef":{"name":"root"}}}}`)
	p.until("authentication", func(e *v1alpha1.Etcd) error {
		return errors.Join(expect(e.Status.AuthenticationEnabled), settledAt(e, 3))
	})

	stop := p.intrude(3)
	p.quorate(restoreLine+" --without-undo --snapshot "+open, 0)
	p.settled(3)
	stop()
	const warning = v1alpha1.EventAuthentication + `: These users existed while authentication was disabled, so anybody may have created them: "stranger".`
	p.told(warning)
	p.allows(root, clientv3.OpGet("/before/0"))

	stop = p.intrude(3)
	p.destroy(0, 2)
	p.surveyed("Empty Log Empty")
	op, err := p.order(nil)
	must(t, err)
	p.quorate("operation watch "+op.Name, 0)
	p.settled(3)
	stop()
	p.allows(root, clientv3.OpGet("/before/0"))
}

// tokenOf logs in at the first member.
func (p *plant) tokenOf(l login) context.Context {
	p.t.Helper()
	response, err := p.as(l).Authenticate(p.t.Context(), l.user, l.password)
	must(p.t, err)
	return metadata.AppendToOutgoingContext(p.t.Context(), rpctypes.TokenFieldNameGRPC, response.Token)
}

// A token of root keeps its administrative rights through a change of the password. Only a new key ends it.
func TestLeakedPasswordAndTokenKeyAreReplaced(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 3, rootAuth)
	leaked := p.tokenOf(root)
	p.change(`{"paused":true}`) // Both changes reach the controller together.
	p.passes(1)
	p.setRootPassword("second")
	p.deleteSecret("main-quorate-token-key")
	p.change(`{"paused":false}`)
	for i := range 3 {
		auth := etcdserverpb.NewAuthClient(p.dialEagerly(i))
		must(t, cluster.Until(t.Context(), "the old token to be rejected", func(context.Context) error {
			ctx, cancel := context.WithTimeout(leaked, 5*time.Second)
			defer cancel()
			_, err := auth.UserList(ctx, &etcdserverpb.AuthUserListRequest{})
			return expect(isDenial(err))
		}))
	}
	p.settled(3)
	p.allows(login{user: "root", password: "second"}, clientv3.OpPut("key", ""))
	p.denies(root, clientv3.OpGet("key"))
}

// Without the password's Secret, only the key lets the controller in.
func TestTokenKeyIsReplacedWithoutAPassword(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 3, rootAuth)
	before := p.readyPods()
	p.deleteSecret("root")
	p.deleteSecret("main-quorate-token-key")
	p.until("every pod to restart", func(*v1alpha1.Etcd) error {
		now := p.readyPods()
		if len(now) < 2 {
			t.Errorf("only %v are ready", now)
		}
		for name, uid := range before {
			if now[name] == uid || now[name] == "" {
				return errNotYet
			}
		}
		return nil
	})
	p.setRootPassword("second")
	p.settled(3)
}

func TestNewTokenKeyRemovesAnIntrudersPassword(t *testing.T) {
	t.Parallel()
	p := newSecured(t, 1, "tls: {}, auth: {}")
	_, err := p.as(loginOf(t, p.readSecret("main-quorate-root"))).UserChangePassword(t.Context(), "root", "intruder")
	must(t, err)
	intruder := login{loginOf(t, p.readSecret("main-client-tls")).tls, "root", "intruder"}
	p.allows(intruder, clientv3.OpGet("key"))
	p.deleteSecret("main-quorate-token-key")
	p.passes(1)
	p.settled(1)
	p.denies(intruder, clientv3.OpGet("key"))
}

// The first member's WAL enables authentication, whether or not the others ever start.
func TestAuthenticationStaysWhileTheClusterForms(t *testing.T) {
	t.Parallel()
	p := &plant{t: t, ns: newNamespace(t), name: "main"}
	p.setRootPassword("first")
	schedule := []func(){p.unschedulable(1), p.unschedulable(2)}
	p.create(3, p.withEtcd(rootAuth))
	p.until("the first pod", func(*v1alpha1.Etcd) error { return expect(shared.Nodes.Running(p.ns, p.pod(0))) })
	err := admin.Patch(t.Context(), p.get(), client.RawPatch("application/merge-patch+json", []byte(`{"spec":{"etcd":{"auth":null}}}`)))
	if err == nil || !strings.Contains(err.Error(), "auth-disabled-first") {
		t.Fatalf("removing auth gets %v", err)
	}
	schedule[0]()
	p.allows(root, clientv3.OpPut("key", ""))
	schedule[1]() // This initial member starts late, and gets the log from the others.
	p.settled(3)
	p.intrude(3)()
}

// etcd checks a new watch with the token that its stream began with. Tokens used to last ten minutes.
func TestPasswordClientKeepsOneConnection(t *testing.T) {
	t.Parallel()
	c := newSecured(t, 1, rootAuth).as(root)
	lease, err := c.Grant(t.Context(), 615)
	must(t, err)
	_, err = c.Put(t.Context(), "timer", "", clientv3.WithLease(lease.ID))
	must(t, err)
	if expired := <-c.Watch(t.Context(), "timer"); len(expired.Events) == 0 {
		t.Fatalf("the first watch ended: %v", expired.Err())
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if created := <-c.Watch(ctx, "later", clientv3.WithCreatedNotify()); created.Canceled || !created.Created {
		t.Errorf("a new watch gets %v", created.Err())
	}
	session, err := concurrency.NewSession(c, concurrency.WithContext(ctx))
	must(t, err)
	must(t, concurrency.NewMutex(session, "lock").Lock(ctx))
}

func TestRootThatWasCreatedWithoutAPassword(t *testing.T) {
	t.Parallel()
	addRoot := func(p *plant) *clientv3.Client {
		c := p.client()
		_, added := c.UserAddWithOptions(t.Context(), "root", "", &clientv3.UserAddOptions{NoPassword: true})
		_, granted := c.UserGrantRole(t.Context(), "root", "root")
		must(p.t, errors.Join(added, granted))
		return c
	}
	t.Run("is recreated while the cluster is open", func(t *testing.T) {
		t.Parallel()
		p := newSecured(t, 1, "")
		addRoot(p)
		p.change(`{"etcd":{"auth":{"rootPasswordSecretRef":{"name":"root"}}}}`)
		p.until("authentication", func(e *v1alpha1.Etcd) error { return expect(e.Status.AuthenticationEnabled) })
		p.allows(root, clientv3.OpPut("key", ""))
	})
	t.Run("is reported, and does not keep authentication on", func(t *testing.T) {
		t.Parallel()
		p := newSecured(t, 1, "tls: {}")
		p.tls = loginOf(t, p.readSecret("main-quorate-root")).tls
		_, err := addRoot(p).AuthEnable(t.Context())
		must(t, err)
		p.change(`{"etcd":{"auth":{"rootPasswordSecretRef":{"name":"root"}}}}`)
		p.blockedBy(v1alpha1.ErrAuthentication, "created without a password", "spec.etcd.auth.disabled")
		p.change(`{"etcd":{"auth":{"disabled":true}}}`)
		p.until("no authentication", func(e *v1alpha1.Etcd) error { return expect(!e.Status.AuthenticationEnabled) })
		p.change(`{"etcd":{"auth":{"disabled":false}}}`)
		p.allows(login{p.tls, "root", "first"}, clientv3.OpPut("key", ""))
	})
}
