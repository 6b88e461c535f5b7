package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/store"
)

// quirk may change a request, or refuse it with a status and a code.
type quirk func(r *http.Request, exists bool) (status int, code string)

type object struct {
	data   []byte
	header http.Header
}

// imitation is enough of S3 and Azure to write, read and delete. Its ETags are no checksums, as with a KMS key.
type imitation struct {
	mu      sync.Mutex
	quirk   quirk
	objects map[string]object
	upload  object
	writes  int
}

func imitate(t *testing.T, provider v1alpha1.StoreProvider, q quirk) (*imitation, store.Options) {
	m := &imitation{quirk: q, objects: map[string]object{}}
	o := serve(t, m.serve)
	o.Provider, o.AccessKeyID, o.SecretAccessKey = provider, "id", "key"
	return m, o
}

func (m *imitation) set(q quirk) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.quirk = q
}

func (m *imitation) serve(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	defer m.mu.Unlock()
	refuse := func(status int, code string) {
		w.Header().Set("X-Ms-Error-Code", code)
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	}
	created, deleted, absent, unmet := http.StatusOK, http.StatusNoContent, "NoSuchKey", "PreconditionFailed"
	if r.Header.Get("X-Ms-Version") != "" {
		created, deleted, absent, unmet = http.StatusCreated, http.StatusAccepted, "BlobNotFound", "ConditionNotMet"
	}
	current, exists := m.objects[r.URL.Path]
	status, code := m.quirk(r, exists)
	query, match := r.URL.Query(), strings.Trim(r.Header.Get("If-Match"), `"`)
	metadata := r.Header.Clone()
	maps.DeleteFunc(metadata, func(name string, _ []string) bool { return !strings.Contains(name, "-Meta-") })
	switch {
	case status != 0:
		refuse(status, code)
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult/>")
	case exists && r.Header.Get("If-None-Match") != "", match != "" && `"`+match+`"` != current.header.Get("ETag"):
		refuse(http.StatusPreconditionFailed, unmet)
	case query.Has("uploads"):
		m.upload = object{header: metadata}
		fmt.Fprint(w, "<R><UploadId>1</UploadId></R>")
	case query.Has("partNumber"), query.Has("blockid"):
		m.upload.data = append(m.upload.data, body...)
		w.WriteHeader(created)
	case isCommit(r):
		if query.Has("uploadId") || query.Has("comp") {
			maps.Copy(metadata, m.upload.header)
			body, m.upload = m.upload.data, object{}
		}
		m.writes++
		metadata.Set("ETag", fmt.Sprintf(`"%d"`, m.writes))
		m.objects[r.URL.Path] = object{body, metadata}
		maps.Copy(w.Header(), metadata)
		w.WriteHeader(created)
		fmt.Fprint(w, "<R/>")
	case !exists, query.Has("uploadId"), query.Has("comp"):
		refuse(http.StatusNotFound, absent)
	case r.Method == http.MethodDelete:
		delete(m.objects, r.URL.Path)
		w.WriteHeader(deleted)
	default:
		maps.Copy(w.Header(), current.header)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(current.data))
	}
}

func isCommit(r *http.Request) bool {
	return r.Method == http.MethodPut && !r.URL.Query().Has("partNumber") || r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
}

func faithful(*http.Request, bool) (int, string) { return 0, "" }

func refusing(status int, code string, when func(r *http.Request, exists bool) bool) quirk {
	return func(r *http.Request, exists bool) (int, string) {
		if when(r, exists) {
			return status, code
		}
		return 0, ""
	}
}

func hasIfMatch(r *http.Request, _ bool) bool { return r.Header.Get("If-Match") != "" }

func hasCondition(r *http.Request, _ bool) bool {
	return r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != ""
}

func ceph(r *http.Request, _ bool) (int, string) {
	if strings.Contains(r.Header.Get("If-Match"), `"`) {
		return http.StatusPreconditionFailed, "PreconditionFailed"
	}
	return 0, ""
}

