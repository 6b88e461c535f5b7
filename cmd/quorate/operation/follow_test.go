package operation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/operate"
)

// stage is what an API server says, and can be changed while it runs.
type stage struct {
	mu   sync.Mutex
	says func(w http.ResponseWriter)
}

func (s *stage) set(says func(w http.ResponseWriter)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.says = says
}

func (s *stage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.URL.Path != "/apis/quorate.dev/v1alpha1/namespaces/default/talosoperations/rewind" {
		http.Error(w, r.URL.Path, http.StatusTeapot)
		return
	}
	s.says(w)
}

// away breaks the connection off, as a server that dies does.
func away(http.ResponseWriter) { panic(http.ErrAbortHandler) }

func absent(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusNotFound)
	_ = json.NewEncoder(w).Encode(metav1.Status{TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: "Failure", Reason: metav1.StatusReasonNotFound, Code: http.StatusNotFound})
}

func unavailable(w http.ResponseWriter) { http.Error(w, "starting", http.StatusServiceUnavailable) }

func operationAt(phase v1alpha1.OperationPhase, step v1alpha1.RestoreStep, message string) *v1alpha1.TalosOperation {
	return &v1alpha1.TalosOperation{
		TypeMeta:   metav1.TypeMeta{APIVersion: "quorate.dev/v1alpha1", Kind: "TalosOperation"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "rewind"},
		Status:     v1alpha1.TalosOperationStatus{Phase: phase, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: step, Message: message}},
	}
}

func shows(op *v1alpha1.TalosOperation) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(op)
	}
}

// played follows over three API servers on one port, in a time of its own: turn is
// called each time that the follower waits, with the time since the beginning.
type played struct {
	*operate.Follower
	progress *Progress
	stages   []*stage
	port     string
	out      bytes.Buffer
	clock    time.Time
	began    time.Time
	turn     func(p *played, elapsed time.Duration)
}

