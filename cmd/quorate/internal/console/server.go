// Package console serves web pages of the clusters to the person who runs it, on their own
// machine and with their own rights. So it lives on while a restore wipes the cluster.
//
// A view reads the world and returns a page. The same page is sent as HTML, as data, or over and
// over as a stream, whichever the request accepts.
package console

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
)

// Options say what a console shows.
type Options struct {
	Config *rest.Config
	// Context is the name of the kubeconfig's context.
	Context string
	// Namespace is the only one that is listed; empty for all. Home is listed in place of all for
	// somebody who may not list them.
	Namespace, Home string
	// Installation is the manager's namespace, and Version that of this program.
	Installation, Version string
	// Invite is given a link that lets one browser or program in, and the next one once that is used.
	Invite func(link string)
}

type server struct {
	Options
	kube  client.Client
	door  *door
	pages map[string]*template.Template
	// ping fails if the API server does not respond. If it is nil, slow pages are waited for.
	ping func(context.Context) error

	// ctx bounds work that outlasts its request, and work waits for it.
	ctx  context.Context
	work sync.WaitGroup

	mu      sync.Mutex
	plans   []*planning
	watches map[client.ObjectKey]*watch
}

// Serve answers on a port of loopback, any free one for 0, until ctx ends.
func Serve(ctx context.Context, port int, o Options) error {
	o.Config = rest.CopyConfig(o.Config)
	o.Config.QPS = -1 // pages pace themselves
	kube, err := operate.NewClient(o.Config)
	if err != nil {
		return err
	}
	ping, err := newPing(o.Config)
	if err != nil {
		return err
	}
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return fmt.Errorf("%w. Choose another port with --port", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	s := newServer(ctx, kube, listener.Addr().(*net.TCPAddr).Port, o)
	s.ping = ping
	defer s.work.Wait() // a plan erases its decrypted snapshot
	defer cancel()
	web := &http.Server{Handler: s.handler(), ReadHeaderTimeout: 10 * time.Second, BaseContext: func(net.Listener) context.Context { return ctx }}
	context.AfterFunc(ctx, func() { _ = web.Close() })
	if err := web.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func newServer(ctx context.Context, kube client.Client, port int, o Options) *server {
	s := &server{Options: o, kube: kube, ctx: ctx, door: newDoor(port, o.Invite), watches: map[client.ObjectKey]*watch{}}
	s.pages = parsePages(s.door.prefix)
	return s
}

//go:embed pages static
var files embed.FS

func (s *server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /static/{file}", http.FileServerFS(files))
	const one = "/{namespace}/{name}"
	for pattern, v := range map[string]view{
		"GET /{$}":                   s.clusters,
		"GET /etcds" + one:           s.etcd,
		"GET /talosclusters" + one:   s.talosCluster,
		"GET /talosoperations" + one: s.operation,

		"GET /talosclusters" + one + "/restore":  s.chooseSnapshot,
		"POST /talosclusters" + one + "/restore": s.beginPlan,
		"GET /plans/{id}":                        s.showPlan("plan"),
		"GET /plans/{id}/order":                  s.showPlan("order"),
		"POST /plans/{id}/order":                 s.order,

		"/": func(*http.Request) (*page, error) {
			return nil, requestError{http.StatusNotFound, "Page not found."}
		},
	} {
		mux.Handle(pattern, s.serve(v))
	}
	for path, v := range map[string]view{
		"/etcds" + one + "/scale":             change(s, scaling),
		"/etcds" + one + "/release":           change(s, releasing[*v1alpha1.Etcd]),
		"/talosmachines" + one + "/delete":    change(s, deleting),
		"/talosmachines" + one + "/release":   change(s, releasing[*v1alpha1.TalosMachine]),
		"/talosoperations" + one + "/release": change(s, releasing[*v1alpha1.TalosOperation]),
		"/talosetcdbackups" + one + "/now":    change(s, backingUp[*v1alpha1.TalosEtcdBackup]),
		"/etcdbackups" + one + "/now":         change(s, backingUp[*v1alpha1.EtcdBackup]),

		"/etcds" + one + "/recover":                     s.replacing,
		"/etcds" + one + "/restore/{backup}/{snapshot}": s.replacing,
	} {
		mux.Handle("GET "+path, s.serve(v))
		mux.Handle("POST "+path, s.serve(v))
	}
	return s.door.guard(mux)
}

// keyOf is the object that a request's path names.
func keyOf(r *http.Request) client.ObjectKey {
	return client.ObjectKey{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
}

func pathTo(kind, namespace, name string) string {
	return "/" + strings.ToLower(kind) + "s/" + url.PathEscape(namespace) + "/" + url.PathEscape(name)
}

func pathOf(o client.Object) string { return pathTo(operate.KindOf(o), o.GetNamespace(), o.GetName()) }