func garage(r *http.Request, _ bool) (int, string) {
	r.Header.Del("If-Match")
	r.Header.Del("If-None-Match")
	return 0, ""
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func TestLifeOfAMarker(t *testing.T) {
	for name, c := range map[string]struct {
		quirk quirk
		probe error
	}{
		"AWS":  {faithful, nil},
		"Ceph": {ceph, nil},
		"MinIO": {func(r *http.Request, exists bool) (int, string) {
			if !exists {
				r.Header.Del("If-Match")
			}
			return 0, ""
		}, nil},
		"Garage":                {garage, store.ErrUnconditional},
		"Backblaze":             {refusing(501, "NotImplemented", hasCondition), store.ErrUnconditional},
		"501 without a code":    {refusing(501, "", hasCondition), store.ErrUnconditional},
		"If-Match is invalid":   {refusing(400, "InvalidArgument", hasIfMatch), store.ErrUnconditional},
		"no condition is met":   {refusing(412, "PreconditionFailed", hasCondition), store.ErrUnconditional},
		"If-Match is never met": {refusing(412, "PreconditionFailed", hasIfMatch), store.ErrUnconditional},
		"a quoted ETag fails, and an unquoted one is ignored": {func(r *http.Request, exists bool) (int, string) {
			defer r.Header.Del("If-Match")
			return ceph(r, exists)
		}, store.ErrUnconditional},
	} {
		t.Run(name, func(t *testing.T) {
			_, o := imitate(t, v1alpha1.ProviderS3, c.quirk)
			s, ctx := mustOpen(t, o), t.Context()
			expect(t, "probe", s.Probe(ctx), c.probe)
			first, err := s.Create(ctx, "marker", []byte("first"))
			expect(t, "create", err, nil)
			_, err = s.Create(ctx, "marker", []byte("another"))
			expect(t, "create again", err, store.ErrExists)
			last := first
			for range 2 {
				s = mustOpen(t, o) // A resumed restore does not probe.
				last, err = s.Replace(ctx, "marker", []byte(last), last)
				expect(t, "replace", err, nil)
			}
			_, err = s.Replace(ctx, "marker", nil, first)
			expect(t, "replace an old version", err, store.ErrChanged)
			expect(t, "remove an old version", s.Remove(ctx, "marker", first), store.ErrChanged)
			expect(t, "remove", s.Remove(ctx, "marker", last), nil)
			_, err = s.Replace(ctx, "marker", nil, last)
			expect(t, "replace after the removal", err, store.ErrNotFound)
		})
	}
}

func TestConditionIsKeptAfterAProbeThatPassed(t *testing.T) {
	m, o := imitate(t, v1alpha1.ProviderS3, faithful)
	s, ctx := mustOpen(t, o), t.Context()
	expect(t, "probe", s.Probe(ctx), nil)
	v, err := s.Create(ctx, "marker", nil)
	expect(t, "create", err, nil)
	m.set(refusing(501, "NotImplemented", hasCondition))
	_, err = s.Create(ctx, "another", nil)
	expect(t, "create", err, store.ErrRefused)
	expect(t, "a later probe", s.Probe(ctx), store.ErrUnconditional)
	_, err = s.Replace(ctx, "marker", nil, v)
	expect(t, "replace", err, store.ErrRefused)
}

func TestOutageIsNoVerdict(t *testing.T) {
	_, o := imitate(t, v1alpha1.ProviderS3, refusing(503, "SlowDown", hasIfMatch))
	expect(t, "probe", mustOpen(t, o).Probe(t.Context()), store.ErrUnreachable)
}

func TestImmutableStores(t *testing.T) {
	modifies := func(r *http.Request, exists bool) bool {
		return exists && r.Method != http.MethodGet && r.Method != http.MethodHead
	}
	for name, c := range map[string]struct {
		provider v1alpha1.StoreProvider
		quirk    quirk
		kind     error
	}{
		"policy":          {v1alpha1.ProviderAzure, refusing(409, "BlobImmutableDueToPolicy", modifies), store.ErrRefused},
		"legal hold":      {v1alpha1.ProviderAzure, refusing(409, "BlobImmutableDueToLegalHold", modifies), store.ErrRefused},
		"may only create": {v1alpha1.ProviderS3, refusing(403, "AccessDenied", modifies), store.ErrDenied},
		"requires If-None-Match": {v1alpha1.ProviderS3, refusing(403, "AccessDenied", func(r *http.Request, _ bool) bool {
			return r.Method == http.MethodDelete || isCommit(r) && r.Header.Get("If-None-Match") == ""
		}), store.ErrDenied},
	} {
		t.Run(name, func(t *testing.T) {
			_, o := imitate(t, c.provider, c.quirk)
			s, ctx := mustOpen(t, o), t.Context()
			for name, size := range map[string]int64{"short": 10, "long": 8 << 20} {
				put := func(end string) error {
					info, err := s.Put(ctx, name, io.MultiReader(io.LimitReader(zeros{}, size), strings.NewReader(end)))
					if err == nil && (info.Size != size+1 || info.Version == "") {
						t.Errorf("got %+v", info)
					}
					return err
				}
				expect(t, "put", put("a"), nil)
				expect(t, "repeat", put("a"), nil)
				for what, err := range map[string]error{"other content": put("b"), "longer content": put("aa"), "delete": s.Delete(ctx, name), "probe": s.Probe(ctx)} {
					expect(t, what, err, store.ErrImmutable)
					expect(t, what, err, c.kind)
				}
			}
		})
	}
}

func TestImmutableWinsOverUnconditional(t *testing.T) {
	_, o := imitate(t, v1alpha1.ProviderS3, func(r *http.Request, exists bool) (int, string) {
		if r.Method == http.MethodDelete {
			return http.StatusForbidden, "AccessDenied"
		}
		return garage(r, exists)
	})
	if err := mustOpen(t, o).Probe(t.Context()); !errors.Is(err, store.ErrImmutable) || errors.Is(err, store.ErrUnconditional) {
		t.Errorf("got %v", err)
	}
}

func TestWrongCredentialsAreNoImmutability(t *testing.T) {
	_, o := imitate(t, v1alpha1.ProviderS3, func(*http.Request, bool) (int, string) { return http.StatusForbidden, "AccessDenied" })
	s := mustOpen(t, o)
	for _, err := range []error{s.Probe(t.Context()), s.Delete(t.Context(), "a")} {
		if !errors.Is(err, store.ErrDenied) || errors.Is(err, store.ErrImmutable) {
			t.Errorf("got %v", err)
		}
	}
}

func TestServerSideEncryption(t *testing.T) {
	for want, c := range map[string]store.Options{
		"AES256":         {ServerSideEncryption: v1alpha1.EncryptionAES256},
		"aws:kms":        {ServerSideEncryption: v1alpha1.EncryptionKMS},
		"aws:kms my-key": {KMSKeyID: "my-key"},
	} {
		_, o := imitate(t, v1alpha1.ProviderS3, refusing(403, "AccessDenied", func(r *http.Request, _ bool) bool {
			got := strings.TrimSpace(r.Header.Get("X-Amz-Server-Side-Encryption") + " " + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"))
			if r.URL.Query().Has("uploads") || r.Method == http.MethodPut && isCommit(r) {
				return got != want
			}
			return got != ""
		}))
		writes := func() []error {
			s := mustOpen(t, o)
			_, short := s.Put(t.Context(), "short", strings.NewReader("a"))
			_, long := s.Put(t.Context(), "long", io.LimitReader(zeros{}, 9<<20))
			return []error{short, long, s.Probe(t.Context())}
		}
		for _, err := range writes() {
			if !errors.Is(err, store.ErrDenied) || !strings.Contains(store.Cause(err), "set spec.objectStore.serverSideEncryption") {
				t.Errorf("without %s: %v", want, err)
			}
		}
		o.ServerSideEncryption, o.KMSKeyID = c.ServerSideEncryption, c.KMSKeyID
		expect(t, want, errors.Join(writes()...), nil)
	}
}

func TestInvalidEncryption(t *testing.T) {
	for _, c := range []store.Options{
		{ServerSideEncryption: "aes"},
		{ServerSideEncryption: v1alpha1.EncryptionAES256, KMSKeyID: "key"},
		{Provider: v1alpha1.ProviderAzure, ServerSideEncryption: v1alpha1.EncryptionAES256},
		{Provider: v1alpha1.ProviderAzure, KMSKeyID: "key"},
	} {
		_, o := imitate(t, c.Provider, faithful)
		o.ServerSideEncryption, o.KMSKeyID = c.ServerSideEncryption, c.KMSKeyID
		if _, err := store.New(o); !errors.Is(err, store.ErrSettings) || !strings.Contains(err.Error(), "serverSideEncryption") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestCheckLink(t *testing.T) {
	for _, provider := range []v1alpha1.StoreProvider{v1alpha1.ProviderS3, v1alpha1.ProviderAzure} {
		for status, want := range map[int]error{200: nil, 404: nil, 307: store.ErrRefused, 403: store.ErrRefused, 408: store.ErrUnreachable, 503: store.ErrUnreachable} {
			_, o := imitate(t, provider, func(r *http.Request, _ bool) (int, string) {
				if q := r.URL.Query(); r.Method != http.MethodGet || !q.Has("st") && !q.Has("X-Amz-Signature") {
					t.Errorf("got %s %s", r.Method, r.URL)
				}
				return status, r.URL.RawQuery
			})
			err := mustOpen(t, o).CheckLink(t.Context(), "a")
			if !errors.Is(err, want) || err != nil && (store.Cause(err) == "" || strings.Contains(err.Error(), "=")) {
				t.Errorf("%s, HTTP %d: %v", provider, status, err)
			}
		}
	}
}

func TestFingerprint(t *testing.T) {
	base := store.Options{Bucket: "b", AccessKeyID: "id", SecretAccessKey: "key"}
	of := func(edit func(*store.Options)) string {
		o := base
		edit(&o)
		return mustOpen(t, o).Fingerprint()
	}
	same := of(func(*store.Options) {})
	if got := of(func(o *store.Options) { o.Timeout, o.Region = time.Second, v1alpha1.DefaultRegion }); got != same {
		t.Errorf("got %s, want %s", got, same)
	}
	for i, edit := range []func(*store.Options){
		func(o *store.Options) { o.Endpoint = "https://s3.example.com" },
		func(o *store.Options) { o.Prefix = "x" },
		func(o *store.Options) { o.KMSKeyID = "x" },
		func(o *store.Options) { o.SecretAccessKey = "x" },
	} {
		if of(edit) == same {
			t.Errorf("change %d keeps the fingerprint", i)
		}
	}
}

func TestOneDenialIsNoVerdict(t *testing.T) {
	requests := 0
	_, o := imitate(t, v1alpha1.ProviderS3, refusing(403, "AccessDenied", func(*http.Request, bool) bool {
		requests++
		return requests == 1
	}))
	expect(t, "probe", mustOpen(t, o).Probe(t.Context()), nil)
}

func TestDeniedRemovalKeepsItsCondition(t *testing.T) {
	_, o := imitate(t, v1alpha1.ProviderS3, refusing(403, "AccessDenied", hasIfMatch))
	s := mustOpen(t, o)
	v, err := s.Create(t.Context(), "marker", nil)
	expect(t, "create", err, nil)
	expect(t, "remove", s.Remove(t.Context(), "marker", v), store.ErrDenied)
}

func TestRenewedSessionKeepsTheFingerprint(t *testing.T) {
	_, o := imitate(t, v1alpha1.ProviderS3, faithful)
	fingerprint := func(session string) string {
		o.AccessKeyID, o.SecretAccessKey, o.SessionToken = session, session, session
		return mustOpen(t, o).Fingerprint()
	}
	if fingerprint("first") != fingerprint("second") {
		t.Error("each renewal would leave a probe in a versioned bucket")
	}
}
