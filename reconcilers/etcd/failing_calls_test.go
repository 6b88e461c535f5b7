package etcd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	goruntime "runtime"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	etcdclient "github.com/quorate/quorate/internal/etcd"
)

// failingCalls fails one call in each reconcile, until every call has failed once in every stage of the work.
// A short run fails the member list in every stage, and each call of package recovery once for each place that makes it.
type failingCalls struct {
	isShort bool

	mu sync.Mutex
	// failed outlasts a life, because a tolerated failure lets the work leave a stage before its later calls have failed.
	failed map[string]bool
	// stage is empty while no call may fail. seen counts the calls of this reconcile, and last is the one that has failed.
	stage, last string
	seen        map[string]int
	// caller is that of the last call in the reconcile's goroutine. It stands in for that of concurrent calls.
	caller string
}

const listMembers = "list the members"

var errOutage = apierrors.NewServiceUnavailable("the test fails this call")

// recoveryCaller returns the lines of package recovery that lead to the current call. isKnown is false in other goroutines
// than the reconcile's.
func recoveryCaller() (lines string, isKnown bool) {
	var stack [64]uintptr
	frames := goruntime.CallersFrames(stack[:goruntime.Callers(0, stack[:])])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		if strings.Contains(frame.Function, "/feature/recovery.") {
			lines += fmt.Sprintf(" %s:%d", path.Base(frame.File), frame.Line)
		}
		isKnown = isKnown || strings.HasSuffix(frame.Function, ".Reconcile")
	}
	return lines, isKnown
}

func (c *failingCalls) begin(stage string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stage, c.last, c.seen = stage, "", map[string]int{}
}

func (c *failingCalls) fail(call string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage == "" || c.last != "" {
		return nil
	}
	c.seen[call]++
	key := fmt.Sprintf("%s, call %d (%s)", call, c.seen[call], c.stage)
	if c.isShort && call != listMembers {
		if caller, isKnown := recoveryCaller(); isKnown {
			c.caller = caller
		}
		if c.caller == "" {
			return nil
		}
		key = call + " at" + c.caller
	}
	if c.failed[key] {
		return nil
	}
	c.failed[key], c.last = true, key
	return errOutage
}

func (c *failingCalls) read(call string, do func() error) error {
	if err := c.fail(call); err != nil {
		return err
	}
	return do()
}

// write also fails after the call has taken effect.
func (c *failingCalls) write(call string, do func() error) error {
	if err := c.read(call, do); err != nil {
		return err
	}
	return c.fail("the answer to " + call)
}

// wrapAPI calls afterApply at once, because the end of the reconcile may write a status that should have come first.
func (c *failingCalls) wrapAPI(api client.Client, afterApply func()) client.Client {
	name := func(verb string, o client.Object) string { return fmt.Sprintf("%s %T", verb, o) }
	return interceptor.NewClient(withoutWatch{Client: api}, interceptor.Funcs{
		Get: func(ctx context.Context, _ client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			return c.read(name("get", o), func() error { return api.Get(ctx, key, o) })
		},
		List: func(ctx context.Context, _ client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			return c.read(fmt.Sprintf("list %T", list), func() error { return api.List(ctx, list, options...) })
		},
		Create: func(ctx context.Context, _ client.WithWatch, o client.Object, options ...client.CreateOption) error {
			if len(options) > 0 {
				return c.read(name("try to create", o), func() error { return api.Create(ctx, o, options...) })
			}
			return c.write(name("create", o), func() error { return api.Create(ctx, o) })
		},
		Delete: func(ctx context.Context, _ client.WithWatch, o client.Object, options ...client.DeleteOption) error {
			return c.write(name("delete", o), func() error { return api.Delete(ctx, o, options...) })
		},
		Apply: func(ctx context.Context, _ client.WithWatch, a runtime.ApplyConfiguration, options ...client.ApplyOption) error {
			defer afterApply()
			return c.write("apply", func() error { return api.Apply(ctx, a, options...) })
		},
		Patch: func(ctx context.Context, _ client.WithWatch, o client.Object, p client.Patch, _ ...client.PatchOption) error {
			return c.patch(ctx, "patch", api, o, func(sent client.Object) error { return api.Patch(ctx, sent, p) })
		},
		SubResourcePatch: func(
			ctx context.Context, _ client.Client, _ string, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption,
		) error {
			return c.patch(ctx, "patch the status of", api, o, func(sent client.Object) error { return api.Status().Patch(ctx, sent, p) })
		},
	})
}

// patch sends a copy, because a caller that gets no answer does not learn the new resource version.
func (c *failingCalls) patch(ctx context.Context, verb string, api client.Reader, o client.Object, send func(client.Object) error) error {
	if err := c.write(fmt.Sprintf("%s %T", verb, o), func() error { return send(o.DeepCopyObject().(client.Object)) }); err != nil {
		return err
	}
	return api.Get(ctx, client.ObjectKeyFromObject(o), o)
}

type withoutWatch struct{ client.Client }

func (withoutWatch) Watch(context.Context, client.ObjectList, ...client.ListOption) (watch.Interface, error) {
	return nil, errors.ErrUnsupported
}

func (c *failingCalls) wrapStore(objects http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if c.fail("store "+r.Method+" "+r.URL.Path+r.URL.Query().Get("prefix")) != nil {
			w.WriteHeader(521) // A proxy sends this for a server that is down. The client would retry a 503 for seconds.
			return
		}
		objects.ServeHTTP(w, r)
	}
}

type failingAgents struct {
	calls *failingCalls
	next  http.RoundTripper
}

func (a failingAgents) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := a.calls.fail("agent " + r.URL.Host + r.URL.Path); err != nil {
		return nil, err
	}
	return a.next.RoundTrip(r)
}

type failingEtcd struct {
	databaseConn
	calls *failingCalls
}

// View keeps failing in a reconcile, because the controller asks the members after the Service.
func (e failingEtcd) View(ctx context.Context) (*etcdclient.View, error) {
	if e.calls.fail(listMembers) != nil || strings.HasPrefix(e.calls.lastFailure(), listMembers) {
		return nil, errSilent
	}
	return e.databaseConn.View(ctx)
}

func (c *failingCalls) lastFailure() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

func (e failingEtcd) Revision(context.Context) (int64, error) {
	if err := e.calls.fail("read the revision"); err != nil {
		return 0, err
	}
	return e.d.viewRevision, nil
}

func (e failingEtcd) Freeze(ctx context.Context) error {
	return e.calls.write("stop the writes", func() error { return e.databaseConn.Freeze(ctx) })
}

func (e failingEtcd) Thaw(ctx context.Context) error {
	return e.calls.write("resume the writes", func() error { return e.databaseConn.Thaw(ctx) })
}
