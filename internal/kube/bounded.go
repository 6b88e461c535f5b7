package kube

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/dial"
)

// Limits of one response, in bytes.
const (
	// maxSelected is for a list by labels, such as the pods of one Etcd.
	maxSelected = 2 << 20
	maxListed   = 8 << 20
)

// Limits of one response, by its Weight.
const (
	// maxObject is about 40 times an Etcd, and three times a backup that lists 500 snapshots.
	maxObject = 3 << 20
	maxPage   = 8 << 20
)

// Weight estimates the memory that JSON takes while it is decoded to maps, in bytes. The weights of
// a text's parts add up, so it can be weighed while it arrives.
func Weight(text []byte) int64 {
	count := func(mark string) int { return bytes.Count(text, []byte(mark)) }
	return int64(2*len(text) + 50*(count(",")+count("[")+count("{")) + 300*count(`{"`))
}

// MayBeOversized is false for an object that is well within the limit of a read. The margin is for the
// differences between its encoding here and in the API server's response.
func MayBeOversized(object any) bool {
	text, err := json.Marshal(object)
	return err != nil || Weight(text) > maxObject/2
}

func tooHeavy(what string, most int64) error {
	return fmt.Errorf("%w: %s would take more than %d MiB of memory", dial.ErrTooLong, what, most>>20)
}

// Bound returns a configuration whose clients share the limits on reading. Each response is limited in
// size, and each namespace has a share of the reads in progress. A read that exceeds a limit fails with
// dial.ErrTooLong or ErrBusy, except that a page comes with fewer items instead. Watches are not
// limited, because they are decoded one object at a time.
func Bound(config *rest.Config) *rest.Config {
	shared := &limits{places: NewShares(places), large: NewShares(largePlaces)}
	config = rest.CopyConfig(config)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { return boundedReads{next, shared} })
	return config
}

type essentialKey struct{}

// Essential marks reads that all namespaces depend on, and that the owner of the objects must not be able
// to fail. They use the share of the lists across namespaces, and one object can have any weight, as it
// can in a page. The caller must not keep the object.
func Essential(ctx context.Context) context.Context {
	return context.WithValue(ctx, essentialKey{}, true)
}

// IsEssential reports whether a context comes from [Essential].
func IsEssential(ctx context.Context) bool { return ctx.Value(essentialKey{}) != nil }

type limits struct {
	places, large *Shares
	// pageSizes has an int64 for the path of each list whose last pages were too large.
	pageSizes sync.Map
	// lately has the sources that gave a response above smallHold within largeFor.
	lately sync.Map
}

// largeFor is how long reads from a source take a large place first, and not only once their response has
// arrived. That spares the API server from encoding many large responses at once.
const largeFor = 10 * time.Second

// source is the objects or the lists of a resource in a namespace.
type source struct {
	namespace, resource string
	isList              bool
}

func (l *limits) noteLarge(s source) {
	latest := new(time.Now())
	l.lately.Store(s, latest)
	time.AfterFunc(largeFor, func() { l.lately.CompareAndDelete(s, latest) })
}

type boundedReads struct {
	next http.RoundTripper
	*limits
}

// WrappedRoundTripper lets client-go find the transport within.
func (b boundedReads) WrappedRoundTripper() http.RoundTripper { return b.next }

// target is what a request reads. A list across namespaces has the empty namespace's share.
type target struct {
	source
	// bytes and weight limit the response.
	bytes, weight int64
}

// targetOf reports false for a request that reads nothing of a tenant.
func targetOf(r *http.Request) (t target, isBounded bool) {
	// A proxy can add a prefix to the path.
	var parts []string
	for all := strings.Split(r.URL.Path, "/"); len(all) > 2 && parts == nil; all = all[1:] {
		switch all[0] {
		case "api":
			parts = all[2:]
		case "apis":
			parts = all[3:]
		}
	}
	query := r.URL.Query()
	if r.Method != http.MethodGet || query.Has("watch") || len(parts) == 0 {
		return t, false
	}
	if parts[0] == "namespaces" && len(parts) > 1 {
		if t.namespace = parts[1]; len(parts) > 2 {
			parts = parts[2:]
		}
	}
	t.resource, t.isList, t.bytes, t.weight = parts[0], len(parts) == 1, maxListed, maxHold
	switch {
	case t.resource == v1alpha1.ResourceAdmissionRules, !t.isList && t.namespace == "":
		return t, false // Only administrators write these.
	case !t.isList && t.resource == "leases" && !strings.HasSuffix(parts[1], ReservationsSuffix):
		return t, false // The leader must not lose its lease while it waits behind other reads.
	case !t.isList:
		t.weight = maxObject
	case query.Has("labelSelector") && t.namespace != "":
		t.bytes = maxSelected
	}
	return t, true
}

