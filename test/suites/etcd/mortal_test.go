//go:build crash

package etcd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/quorate/quorate/api/v1alpha1"
	etcdclient "github.com/quorate/quorate/internal/etcd"
	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/reconcilers/backup"
	"github.com/quorate/quorate/reconcilers/etcd"
	"github.com/quorate/quorate/test/harness/world"
)

// mortal is a controller that dies at one of its calls that change something outside:
// before it or after it. Nothing leaves it from then on, as from a killed process.
type mortal struct {
	at    int    // the call it dies at; below 0 for none
	aim   string // if set, it dies at the first call of this name
	since string // if set, aim counts only after a call of this name
	after bool   // whether the call is still made
	// uncounted are calls that change nothing in this test, so that dying there is dying between two others.
	uncounted []string

	mu    sync.Mutex
	calls []string
	died  bool
	death context.CancelFunc
}

var errDead = errors.New("the controller is dead")

func (m *mortal) call(what string, do func() error) error {
	m.mu.Lock()
	if m.died {
		m.mu.Unlock()
		return errDead
	}
	if slices.Contains(m.uncounted, what) {
		m.mu.Unlock()
		return do()
	}
	if m.at < 0 && what == m.aim && (m.since == "" || slices.Contains(m.calls, m.since)) {
		m.at = len(m.calls)
	}
	now := len(m.calls) == m.at
	m.calls = append(m.calls, what)
	if now && !m.after {
		m.die()
		m.mu.Unlock()
		return errDead
	}
	m.mu.Unlock()
	err := do()
	if now {
		m.mu.Lock()
		m.die()
		m.mu.Unlock()
		return errDead
	}
	return err
}

func (m *mortal) die() {
	m.died = true
	m.death()
}

func (m *mortal) dead() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.died
}

// mortalClient stands before the API server.
type mortalClient struct {
	client.Client
	m *mortal
}

func named(verb string, o client.Object) string { return fmt.Sprintf("%s %T %s", verb, o, o.GetName()) }

func (c mortalClient) Patch(ctx context.Context, o client.Object, p client.Patch, opts ...client.PatchOption) error {
	return c.m.call(named("patch", o), func() error { return c.Client.Patch(ctx, o, p, opts...) })
}

// markDryRun gives a dry run a name of its own, so that the controller does not die there instead of at the real call.
func markDryRun(what string, dryRun []string) string {
	if len(dryRun) > 0 {
		return what + " (dry run)"
	}
	return what
}

func (c mortalClient) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	what := markDryRun(named("create", o), new(client.CreateOptions).ApplyOptions(opts).DryRun)
	return c.m.call(what, func() error { return c.Client.Create(ctx, o, opts...) })
}

func (c mortalClient) Delete(ctx context.Context, o client.Object, opts ...client.DeleteOption) error {
	return c.m.call(named("delete", o), func() error { return c.Client.Delete(ctx, o, opts...) })
}

func (c mortalClient) Apply(ctx context.Context, o runtime.ApplyConfiguration, opts ...client.ApplyOption) error {
	what := markDryRun("apply "+o.(interface{ GetKind() string }).GetKind(), new(client.ApplyOptions).ApplyOptions(opts).DryRun)
	return c.m.call(what, func() error { return c.Client.Apply(ctx, o, opts...) })
}

func (c mortalClient) Status() client.SubResourceWriter {
	return mortalStatus{c.Client.Status(), c.m}
}

type mortalStatus struct {
	client.SubResourceWriter
	m *mortal
}

func (s mortalStatus) Patch(ctx context.Context, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
	what := named("patch status of", o)
	switch o := o.(type) {
	case *v1alpha1.Etcd:
		if r := o.Status.Recovery; r != nil {
			what = "record " + string(r.Step)
		} else if patch, _ := p.Data(o); bytes.Contains(patch, []byte(`"peerTLS"`)) {
			what = "record " + string(o.Status.PeerTLS)
		} else if repair := o.Status.Repair; len(repair.History) > 0 && time.Since(repair.History[len(repair.History)-1].At.Time) < 2*time.Second {
			what = "record a repair"
		} else if len(repair.CorruptMembers) > 0 {
			what = "record a corrupt member"
		}
	case *v1alpha1.EtcdOperation:
		what = "report " + cmp.Or(string(o.Status.Step), string(o.Status.Phase))
	}
	return s.m.call(what, func() error { return s.SubResourceWriter.Patch(ctx, o, p, opts...) })
}

