package kube

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/quorate/quorate/internal/base/dial"
)

func boundedLive(t *testing.T, h http.HandlerFunc) *Live {
	t.Helper()
	l, err := NewLive(Bound(server(t, h)), version)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// item is an object with so many labels.
func item(namespace, name string, labels int) string {
	keys := make([]string, labels)
	for i := range keys {
		keys[i] = fmt.Sprintf(`"l%05d":""`, i)
	}
	return fmt.Sprintf(`{"metadata":{"namespace":%q,"name":%q,"labels":{%s}}}`, namespace, name, strings.Join(keys, ","))
}

// listOf serves items with limits, continue tokens and excluded namespaces, and counts the items that it sends.
func listOf(items []string, sent *int) http.HandlerFunc {
	var mu sync.Mutex
	return func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		next, _ := strconv.Atoi(query.Get("continue"))
		limit, _ := strconv.Atoi(query.Get("limit"))
		var page []string
		for ; next < len(items) && (limit == 0 || len(page) < limit); next++ {
			if namespace := strings.SplitN(items[next], `"`, 7)[5]; !slices.Contains(strings.Split(query.Get("fieldSelector"), ","), "metadata.namespace!="+namespace) {
				page = append(page, items[next])
			}
		}
		token := ""
		if next < len(items) {
			token = strconv.Itoa(next)
		}
		mu.Lock()
		*sent += len(page)
		mu.Unlock()
		answer(200, fmt.Sprintf(`{"apiVersion":"v1","kind":"PodList","metadata":{"continue":%q},"items":[%s]}`, token, strings.Join(page, ",")))(w, r)
	}
}

