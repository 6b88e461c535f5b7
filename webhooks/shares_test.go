package webhooks

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cel"
	"github.com/quorate/quorate/internal/kube"
)

// readingGate reads from an API server that calls before ahead of each empty list.
func readingGate(t *testing.T, before func(http.ResponseWriter, *http.Request)) *Gate {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		before(w, r)
		fmt.Fprint(w, `{"kind":"TalosMachineList","items":[]}`)
	}))
	t.Cleanup(api.Close)
	live, err := kube.NewLive(kube.Bound(&rest.Config{Host: api.URL}), v1alpha1.GroupVersion)
	if err != nil {
		t.Fatal(err)
	}
	f := newFixture(t)
	f.options.Judge = reading(t, "true", map[string]cel.LiveRead{"machines": machines})
	f.options.Live, f.options.Budget = live, time.Minute
	return f.gate(t)
}

func inNamespace(body []byte, namespace string) []byte {
	return []byte(strings.ReplaceAll(string(body), `"namespace":"ns"`, `"namespace":"`+namespace+`"`))
}

func TestWaitingReadsDoNotHoldUpOtherNamespaces(t *testing.T) {
	release := make(chan struct{})
	g := readingGate(t, func(_ http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/namespaces/slow/") {
			<-release
		}
	})
	g.inflight.wait = patience
	// These bodies would fill the room for small reviews many times over.
	body := inNamespace(padded(largeBody-2<<10), "slow")
	room := int(readingAtOnce/2/kube.Weight(body)) + 1
	answers := make(chan string, room+1)
	var all sync.WaitGroup
	defer all.Wait()
	defer close(release)
	for range room + 1 {
		all.Go(func() { answers <- send(g, "application/json", body).Body.String() })
	}
	const want = "too many reads are in progress for this namespace; nothing was changed, try again (live-read)"
	if got := <-answers; !strings.Contains(got, want) {
		t.Errorf("the review beyond the namespace's share got %s, want %s", got, want)
	}
	checkCode(t, "another namespace", g, inNamespace(padded(largeBody-2<<10), "shop"), http.StatusOK, `"allowed":true`)
}

func TestBurstOfOneNamespaceIsAnswered(t *testing.T) {
	const burst = 250
	g, body := readingGate(t, func(http.ResponseWriter, *http.Request) {}), typical(t)
	if weight := kube.Weight(body); burst*weight > readingAtOnce/2 {
		t.Errorf("%d reviews with a weight of %d do not fit a namespace's share", burst, weight)
	}
	g.inflight.wait = patience
	var all sync.WaitGroup
	for range burst {
		all.Go(func() { checkCode(t, "one of a burst", g, body, http.StatusOK, `"allowed":true`) })
	}
	all.Wait()
}

func TestLargeListIsRefusedWithARemedy(t *testing.T) {
	g := readingGate(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, strings.Repeat(" ", 9<<20)) })
	checkCode(t, "a large list", g, padded(1), http.StatusOK,
		"list talosmachines in ns: the response is too large: more than 8388608 bytes; nothing was changed, and retrying will not help until you delete or shrink the largest objects")
}

func TestLargeReviewsKeepTheirPlaceWhileTheyRead(t *testing.T) {
	arrived, release := make(chan struct{}), make(chan struct{})
	g := readingGate(t, func(_ http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/namespaces/large-") {
			arrived <- struct{}{}
			<-release
		}
	})
	body := []byte(strings.Replace(string(padded(1)), `"padding":"x"`, `"padding":[`+strings.Repeat(`{"a":0},`, 90_000)+`0]`, 1))
	var all sync.WaitGroup
	defer all.Wait()
	defer close(release)
	for i := range largeAtOnce {
		all.Go(func() { send(g, "application/json", inNamespace(body, fmt.Sprint("large-", i))) })
		select {
		case <-arrived:
		case <-time.After(time.Minute):
			t.Fatal("a large review did not read")
		}
	}
	checkCode(t, "another namespace", g, inNamespace(padded(1), "shop"), http.StatusOK, `"allowed":true`)
	if g.inflight.large.TryAcquire(1) {
		t.Error("one more large review can be decoded")
	}
}

// heavyLive also reads a list that takes more than half of what one verdict may keep.
type heavyLive struct {
	liveThrough
	bounded Live
}

func (l heavyLive) Get(ctx context.Context, resource, namespace, name string) (map[string]any, bool, error) {
	if _, err := l.bounded.List(ctx, "talosmachines", namespace); err != nil {
		return nil, false, err
	}
	return l.liveThrough.Get(ctx, resource, namespace, name)
}

func TestReadsBeforeAConflictDoNotCountAgainstTheNextAttempt(t *testing.T) {
	// Commas weigh 52 bytes each, and are cheap to decode inside a string.
	list := `{"kind":"TalosMachineList","items":[],"padding":"` + strings.Repeat(",", 30<<20/52) + `"}`
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, list)
	}))
	defer api.Close()
	bounded, err := kube.NewLive(kube.Bound(&rest.Config{Host: api.URL}), v1alpha1.GroupVersion)
	if err != nil {
		t.Fatal(err)
	}
	o := newOrders(t, 5, false)
	o.beforeLease = func(string) error {
		o.beforeLease = func(string) error { return nil }
		o.admits(readyPod(1))
		return nil
	}
	g := gateOver(t, o.options, o, o.now)
	g.live = heavyLive{liveThrough{reader: o}, bounded}
	if response := askToDelete(t.Context(), t, g, Path, readyPod(0), false); !response.Allowed {
		t.Errorf("the deletion is refused: %s", response.Result.Message)
	}
}
