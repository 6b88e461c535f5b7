// Package console serves web pages about the clusters. It runs on the user's machine with the user's
// permissions, so it keeps working while a restore wipes the cluster.
//
// A view reads from the API server and returns a page. The request's Accept header decides whether the page is
// sent as HTML, as JSON, or repeatedly as an event stream.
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
	"github.com/quorate/quorate/internal/backup/keyring"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/store"
)

// Options configure a console.
type Options struct {
	Config *rest.Config
	// Context is the name of the kubeconfig's context.
	Context string
	// Namespace restricts the console to one namespace. If it is empty, the console lists all namespaces, or only
	// DefaultNamespace if the user may not list all.
	Namespace, DefaultNamespace string
	// Installation is the manager's namespace. Version is the version of this program.
	Installation, Version string
	// ShowLink is called with a single-use login link at the start, and again whenever a link has been used.
	ShowLink func(link string)
}

type server struct {
	Options
	kube          client.Client
	authenticator *authenticator
	pages         map[string]*template.Template
	// ping fails if the API server does not respond. If it is nil, slow pages are waited for.
	ping      func(context.Context) error
	openStore func(context.Context, client.Reader, v1alpha1.Backup) (store.Store, error)

	// ctx is for work that outlasts its request. Serve waits for that work before it returns.
	ctx  context.Context
	work sync.WaitGroup

	// submitting lets one change be submitted at a time. submitted has the page that follows each form that has made its change.
	submitting sync.Mutex
	submitted  map[string]string

	mu    sync.Mutex
	plans []*planJob
	// comparisons is replaced, and never changed in place.
	comparisons []*comparison
	watches     map[client.ObjectKey]*watch
}

// Serve runs the console on a loopback port until ctx ends. Port 0 selects a free port.
func Serve(ctx context.Context, port int, o Options) error {
	o.Config = rest.CopyConfig(o.Config)
	o.Config.QPS = -1 // The pages limit their own request rate.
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
	defer s.work.Wait() // Plans and comparisons must erase their decrypted snapshots before the process exits.
	defer cancel()
	web := &http.Server{Handler: s.handler(), ReadHeaderTimeout: 10 * time.Second, BaseContext: func(net.Listener) context.Context { return ctx }}
	context.AfterFunc(ctx, func() { _ = web.Close() })
	if err := web.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func newServer(ctx context.Context, kube client.Client, port int, o Options) *server {
	s := &server{Options: o, kube: kube, ctx: ctx, authenticator: newAuthenticator(port, o.ShowLink), watches: map[client.ObjectKey]*watch{}}
	s.submitted = map[string]string{}
	s.pages, s.openStore = parsePages(s.authenticator.prefix), keyring.Personal.FromBackup
	return s
}

//go:embed pages static
var files embed.FS

func (s *server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /static/{file}", http.FileServerFS(files))
	const one = "/{namespace}/{name}"
	for pattern, v := range map[string]view{
		"GET /{$}":                       s.clusters,
		"GET /etcds" + one:               s.etcd,
		"GET /talosclusters" + one:       s.talosCluster,
		"GET /talosoperations" + one:     s.operation,
		"GET /externaletcds" + one:       s.externalEtcd,
		"GET /externaletcdbackups" + one: s.externalCluster,

		"GET /talosclusters" + one + "/restore":  s.chooseSnapshot,
		"POST /talosclusters" + one + "/restore": s.beginPlan,
		"GET /plans/{id}":                        s.showPlan("plan"),
		"GET /plans/{id}/order":                  s.showPlan("order"),
		"POST /plans/{id}/order":                 s.submitRestore,

		"GET /talosclusters" + one + "/restore/{backup}":  targetPage[v1alpha1.TalosEtcdBackup](s, nil),
		"POST /talosclusters" + one + "/restore/{backup}": s.beginPlan,
		"GET /comparisons/{id}":                           s.showComparison,

		"/": func(*http.Request) (*page, error) {
			return nil, requestError{http.StatusNotFound, "Page not found."}
		},
	} {
		mux.Handle(pattern, s.serve(v))
	}
	for path, v := range map[string]view{
		"/etcds" + one + "/scale":             change(s, scaleDialog),
		"/etcds" + one + "/release":           change(s, releaseDialog[*v1alpha1.Etcd]),
		"/etcdoperations" + one + "/cancel":   change(s, cancelDialog),
		"/talosmachines" + one + "/delete":    change(s, deleteDialog),
		"/talosmachines" + one + "/release":   change(s, releaseDialog[*v1alpha1.TalosMachine]),
		"/talosoperations" + one + "/release": change(s, releaseDialog[*v1alpha1.TalosOperation]),
		"/talosetcdbackups" + one + "/now":    change(s, backupDialog[*v1alpha1.TalosEtcdBackup]),
		"/etcdbackups" + one + "/now":         s.etcdBackupDialog,

		"/etcds" + one + "/recover":                     s.etcdOperationDialog,
		"/etcds" + one + "/restore/{backup}/{snapshot}": s.etcdOperationDialog,
		"/etcds" + one + "/restore/{backup}":            s.etcdOperationDialog,

		"/etcdbackups" + one + "/compare":      compare[v1alpha1.EtcdBackup](s),
		"/talosetcdbackups" + one + "/compare": compare[v1alpha1.TalosEtcdBackup](s),

		"/externaletcdbackups" + one + "/now":     change(s, backupDialog[*v1alpha1.ExternalEtcdBackup]),
		"/externaletcdbackups" + one + "/compare": compare[v1alpha1.ExternalEtcdBackup](s),
	} {
		mux.Handle("GET "+path, s.serve(v))
		mux.Handle("POST "+path, s.serve(v))
	}
	return s.authenticator.protect(mux)
}

// keyOf returns the key of the object that a request's path names.
func keyOf(r *http.Request) client.ObjectKey {
	return client.ObjectKey{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
}

func pathTo(kind, namespace, name string) string {
	return "/" + strings.ToLower(kind) + "s/" + url.PathEscape(namespace) + "/" + url.PathEscape(name)
}

func pathOf(o client.Object) string { return pathTo(operate.KindOf(o), o.GetNamespace(), o.GetName()) }
