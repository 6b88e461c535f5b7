package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"html/template"
	"io"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
	"github.com/quorate/quorate/internal/operate/report"
)

type view func(*http.Request) (*page, error)

// page is a response before it is rendered as HTML, JSON or an event stream.
type page struct {
	// Template names the file in pages/ that shows Body.
	Template string
	Body     any
	Title    string
	// Breadcrumbs lead from the list of clusters to the page.
	Breadcrumbs []link
	// A Live page is updated through an event stream. An InProgress page is updated more often, and reloads itself
	// in a browser without JavaScript.
	Live, InProgress bool
	// An Awaited page keeps its stream in a hidden tab, because its work stops without one.
	Awaited bool

	// data is the body of a JSON response.
	data any
	// next is a path to redirect a browser to, instead of rendering the page.
	next   string
	status int
}

type link struct{ Text, Path string }

// frame adds to a page what the layout shows on every page.
type frame struct {
	*page
	Context string
	Seen    time.Time
}

// requestError is an invalid request, with a message for the user.
type requestError struct {
	status int
	text   string
}

func (e requestError) Error() string { return e.text }

func parsePages(prefix string) map[string]*template.Template {
	at := template.FuncMap{"at": func(path ...string) string { return prefix + strings.Join(path, "") }}
	layout := template.Must(template.New("").Funcs(formats).Funcs(at).ParseFS(files, "pages/layout.html"))
	pages := map[string]*template.Template{}
	for _, name := range []string{"clusters", "cluster", "change", "snapshots", "plan", "order", "operation", "trouble", "target", "compare", "comparison"} {
		pages[name] = template.Must(template.Must(layout.Clone()).ParseFS(files, "pages/"+name+".html"))
	}
	return pages
}

// render executes one of a page's templates. The templates escape markup, and screen replaces the control
// characters that could make one text look like another.
func (s *server) render(page, part string, value any) string {
	var html bytes.Buffer
	if err := s.pages[page].ExecuteTemplate(&html, part, value); err != nil {
		panic(err) // The templates are embedded, so this is a bug. The HTTP server logs the panic.
	}
	var shown strings.Builder
	_, _ = screen.New(&shown).Write(html.Bytes())
	return shown.String()
}

func accepts(r *http.Request, mediaType string) bool {
	return strings.Contains(r.Header.Get("Accept"), mediaType)
}

func wantsData(r *http.Request) bool { return accepts(r, "application/json") }

func (s *server) serve(v view) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && accepts(r, "text/event-stream") {
			s.stream(w, r, v)
			return
		}
		p, err := s.load(r, v)
		if err != nil {
			p = s.troublePage(r, err)
		}
		if p.next != "" {
			w.Header().Set("Location", s.authenticator.prefix+p.next)
		}
		switch status := cmp.Or(p.status, http.StatusOK); {
		case wantsData(r):
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			_ = json.NewEncoder(w).Encode(p.data)
		case p.next != "":
			w.WriteHeader(http.StatusSeeOther)
		default:
			html := s.render(p.Template, "layout", frame{p, s.Context, now()})
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			w.WriteHeader(status)
			_, _ = io.WriteString(w, html)
		}
	})
}

// trouble explains why a page cannot be shown or is out of date.
type trouble struct {
	report.State
	Texts []string
	Links []link
	// Workarounds are what the user can do while the API server is unreachable.
	Workarounds []workaround

	status int
}

// isTransient reports whether the trouble is an outage of the API server, during which the last page may still be correct.
func (t trouble) isTransient() bool { return t.status == http.StatusServiceUnavailable }

var errSlow = errors.New("the request timed out")

func (s *server) troubleOf(err error) trouble {
	if e, ok := errors.AsType[requestError](err); ok {
		return trouble{State: report.Off.State(http.StatusText(e.status)), Texts: []string{e.text}, status: e.status}
	}
	apiDown := operate.IsUnavailable(err) || errors.Is(err, errSlow) || errors.Is(err, context.DeadlineExceeded)
	if restores := s.activeRestores(apiDown); len(restores) > 0 {
		return trouble{
			State: report.Busy.State("The Kubernetes API server is unavailable during a restore"), Links: restores,
			status: http.StatusServiceUnavailable,
		}
	}
	if apiDown {
		return s.unreachable(err)
	}
	status := statusOf(err)
	return trouble{State: report.Warn.State(http.StatusText(status)), Texts: operate.Reasons(err), status: status}
}

// statusOf returns the HTTP status of an error from the API server, and 502 for any other error.
func statusOf(err error) int {
	if e, ok := errors.AsType[*apierrors.StatusError](err); ok && e.ErrStatus.Code >= http.StatusBadRequest {
		return int(e.ErrStatus.Code)
	}
	return http.StatusBadGateway
}

// refuse returns to a form with the reason why it was not accepted.
func (s *server) refuse(form *page, shown *[]string, err error) (*page, error) {
	t := s.troubleOf(err)
	if t.isTransient() {
		return nil, err
	}
	*shown = operate.Reasons(err)
	form.data, form.status = failure{*shown}, t.status
	return form, nil
}

// failure is the JSON form of an error.
type failure struct {
	Errors []string `json:"errors"`
}

func (s *server) troublePage(r *http.Request, err error) *page {
	t := s.troubleOf(err)
	live := r.Method == http.MethodGet
	return &page{Template: "trouble", Body: t, Title: t.Label, Live: live, InProgress: live && t.isTransient(), data: failure{operate.Reasons(err)}, status: t.status}
}