func play(t *testing.T, turn func(p *played, elapsed time.Duration)) *played {
	t.Helper()
	ca := newAuthority(t)
	p := &played{stages: []*stage{{}, {}, {}}, began: time.Date(2030, 1, 2, 15, 0, 0, 0, time.UTC), turn: turn}
	p.clock = p.began
	_, p.port = ca.serves(t, "127.0.0.1:0", p.stages[0].ServeHTTP, "127.0.0.1")
	// The second one has a certificate that does not name the server of the kubeconfig.
	ca.serves(t, "127.0.0.2:"+p.port, p.stages[1].ServeHTTP, "127.0.0.2")
	ca.serves(t, "127.0.0.3:"+p.port, p.stages[2].ServeHTTP, "127.0.0.3", "127.0.0.1")
	config := &rest.Config{Host: "https://127.0.0.1:" + p.port, TLSClientConfig: rest.TLSClientConfig{CAData: ca.pem}}
	servers, why, err := operate.NewServers(config, []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"})
	if err != nil || why != "" || len(servers) != 3 {
		t.Fatalf("%d servers, %q, %v", len(servers), why, err)
	}
	now := func() time.Time { return p.clock }
	p.progress = NewProgress(&p.out, now)
	p.Follower = &operate.Follower{Sources: operate.Sources{Servers: servers, OfflineCommand: "quorate restore talos-offline"}, Display: p.progress, Patience: operate.SilenceLimit, Now: now,
		Wait: func(ctx context.Context, d time.Duration) error {
			p.clock = p.clock.Add(d)
			if p.clock.Sub(p.began) > 5*time.Hour {
				return errors.New("the test goes on for ever")
			}
			p.turn(p, p.clock.Sub(p.began))
			return ctx.Err()
		}}
	return p
}

func (p *played) follow(ctx context.Context) (*v1alpha1.TalosOperation, error) {
	return p.Follow(ctx, operationAt(v1alpha1.PhasePending, "", ""))
}

// text is what was shown, with ports, times and what a system says of a connection left out.
func (p *played) text() string {
	lines := strings.Split(strings.ReplaceAll(p.out.String(), ":"+p.port, ""), "\n")
	for i, l := range lines {
		if before, _, ok := strings.Cut(l, " is unavailable: "); ok {
			l = before + " is unavailable"
		}
		if len(l) > 9 && l[2] == ':' {
			l = l[9:]
		}
		lines[i] = l
	}
	return strings.Join(lines, "\n")
}

// The kubeconfig's server dies, the second proves to be somebody else, the third answers,
// first without the operation.
//
// covers: C-40
func TestFollowFailsOver(t *testing.T) {
	p := play(t, func(p *played, elapsed time.Duration) {
		switch {
		case elapsed < 4*time.Second:
		case elapsed < 40*time.Second:
			p.stages[0].set(away)
		case elapsed < 60*time.Second:
			p.stages[2].set(absent)
		case elapsed < 70*time.Second:
			p.stages[2].set(shows(operationAt(v1alpha1.PhaseRunning, v1alpha1.StepRejoining, "cp-b has not rejoined")))
		default:
			p.stages[2].set(shows(operationAt(v1alpha1.PhaseCompleted, v1alpha1.StepReconciling, "all machines are Ready")))
		}
	})
	p.stages[0].set(shows(operationAt(v1alpha1.PhaseRunning, v1alpha1.StepWiping, "cp-a is rebooting")))
	p.stages[1].set(shows(operationAt(v1alpha1.PhaseCompleted, "", "this server is another one's")))
	p.stages[2].set(unavailable)
	op, err := p.follow(t.Context())
	if err != nil || op.Status.Phase != v1alpha1.PhaseCompleted || op.Status.EtcdRestore.Message != "all machines are Ready" {
		t.Fatalf("%v, %+v", err, op)
	}
	got := p.text()
	for _, want := range []string{
		"Running Wiping: cp-a is rebooting\nAPI server https://127.0.0.1 is unavailable\ntrying API server https://127.0.0.2\ntrying API server https://127.0.0.3\nThe Kubernetes API is down, as expected while etcd is restored. No action is needed.\n",
		"No action is needed.\nAPI server https://127.0.0.3 responded\n",
		"which is not in the restored snapshot. No action is needed.\n",
		"Running Rejoining: cp-b has not rejoined\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no\n%s\nin\n%s", want, got)
		}
	}
	if strings.Contains(got, "127.0.0.2 responded") {
		t.Errorf("a server with another's certificate was believed:\n%s", got)
	}
}

// The operation may be missing for just under fifteen minutes, counted anew each time.
//
// covers: C-40
func TestFollowMissing(t *testing.T) {
	almost := operate.MissingLimit - 3*time.Second
	p := play(t, func(p *played, elapsed time.Duration) {
		if again := elapsed - almost; again > 0 && again < 5*time.Second {
			p.stages[0].set(shows(operationAt(v1alpha1.PhaseRunning, v1alpha1.StepRejoining, "")))
		} else {
			p.stages[0].set(absent)
		}
	})
	p.stages[0].set(absent)
	_, err := p.follow(t.Context())
	const want = "the controller has not resumed the restore: the Kubernetes API is available, but operation rewind has been missing for 15m0s. Check the manager's logs (kubectl -n quorate-system logs deploy/quorate-manager). If the manager cannot finish the restore, run: quorate restore talos-offline"
	if !errors.Is(err, operate.ErrNotResumed) || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
	if elapsed := p.clock.Sub(p.began); elapsed < almost+operate.MissingLimit || elapsed > almost+operate.MissingLimit+10*time.Second {
		t.Errorf("it gave up after %s", elapsed)
	}
}