// mortalCluster stands before etcd.
type mortalCluster struct {
	*etcdclient.Client
	m *mortal
}

func (c mortalCluster) Remove(ctx context.Context, id uint64) error {
	return c.m.call("remove a member", func() error { return c.Client.Remove(ctx, id) })
}

func (c mortalCluster) MoveLeader(ctx context.Context, to uint64) error {
	return c.m.call("move the leader", func() error { return c.Client.MoveLeader(ctx, to) })
}

func (c mortalCluster) Downgrade(ctx context.Context, to string) error {
	return c.m.call("begin the downgrade", func() error { return c.Client.Downgrade(ctx, to) })
}

func (c mortalCluster) EndDowngrade(ctx context.Context) error {
	return c.m.call("end the downgrade", func() error { return c.Client.EndDowngrade(ctx) })
}

func (c mortalCluster) Disarm(ctx context.Context, member uint64, alarm etcdserverpb.AlarmType) error {
	return c.m.call("disarm", func() error { return c.Client.Disarm(ctx, member, alarm) })
}

func (c mortalCluster) PadLog(ctx context.Context, entries int) error {
	return c.m.call("pad the log", func() error { return c.Client.PadLog(ctx, entries) })
}

func (c mortalClient) SubResource(name string) client.SubResourceClient {
	return mortalPart{c.Client.SubResource(name), c.m, name}
}

type mortalPart struct {
	client.SubResourceClient
	m    *mortal
	name string
}

func (p mortalPart) Create(ctx context.Context, o, part client.Object, opts ...client.SubResourceCreateOption) error {
	return p.m.call(p.name, func() error { return p.SubResourceClient.Create(ctx, o, part, opts...) })
}

func (m *mortal) dial(ctx context.Context, o etcdclient.Options) (etcd.Cluster, error) {
	c, err := etcdclient.New(ctx, o)
	if err != nil {
		return nil, err
	}
	return mortalCluster{c, m}, nil
}

// live runs the controllers of one namespace in this process, until stop or death.
func live(ctx context.Context, ns string, m *mortal) (stop func() error, err error) {
	access, err := shared.Access(world.Controller)
	if err != nil {
		return nil, err
	}
	scheme, err := etcd.Scheme()
	if err != nil {
		return nil, err
	}
	options := etcd.CacheOptions()
	options.DefaultNamespaces = map[string]cache.Config{ns: {}}
	mgr, err := ctrl.NewManager(access.Config, manager.Options{
		Scheme: scheme, Cache: options, Logger: logr.Discard(), Metrics: server.Options{BindAddress: "0"}, HealthProbeBindAddress: "0",
	})
	if err != nil {
		return nil, err
	}
	r := &etcd.Reconciler{
		Client: mortalClient{mgr.GetClient(), m}, Live: mgr.GetAPIReader(), Events: mgr.GetEventRecorder("quorate"), Clock: clock.RealClock{},
		Log: logr.Discard(), Images: etcd.Images{Agent: "quorate:latest", Etcd: "etcd:v{version}"}, Dial: m.dial, Recovery: true,
	}
	backups := &backup.Reconciler{
		Client: r.Client, Live: r.Live, Events: r.Events, Clock: r.Clock, Log: r.Log, Etcds: r, Inspector: &snapshot.Worker{Command: []string{shared.Binary, snapshot.Role}},
	}
	if err := errors.Join(r.Setup(mgr), backups.Setup(mgr)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	m.mu.Lock()
	m.death = cancel
	m.mu.Unlock()
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(ctx) }()
	return func() error {
		cancel()
		return <-ended
	}, nil
}

// mortalPlant is a plant whose controllers run in this process. reign replaces them by others, or
// by none for nil.
func mortalPlant(t *testing.T) (p *plant, reign func(*mortal)) {
	p, stop := &plant{t: t, ns: newNamespace(t), name: "main", leisurely: true}, func() error { return nil }
	reign = func(m *mortal) {
		must(t, stop())
		if stop = func() error { return nil }; m != nil {
			next, err := live(context.WithoutCancel(t.Context()), p.ns, m) // the Etcd is deleted after the test
			must(t, err)
			stop = next
		}
	}
	reign(&mortal{at: -1})
	t.Cleanup(func() { reign(nil) })
	return p, reign
}