// weigh returns the weight of a part of the response. Protobuf decodes to structs, which take less than maps.
func (t target) weigh(header http.Header, part []byte) int64 {
	switch {
	case !strings.Contains(header.Get("Content-Type"), "protobuf"):
		return Weight(part)
	case t.resource == "secrets": // Their data can have 1 MiB, and does not grow when it is decoded.
		return 2 * int64(len(part))
	}
	return 5 * int64(len(part))
}

// RoundTrip implements http.RoundTripper.
func (b boundedReads) RoundTrip(r *http.Request) (*http.Response, error) {
	t, isBounded := targetOf(r)
	if !isBounded {
		return b.next.RoundTrip(r)
	}
	share := t.namespace
	if IsEssential(r.Context()) {
		if share = ""; !t.isList {
			t.weight = math.MaxInt64
		}
	}
	hold, isHeld := r.Context().Value(holdKey{}).(*Hold)
	if !isHeld {
		hold = &Hold{}
		defer hold.Release()
	}
	if err := hold.enter(r.Context(), b.limits, share); err != nil {
		return nil, err
	}
	if size, _ := strconv.ParseInt(r.URL.Query().Get("limit"), 10, 64); size > 0 && t.isList && !isHeld {
		return b.readPage(r, t, hold, size)
	}
	return b.read(r, t, hold)
}

// readPage asks for fewer items until the page fits, so that no object can end a list for everybody.
// The API allows a page to be shorter than its limit.
func (b boundedReads) readPage(r *http.Request, t target, hold *Hold, wanted int64) (*http.Response, error) {
	size := wanted
	if last, ok := b.pageSizes.Load(r.URL.Path); ok {
		size = min(size, last.(int64))
	}
	for t.bytes, t.weight = maxListed, maxPage; ; {
		if size == 1 {
			t.weight = math.MaxInt64
		}
		page, query := r.Clone(r.Context()), r.URL.Query()
		query.Set("limit", strconv.FormatInt(size, 10))
		page.URL.RawQuery = query.Encode()
		response, err := b.read(page, t, hold)
		isTooLong := errors.Is(err, dial.ErrTooLong)
		// The error does not tell, because http.Client.Timeout can also cancel the request.
		deadline, hasDeadline := r.Context().Deadline()
		isLate := err != nil && hasDeadline && !time.Now().Before(deadline)
		switch {
		case size > 1 && (isTooLong || isLate): // The server is slow to encode a huge page.
			size = max(size/4, 1)
			if b.pageSizes.Store(r.URL.Path, size); isTooLong {
				continue
			}
		case err != nil || size == wanted || hold.weight > maxPage/4:
		case 2*size < wanted:
			b.pageSizes.Store(r.URL.Path, 2*size)
		default:
			b.pageSizes.Delete(r.URL.Path)
		}
		return response, err
	}
}

// read receives the whole response, so that nothing is decoded unless all of it fits.
func (b boundedReads) read(r *http.Request, t target, hold *Hold) (*http.Response, error) {
	most := max(maxHold, t.weight)
	_, wasLarge := b.lately.Load(t.source)
	if err := hold.add(r.Context(), 0, most, wasLarge); err != nil {
		return nil, err
	}
	response, err := b.next.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var text bytes.Buffer
	var weight int64
	for body := dial.Bounded(response.Body, t.bytes); ; {
		n, end := io.CopyN(&text, body, 32<<10)
		part := t.weigh(response.Header, text.Bytes()[text.Len()-int(n):])
		if weight <= smallHold && weight+part > smallHold {
			b.noteLarge(t.source)
		}
		switch {
		case end != nil && !errors.Is(end, io.EOF):
			err = end
		case weight+part > t.weight && !t.isList:
			err = tooHeavy("the object", t.weight)
		case weight+part > t.weight:
			err = tooHeavy("these objects", t.weight)
		default:
			err = hold.add(r.Context(), part, most, false)
		}
		if err != nil {
			hold.refund(weight)
			return nil, err
		}
		if weight += part; end != nil {
			response.Body = io.NopCloser(&text)
			return response, nil
		}
	}
}
