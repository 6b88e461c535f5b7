package store_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/parallel"
	"github.com/quorate/quorate/internal/store"
)

func TestPutNew(t *testing.T) {
	lacksCondition := func(r *http.Request, exists bool) bool { return isCommit(r) && !hasCondition(r, exists) }
	for name, c := range map[string]struct {
		provider         v1alpha1.StoreProvider
		quirk            quirk
		ignoresCondition bool
	}{
		"AWS":                         {quirk: faithful},
		"AWS, which requires it":      {quirk: refusing(403, "AccessDenied", lacksCondition)},
		"Azure":                       {provider: v1alpha1.ProviderAzure, quirk: faithful},
		"Garage":                      {quirk: garage, ignoresCondition: true},
		"Backblaze":                   {quirk: refusing(501, "NotImplemented", hasCondition)},
		"the condition is denied":     {quirk: refusing(403, "AccessDenied", hasCondition)},
		"the condition is never met":  {quirk: refusing(412, "PreconditionFailed", hasCondition)},
		"the condition needs the key": {quirk: refusing(404, "NoSuchKey", hasCondition)},
	} {
		for length, size := range map[string]int64{"short": 10, "long": 8 << 20} {
			t.Run(name+"/"+length, func(t *testing.T) {
				m, o := imitate(t, c.provider, c.quirk)
				s, ctx := mustOpen(t, o), t.Context()
				_, err := store.PutNew(ctx, s, "a", io.LimitReader(zeros{}, size))
				expect(t, "a free name", err, nil)
				_, err = store.PutNew(ctx, s, "a", strings.NewReader("another"))
				expect(t, "a name in use", err, store.ErrExists)
				if c.ignoresCondition {
					return
				}
				m.set(overtakenBy(m, "theirs", c.quirk))
				_, err = store.PutNew(ctx, s, "b", io.LimitReader(zeros{}, size))
				expect(t, "a name that is taken after the check", err, store.ErrExists)
				if data, _, err := store.ReadSmall(ctx, s, "b"); string(data) != "theirs" {
					t.Errorf("the other writer's object has %d bytes, %v", len(data), err)
				}
			})
		}
	}
}

// overtakenBy stores an object just after the response that its name is free.
func overtakenBy(m *imitation, content string, q quirk) quirk {
	return func(r *http.Request, exists bool) (int, string) {
		if r.Method == http.MethodHead && !exists {
			m.objects[r.URL.Path] = object{[]byte(content), http.Header{"Etag": {`"0"`}}}
		}
		return q(r, exists)
	}
}

// A request is repeated if its response is lost, and then finds its own object.
func TestPutNewRecognizesItsOwnObject(t *testing.T) {
	m, o := imitate(t, v1alpha1.ProviderS3, faithful)
	m.set(overtakenBy(m, "ours", faithful))
	_, err := store.PutNew(t.Context(), mustOpen(t, o), "a", strings.NewReader("ours"))
	expect(t, "put", err, nil)
}

func TestPutNewInAFolder(t *testing.T) {
	s, err := store.NewFolder(t.TempDir())
	expect(t, "open", err, nil)
	contents := strings.Split("abcdefghij", "")
	errs := parallel.Map(contents, func(content string) error {
		_, err := store.PutNew(t.Context(), s, "a", strings.NewReader(content))
		return err
	})
	stored, _, err := store.ReadSmall(t.Context(), s, "a")
	expect(t, "read", err, nil)
	for i, content := range contents {
		if content == string(stored) {
			expect(t, "the fastest writer", errs[i], nil)
		} else {
			expect(t, "a slower writer", errs[i], store.ErrExists)
		}
	}
}
