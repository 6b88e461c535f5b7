package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"time"

	"github.com/quorate/quorate/internal/base/pause"
)

const (
	// heartbeat is the longest time between two updates. The script reconnects after it has missed a few.
	heartbeat = time.Second
	// slowAfter is how long reading a page may take before the displayed page is marked as out of date.
	slowAfter = 3 * time.Second
)

// update is one event of a stream. Parts maps the ID of an element to its new HTML.
type update struct {
	Title string            `json:"title,omitempty"`
	Parts map[string]string `json:"parts,omitempty"`
	// Reload tells the browser to reload, because the page is no longer live.
	Reload bool `json:"reload,omitempty"`
}

// viewResult is what a view returned, and when the view will run again.
type viewResult struct {
	page *page
	err  error
	next time.Time
}

// pollView runs a view repeatedly. It waits longer than the view takes, to limit the load on an API server with
// many objects. Kubernetes watches would be cheaper, but they keep showing the old objects after etcd has been
// restored.
func pollView(r *http.Request, v view) <-chan viewResult {
	out := make(chan viewResult)
	go func() {
		for r.Context().Err() == nil {
			began := now()
			p, err := v(r)
			delay := min(max(2*heartbeat, 3*now().Sub(began)), 4*heartbeat)
			if err != nil || p.InProgress {
				delay = heartbeat / 2
			}
			select {
			case out <- viewResult{p, err, now().Add(delay)}:
				_ = pause.For(r.Context(), delay)
			case <-r.Context().Done():
			}
		}
	}()
	return out
}

// stream sends the parts of a page that have changed. While the API server is unavailable, the page stays
// visible below a notice that it is out of date.
func (s *server) stream(w http.ResponseWriter, r *http.Request, v view) {
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(heartbeat)
	defer tick.Stop()
	read, last, sent := pollView(r, v), viewResult{next: now()}, map[string]string{}
	for {
		var u update
		select {
		case <-r.Context().Done():
			return
		case last = <-read:
			u = s.updateOf(r, last)
		case <-tick.C:
			if last.err == nil && now().Sub(last.next) >= slowAfter {
				u = s.updateOf(r, viewResult{err: errSlow})
			}
		}
		maps.DeleteFunc(u.Parts, func(id, html string) bool {
			before, ok := sent[id]
			return ok && before == html
		})
		maps.Copy(sent, u.Parts)
		data, _ := json.Marshal(u)
		if _, err := fmt.Fprintf(w, "data: %s\n\n", data); err != nil || http.NewResponseController(w).Flush() != nil {
			return
		}
	}
}

func (s *server) updateOf(r *http.Request, read viewResult) update {
	p := read.page
	if read.err != nil {
		if t := s.troubleOf(read.err); t.isTransient() {
			return update{Title: t.Label, Parts: map[string]string{"notice": s.render("trouble", "notice", t)}}
		}
		p = s.troublePage(r, read.err)
	}
	if !p.Live {
		return update{Reload: true}
	}
	return update{Title: p.Title, Parts: map[string]string{
		"top": s.render(p.Template, "top", frame{p, s.Context, now()}), "notice": "", "content": s.render(p.Template, "content", p.Body),
	}}
}
