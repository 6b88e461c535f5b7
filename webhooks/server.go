package webhooks

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"
)

// Path is where reviews are answered.
const Path = "/gate"

// WarnPath is where reviews are answered with a warning in place of each refusal.
const WarnPath = Path + "/warn"

// ExternalPath and ExternalWarnPath are Path and WarnPath for the objects of ExternalEtcds.
const (
	ExternalPath     = Path + "/external"
	ExternalWarnPath = ExternalPath + "/warn"
)

// Defaults of ServerOptions, but for the drain delay, which is the manager's.
const (
	DefaultAddress = ":9443"
	// DefaultDrainDelay is longer than an endpoint's removal takes to reach every
	// API server.
	DefaultDrainDelay = 15 * time.Second
	// DefaultShutdownTimeout is longer than any request may last.
	DefaultShutdownTimeout = 10 * time.Second
)

// The server's time limits. A review is small and its sender close by, so a slow
// one is no API server. Idle connections are kept for longer than API servers
// keep theirs (90 s): the side that closes first should be the one that knows
// whether it is about to send.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second
	writeTimeout      = 10 * time.Second
	idleTimeout       = 3 * time.Minute
	handshakeTimeout  = 2 * time.Second
	maxHeaderBytes    = 64 << 10
)

// Why the server is not ready.
var (
	ErrNotServing = errors.New("the webhook is not serving yet")
	ErrDraining   = errors.New("the webhook is shutting down")
)

// ServerOptions are what a Server is made of.
type ServerOptions struct {
	// Address is host:port; DefaultAddress if empty. Listener replaces it.
	Address  string
	Listener net.Listener
	// Gate answers at Path.
	Gate http.Handler
	// TLS gives the serving certificate, by GetCertificate.
	TLS *tls.Config
	// ServerName is the name under which the API server calls, and Roots the
	// certificate authorities that it trusts at this moment.
	ServerName string
	Roots      func() (*x509.CertPool, error)
	// Clients signs the certificates of those who are answered, the API servers; nil
	// answers everybody. A refusal has names in it, and how the objects behind them are.
	Clients *x509.CertPool
	// DrainDelay is how long the server goes on after it was told to stop, 0 not at
	// all; ShutdownTimeout, what running requests get after that.
	DrainDelay      time.Duration
	ShutdownTimeout time.Duration
	// Clock is the real one if nil.
	Clock clock.Clock
	Log   logr.Logger
}

// Server serves the gate over TLS, on every replica: it needs no leader.
type Server struct {
	o        ServerOptions
	http     *http.Server
	address  atomic.Pointer[net.TCPAddr]
	draining atomic.Bool
}

// NewServer makes a server. It fails with ErrIncomplete where a part is missing.
func NewServer(o ServerOptions) (*Server, error) {
	if o.Gate == nil || o.TLS == nil || o.TLS.GetCertificate == nil || o.ServerName == "" || o.Roots == nil {
		return nil, fmt.Errorf("%w: a server needs Gate, TLS with GetCertificate, ServerName and Roots", ErrIncomplete)
	}
	s := &Server{o: withDefaults(o)}
	mux := http.NewServeMux()
	gate := s.lastCall(s.toClients(o.Gate))
	for _, path := range []string{Path, WarnPath, ExternalPath, ExternalWarnPath} {
		mux.Handle(path, gate)
	}
	s.http = &http.Server{
		Handler: mux, TLSConfig: serving(o.TLS, o.Clients), Protocols: protocols(),
		ReadHeaderTimeout: readHeaderTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes,
		ErrorLog: slog.NewLogLogger(logr.ToSlogHandler(o.Log), slog.LevelDebug),
	}
	return s, nil
}

func withDefaults(o ServerOptions) ServerOptions {
	if o.Address == "" {
		o.Address = DefaultAddress
	}
	if o.ShutdownTimeout == 0 {
		o.ShutdownTimeout = DefaultShutdownTimeout
	}
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	return o
}

// serving lets everybody shake hands, as the probe of readiness does, and looks at a
// certificate where one is shown.
func serving(base *tls.Config, clients *x509.CertPool) *tls.Config {
	c := base.Clone()
	if clients != nil {
		c.ClientCAs, c.ClientAuth = clients, tls.VerifyClientCertIfGiven
	}
	c.MinVersion = max(c.MinVersion, tls.VersionTLS12)
	return c
}

// toClients answers those alone who have shown a certificate of Clients.
func (s *Server) toClients(gate http.Handler) http.Handler {
	if s.o.Clients == nil {
		return gate
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hasClientCertificate(r) {
			gate.ServeHTTP(w, r)
			return
		}
		http.Error(w, "the admission webhook requires a client certificate: configure one in the AdmissionConfiguration of every API server", http.StatusForbidden)
	})
}

// hasClientCertificate reports whether the sender has shown a certificate that the server has verified.
func hasClientCertificate(r *http.Request) bool {
	return r.TLS != nil && len(r.TLS.VerifiedChains) > 0
}

func protocols() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	p.SetHTTP2(true)
	return p
}

// NeedLeaderElection tells the manager that every replica serves.
func (s *Server) NeedLeaderElection() bool { return false }

// Start serves until ctx ends, and then drains.
func (s *Server) Start(ctx context.Context) error {
	listener, err := s.listen(ctx)
	if err != nil {
		return fmt.Errorf("listen for admission reviews: %w", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.http.ServeTLS(listener, "", "") }()
	address, ok := listener.Addr().(*net.TCPAddr)
	if !ok {
		return errors.Join(fmt.Errorf("serve admission reviews: %s is not a TCP address", listener.Addr()), s.http.Close())
	}
	s.address.Store(address)
	select {
	case err := <-ended:
		return fmt.Errorf("serve admission reviews: %w", err)
	case <-ctx.Done():
		return s.drain(ended)
	}
}

func (s *Server) listen(ctx context.Context) (net.Listener, error) {
	if s.o.Listener != nil {
		return s.o.Listener, nil
	}
	return (&net.ListenConfig{}).Listen(ctx, "tcp", s.o.Address)
}

// drain stops without losing a request. API servers learn late that this replica
// is going: until the delay is over they are served as before, but each answer
// asks them to take the next review elsewhere. A connection is never closed
// before its answer, and an idle one not until the end, since a request might
// be under way on it.
func (s *Server) drain(ended <-chan error) error {
	s.draining.Store(true)
	select {
	case err := <-ended:
		return fmt.Errorf("serve admission reviews while draining: %w", err)
	case <-s.o.Clock.After(s.o.DrainDelay):
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.o.ShutdownTimeout)
	defer cancel()
	if err := s.http.Shutdown(ctx); err != nil {
		return fmt.Errorf("stop serving admission reviews: %w", errors.Join(err, s.http.Close()))
	}
	return nil
}

// lastCall makes every answer of a draining server the last of its connection
// (HTTP/2: a GOAWAY after the running streams).
func (s *Server) lastCall(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.draining.Load() {
			w.Header().Set("Connection", "close")
		}
		next.ServeHTTP(w, r)
	})
}
