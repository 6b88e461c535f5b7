package azurite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/storetest"
	"github.com/quorate/quorate/test/harness/s3"
)

var (
	server *Server
	// folders counts the container's folders, so that each test has its own.
	folders atomic.Int64
)

// blockSize is that of the product's uploads.
const blockSize = 8 << 20

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "quorate-azurite-")
	if err == nil {
		server, err = Start(context.Background(), dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	defer func() { _ = server.Stop() }()
	return m.Run()
}

func options() store.Options { return server.Options(fmt.Sprintf("of-test/%d", folders.Add(1))) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, o store.Options) store.Store {
	t.Helper()
	s, err := store.New(o)
	must(t, err)
	return s
}

// proxied returns a store behind a proxy with TLS, and the same store without it.
func proxied(t *testing.T) (_ *s3.Proxy, behind, direct store.Store) {
	t.Helper()
	p, err := s3.NewProxy(server.Origin, true)
	must(t, err)
	t.Cleanup(p.Close)
	o := options()
	direct = open(t, o)
	o.Endpoint, o.CA, o.Backoff, o.Attempts = p.URL+"/"+Account, p.CA, 20*time.Millisecond, 3
	return p, open(t, o), direct
}

// first applies a fault to the first request that has a text in its method or URL.
func first(text string, f s3.Fault) func(*http.Request) s3.Fault {
	return func(r *http.Request) (now s3.Fault) {
		if strings.Contains(r.Method+" "+r.URL.String(), text) {
			now, f = f, s3.Fault{}
		}
		return now
	}
}

func put(t *testing.T, s store.Store, name string, content []byte) {
	t.Helper()
	_, err := s.Put(t.Context(), name, bytes.NewReader(content))
	must(t, err)
}

func read(t *testing.T, s store.Store, name string) ([]byte, error) {
	t.Helper()
	r, _, err := s.Get(t.Context(), name)
	must(t, err)
	defer r.Close()
	return io.ReadAll(r)
}

func has(t *testing.T, s store.Store, want []byte) {
	t.Helper()
	if got, err := read(t, s, "a"); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes (%.10q), want %d (%.10q): %v", len(got), got, len(want), want, err)
	}
}

func filled(c byte, size int) []byte { return bytes.Repeat([]byte{c}, size) }

// step is a reader that calls a function when it is reached.
type step func()

func (s step) Read([]byte) (int, error) {
	s()
	return 0, io.EOF
}

func TestContract(t *testing.T) {
	storetest.Contract(t, func(t *testing.T) store.Store { return open(t, options()) })
}

func TestConditionOfAnUpload(t *testing.T) {
	for _, size := range []int{storetest.ShortUpload, storetest.LongUpload} {
		if !storetest.KeepsAFasterUpload(t, open(t, options()), size) {
			t.Errorf("an upload of %d bytes has replaced another writer's object", size)
		}
	}
}

// A container that is missing is not an empty one: a marker would be overlooked.
func TestRefusalIsNoAbsence(t *testing.T) {
	for _, c := range []struct {
		edit func(*store.Options)
		is   error
		want string
	}{
		{func(o *store.Options) { o.Bucket = "elsewhere" }, store.ErrSettings, "container elsewhere does not exist; create it or correct spec.objectStore.bucket"},
		{func(o *store.Options) { o.AccountKey = "d3Jvbmc=" }, store.ErrDenied,
			"access denied: HTTP 403 AuthorizationFailure: check the account's name and key, the storage account's firewall, and this machine's clock"},
	} {
		o := options()
		c.edit(&o)
		s, ctx := open(t, o), t.Context()
		errs := map[string]error{"delete": s.Delete(ctx, "a"), "remove": s.Remove(ctx, "a", "v"), "probe": s.Probe(ctx), "list": nil}
		_, _, errs["get"] = s.Get(ctx, "a")
		_, errs["stat"] = s.Stat(ctx, "a")
		_, errs["put"] = s.Put(ctx, "a", strings.NewReader("x"))
		_, errs["create"] = s.Create(ctx, "a", nil)
		_, errs["replace"] = s.Replace(ctx, "a", nil, "v")
		for _, err := range s.List(ctx, "") {
			errs["list"] = err
		}
		for call, err := range errs {
			if !errors.Is(err, c.is) || errors.Is(err, store.ErrNotFound) || store.Cause(err) != c.want {
				t.Errorf("%s: %v, want %s", call, err, c.want)
			}
		}
	}
}

func TestEmptyVersionMatchesNothing(t *testing.T) {
	s := open(t, options())
	put(t, s, "a", []byte("x"))
	_, replace := s.Replace(t.Context(), "a", nil, "")
	if remove := s.Remove(t.Context(), "a", ""); !errors.Is(replace, store.ErrChanged) || !errors.Is(remove, store.ErrChanged) {
		t.Errorf("replace: %v; remove: %v", replace, remove)
	}
	has(t, s, []byte("x"))
}