func TestResponsesAreBounded(t *testing.T) {
	for _, c := range []struct {
		path, selector string
		size           int
		want           error
	}{
		{"/api/v1/namespaces/shop/pods", "a=b", maxSelected / 2, nil},
		{"/api/v1/namespaces/shop/pods", "a=b", maxSelected, dial.ErrTooLong},
		{"/api/v1/namespaces/shop/pods", "", maxSelected, nil},
		{"/api/v1/namespaces/shop/pods", "", maxListed, dial.ErrTooLong},
		{"/api/v1/pods", "", maxListed, dial.ErrTooLong},
		{"/proxy/apis/quorate.dev/v1alpha1/etcds", "", maxListed, dial.ErrTooLong},
		{"/apis/quorate.dev/v1alpha1/namespaces/api/etcds/a", "", maxObject / 4, nil},
		{"/apis/quorate.dev/v1alpha1/namespaces/api/etcds/a", "", maxObject / 2, dial.ErrTooLong},
		{"/apis/coordination.k8s.io/v1/namespaces/shop/leases/a" + ReservationsSuffix, "", maxObject / 2, dial.ErrTooLong},
		{"/apis/coordination.k8s.io/v1/namespaces/quorate-system/leases/quorate-controllers", "", maxObject / 2, nil},
		{"/api/v1/namespaces/shop", "", maxObject / 2, dial.ErrTooLong},
		{"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/etcds.quorate.dev", "", maxObject, nil},
		{"/apis/quorate.dev/v1alpha1/admissionrules", "", maxListed, nil},
		{"/apis/quorate.dev/v1alpha1", "", maxListed, nil},
	} {
		request := kubernetes.NewForConfigOrDie(Bound(server(t, answer(200, "{}"+strings.Repeat(" ", c.size))))).CoreV1().RESTClient().Get().AbsPath(c.path)
		if c.selector != "" {
			request.Param("labelSelector", c.selector)
		}
		if _, err := request.DoRaw(t.Context()); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestPagesOfAListCountTogether(t *testing.T) {
	l := boundedLive(t, listOf(slices.Repeat([]string{item("shop", "a", 300)}, 6*pageSize), new(int)))
	hold := &Hold{Context: t.Context()}
	defer hold.Release()
	const want = "list v1/pods in shop: the response is too large: these objects would take more than 48 MiB of memory"
	if _, err := l.List(hold, "v1/pods", "shop"); text(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if _, err := l.List(t.Context(), "v1/pods", "shop"); text(err) != want {
		t.Errorf("without a hold: got %v, want %s", err, want)
	}
}

func TestLargePagesShrink(t *testing.T) {
	small := slices.Repeat([]string{item("shop", "small", 1)}, 100)
	items := slices.Concat(slices.Repeat([]string{item("heavy", "large", 50_000)}, 4), []string{item("heavy", "larger than a page", 150_000)}, small)
	pods := kubernetes.NewForConfigOrDie(unthrottled(Bound(server(t, listOf(items, new(int)))))).CoreV1().Pods("")
	var sizes []int
	listed := 0
	for options := (metav1.ListOptions{Limit: 16}); sizes == nil || options.Continue != ""; {
		page, err := pods.List(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(slices.DeleteFunc(slices.Clone(page.Items), func(p corev1.Pod) bool { return p.Namespace != "heavy" })); n > 2 {
			t.Errorf("a page has %d large objects", n)
		}
		sizes, listed, options.Continue = append(sizes, len(page.Items)), listed+len(page.Items), page.Continue
	}
	if listed != len(items) || !slices.Contains(sizes, 16) {
		t.Errorf("got pages of %v, want all %d objects and full pages after the large ones", sizes, len(items))
	}
}

func TestOneNamespaceCannotTakeAllPlaces(t *testing.T) {
	for name, c := range map[string]struct {
		labels, room int
	}{"small": {1, places / 2}, "large": {20_000, 2}} {
		sent := 0
		l := boundedLive(t, listOf([]string{item("any", "a", c.labels)}, &sent))
		read := func(namespace string, patience time.Duration) (*Hold, error) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			hold := &Hold{Context: ctx}
			_, err := l.List(hold, "v1/pods", namespace)
			return hold, err
		}
		var last *Hold
		for range c.room {
			var err error
			if last, err = read("busy", time.Minute); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		refused, err := read("busy", 500*time.Millisecond)
		if refused.Release(); !errors.Is(err, ErrBusy) || sent != c.room {
			t.Errorf("%s: one too many: got %v after %d responses, want ErrBusy without a request", name, err, sent)
		}
		other, err := read("shop", time.Minute)
		if other.Release(); err != nil {
			t.Errorf("%s: another namespace: %v", name, err)
		}
		last.Release()
		if _, err := read("busy", time.Minute); err != nil {
			t.Errorf("%s: after a release: %v", name, err)
		}
	}
}

func TestSharesLeaveRoom(t *testing.T) {
	s, got := NewShares(32), map[string]int{}
	for _, namespace := range []string{"a", "b", "c", "d"} {
		for s.TryAcquire(namespace, 1) {
			got[namespace]++
		}
	}
	if want := "map[a:16 b:8 c:4 d:2]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestSharesServeEveryWaiter(t *testing.T) {
	s := NewShares(3)
	var all sync.WaitGroup
	for i := range 200 {
		all.Go(func() {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if i%4 == 0 {
				cancel()
			}
			if namespace := fmt.Sprint(i % 3); s.Acquire(ctx, namespace, 1) {
				s.Release(namespace, 1)
			} else if ctx.Err() == nil {
				t.Error("a waiter gave up")
			}
		})
	}
	if all.Wait(); s.free != 3 || len(s.held)+len(s.waiting) > 0 {
		t.Errorf("%d of 3 are free; held: %v", s.free, s.held)
	}
}

// canceling fails each request at its deadline, with the error that http.Client.Timeout can cause.
type canceling struct{ limits *[]string }

func (c canceling) RoundTrip(r *http.Request) (*http.Response, error) {
	*c.limits = append(*c.limits, r.URL.Query().Get("limit"))
	<-r.Context().Done()
	return nil, errors.New("net/http: request canceled")
}

func TestSlowPagesShrink(t *testing.T) {
	var asked []string
	config := Bound(server(t, answer(200, "{}")))
	api := http.Client{Transport: config.WrapTransport(canceling{&asked}), Timeout: 10 * time.Millisecond}
	for range 2 {
		if response, err := api.Get(config.Host + "/api/v1/pods?limit=100"); err == nil {
			t.Fatal("got a response", response.Body.Close())
		}
	}
	if want := []string{"100", "25"}; !slices.Equal(asked, want) {
		t.Errorf("got the limits %q, want %q", asked, want)
	}
}