// Time in which no API server answers is not time in which one answers that the operation
// is missing.
//
// covers: C-40
func TestFollowMissingIsOnlyWhatIsAnswered(t *testing.T) {
	silence := operate.MissingLimit + 5*time.Minute
	var back time.Duration // when it answered again
	p := play(t, func(p *played, elapsed time.Duration) {
		switch {
		case elapsed >= time.Minute && elapsed < time.Minute+silence:
			p.stages[0].set(away)
		default:
			p.stages[0].set(absent)
		}
		if elapsed >= time.Minute+silence && back == 0 {
			back = elapsed
		}
	})
	p.stages[0].set(absent)
	p.stages[1].set(away)
	p.stages[2].set(away)
	_, err := p.follow(t.Context())
	if !errors.Is(err, operate.ErrNotResumed) {
		t.Errorf("got %v", err)
	}
	if elapsed := p.clock.Sub(p.began); elapsed < back+operate.MissingLimit || elapsed > back+operate.MissingLimit+time.Minute {
		t.Errorf("it gave up after %s, and the API was back after %s", elapsed, back)
	}
}

// Nobody answers any more: bounded, with the pauses growing.
func TestFollowSilence(t *testing.T) {
	asked := 0
	p := play(t, func(*played, time.Duration) { asked++ })
	for _, s := range p.stages {
		s.set(away)
	}
	_, err := p.follow(t.Context())
	if !errors.Is(err, operate.ErrSilence) || !strings.HasPrefix(err.Error(), "no API server has responded since 2030-01-02T15:00:00Z (") || !strings.HasSuffix(err.Error(), "). To continue without the Kubernetes API, run: quorate restore talos-offline") {
		t.Errorf("got %v", err)
	}
	if elapsed := p.clock.Sub(p.began); elapsed < operate.SilenceLimit || elapsed > operate.SilenceLimit+time.Minute || asked > int(operate.UsualOutage/operate.PollInterval+operate.SilenceLimit/operate.SlowPollInterval) {
		t.Errorf("asked %d times in %s", asked, elapsed)
	}
}

// A pause is an end, and so is a person who stops looking.
func TestFollowEnds(t *testing.T) {
	p := play(t, func(*played, time.Duration) {})
	paused := operationAt(v1alpha1.PhasePaused, v1alpha1.StepRecovering, "")
	paused.Status.FailureReason = "60 minutes have passed"
	p.stages[0].set(shows(paused))
	op, err := p.follow(t.Context())
	if err != nil || Ending(op) == nil || Ending(op).Error() != "the operation is paused: 60 minutes have passed" {
		t.Errorf("%v, %v", err, Ending(op))
	}
	ctx, cancel := context.WithCancel(t.Context())
	p = play(t, func(*played, time.Duration) { cancel() })
	p.stages[0].set(absent)
	if _, err := p.follow(ctx); !errors.Is(err, context.Canceled) || !strings.HasPrefix(err.Error(), "stopped watching operation rewind, which continues to run: ") {
		t.Errorf("got %v", err)
	}
}

// A name that the kubeconfig sets stays the one that is verified.
func TestRingKeepsTheServerName(t *testing.T) {
	ca := newAuthority(t)
	answer := shows(operationAt(v1alpha1.PhaseRunning, "", ""))
	_, port := ca.serves(t, "127.0.0.1:0", func(w http.ResponseWriter, _ *http.Request) { answer(w) }, "192.0.2.9")
	ca.serves(t, "127.0.0.2:"+port, func(w http.ResponseWriter, _ *http.Request) { answer(w) }, "192.0.2.9")
	config := &rest.Config{Host: "https://127.0.0.1:" + port, TLSClientConfig: rest.TLSClientConfig{CAData: ca.pem, ServerName: "192.0.2.9"}}
	servers, _, err := operate.NewServers(config, []string{"127.0.0.2"})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		if _, err := s.Get(t.Context(), types.NamespacedName{Namespace: "default", Name: "rewind"}); err != nil {
			t.Errorf("%s: %v", s.URL, err)
		}
	}
}