func TestListingHasEveryPageOfOneFolder(t *testing.T) {
	o := options()
	o.Prefix += "/ü%2F+&"
	inner, beside := o, o
	inner.Prefix, beside.Prefix = o.Prefix+"/inner", o.Prefix+"0"
	put(t, open(t, inner), "a", nil)
	put(t, open(t, beside), "a", nil)
	s := open(t, o)
	var want, got []string
	for i := range 501 {
		want = append(want, fmt.Sprintf("%03d", i))
		put(t, s, want[i], nil)
	}
	for info, err := range s.List(t.Context(), "") {
		must(t, err)
		got = append(got, info.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("listed %d objects: %v", len(got), got)
	}
}

func TestLostResponseOfAWrite(t *testing.T) {
	p, s, direct := proxied(t)
	ctx, lost := t.Context(), s3.Fault{Lost: true}
	p.Set(first("PUT", lost))
	v, err := s.Create(ctx, "a", []byte("one"))
	must(t, err)
	p.Set(first("PUT", lost))
	v, err = s.Replace(ctx, "a", []byte("two"), v)
	must(t, err)
	has(t, direct, []byte("two"))
	p.Set(first("DELETE", lost))
	must(t, s.Remove(ctx, "a", v))

	// Who cannot find out must not report that somebody else won.
	loseFirst := first("PUT", lost)
	p.Set(func(r *http.Request) s3.Fault {
		f := loseFirst(r)
		f.Away = r.Method == http.MethodHead
		return f
	})
	if _, err := s.Create(ctx, "a", nil); !errors.Is(err, store.ErrUnreachable) || errors.Is(err, store.ErrExists) {
		t.Errorf("create: %v", err)
	}

	p.Set(func(r *http.Request) s3.Fault { return s3.Fault{Lost: r.URL.Query().Get("comp") == "blocklist"} })
	put(t, s, "a", filled('x', blockSize+1))
	has(t, direct, filled('x', blockSize+1))
}

func TestBrokenDownload(t *testing.T) {
	p, s, direct := proxied(t)
	content := append(filled('x', 1<<20), filled('y', 1<<20)...)
	put(t, direct, "a", content)
	p.Set(func(*http.Request) s3.Fault { return s3.Fault{Cut: 700 << 10} })
	has(t, s, content)
	if seen := p.Seen(); len(seen) < 3 {
		t.Errorf("requests: %q", seen)
	}

	p.Set(first("GET", s3.Fault{Cut: 700 << 10}))
	r, _, err := s.Get(t.Context(), "a")
	must(t, err)
	defer r.Close()
	put(t, direct, "a", filled('z', len(content)))
	if got, err := io.ReadAll(r); !errors.Is(err, store.ErrChanged) || bytes.ContainsRune(got, 'z') {
		t.Errorf("read %d bytes of an object that was replaced: %v", len(got), err)
	}
}

func TestTwoWritersOfOneName(t *testing.T) {
	p, s, _ := proxied(t)
	errBroken := errors.New("broken")
	ours, theirs := filled('x', blockSize), filled('y', blockSize+1)

	// Their failure in the middle of our upload does not take our blocks with it.
	_, err := s.Put(t.Context(), "a", io.MultiReader(bytes.NewReader(ours), step(func() {
		if _, err := s.Put(t.Context(), "a", io.MultiReader(bytes.NewReader(theirs), iotest.ErrReader(errBroken))); !errors.Is(err, errBroken) {
			t.Errorf("their put: %v", err)
		}
	})))
	must(t, err)
	has(t, s, ours)
	// Azurite keeps the blocks of a deleted name, so the content alone does not show it.
	if seen := p.Seen(); slices.ContainsFunc(seen, func(r string) bool { return strings.HasPrefix(r, http.MethodDelete) }) {
		t.Errorf("requests: %q", seen)
	}

	// Their success ends ours, and their object stays whole.
	_, err = s.Put(t.Context(), "a", io.MultiReader(bytes.NewReader(ours), step(func() { put(t, s, "a", theirs) })))
	if !errors.Is(err, store.ErrChanged) {
		t.Errorf("our put: %v", err)
	}
	has(t, s, theirs)
}

func TestInterruptedUploadLeavesNoBlocks(t *testing.T) {
	o := options()
	staged := func() int {
		page, err := server.Client.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{
			Prefix: new(o.Prefix + "/"), Include: container.ListBlobsInclude{UncommittedBlobs: true},
		}).NextPage(t.Context())
		must(t, err)
		return len(page.Segment.BlobItems)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	during := 0
	_, err := open(t, o).Put(ctx, "a", io.MultiReader(bytes.NewReader(filled('x', blockSize)), step(func() { during = staged(); cancel() })))
	if after := staged(); !errors.Is(err, context.Canceled) || during != 1 || after != 0 {
		t.Errorf("%v; %d blobs during the upload, and %d after it", err, during, after)
	}
}

func TestCleanupKeepsAnObjectWrittenMeanwhile(t *testing.T) {
	p, s, direct := proxied(t)
	var written error
	p.Set(func(r *http.Request) s3.Fault {
		if r.Method == http.MethodDelete {
			_, written = direct.Put(t.Context(), "a", strings.NewReader("theirs"))
		}
		return s3.Fault{}
	})
	if _, err := s.Put(t.Context(), "a", io.MultiReader(bytes.NewReader(filled('x', blockSize)), iotest.ErrReader(io.ErrUnexpectedEOF))); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("put: %v", err)
	}
	p.Set(nil)
	must(t, written)
	has(t, direct, []byte("theirs"))
}

func TestLinkReadsOneBlob(t *testing.T) {
	s := open(t, options())
	put(t, s, "a", []byte("content"))
	put(t, s, "b", []byte("another"))
	link, err := store.LinkTo(t.Context(), s, "a", time.Hour)
	must(t, err)
	r, err := link.Open(t.Context())
	must(t, err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != "content" {
		t.Errorf("read %q: %v", got, err)
	}
	expired, err := store.LinkTo(t.Context(), s, "a", -time.Hour)
	must(t, err)
	for name, l := range map[string]store.Link{"another blob": {URL: strings.Replace(link.URL, "a?", "b?", 1)}, "expired": expired} {
		if _, err := l.Open(t.Context()); err == nil || err.Error() != "request rejected: HTTP status 403" {
			t.Errorf("%s: %v", name, err)
		}
	}
}
