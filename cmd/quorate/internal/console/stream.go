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
	// beat is the longest time between two updates. The script misses them after some.
	beat = time.Second
	// slowAfter is how long a page may take to be read before the one that is shown is called old.
	slowAfter = 3 * time.Second
)

// update is one event of a stream. Parts are HTML by the ID of the element that holds it.
type update struct {
	Title string            `json:"title,omitempty"`
	Parts map[string]string `json:"parts,omitempty"`
	// Reload says that the page has become one that is not live.
	Reload bool `json:"reload,omitempty"`
}

// reading is what a view has returned, and when it is to be asked again.
type reading struct {
	page *page
	err  error
	next time.Time
}

// readings asks a view over and over. It rests longer than it reads, to spare an API server with
// many objects. Watches would cost less, and go on showing the old world after a rewind.
func readings(r *http.Request, v view) <-chan reading {
	out := make(chan reading)
	go func() {
		for r.Context().Err() == nil {
			began := now()
			p, err := v(r)
			rest := min(max(2*beat, 3*now().Sub(began)), 4*beat)
			if err != nil || p.Moving {
				rest = beat / 2
			}
			select {
			case out <- reading{p, err, now().Add(rest)}:
				_ = pause.For(r.Context(), rest)
			case <-r.Context().Done():
			}
		}
	}()
	return out
}

// stream sends the parts of a page that change. While the API is silent the page stays, below a
// notice that it is old.
func (s *server) stream(w http.ResponseWriter, r *http.Request, v view) {
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(beat)
	defer tick.Stop()
	read, last, sent := readings(r, v), reading{next: now()}, map[string]string{}
	for {
		var u update
		select {
		case <-r.Context().Done():
			return
		case last = <-read:
			u = s.updateOf(r, last)
		case <-tick.C:
			if last.err == nil && now().Sub(last.next) >= slowAfter {
				u = s.updateOf(r, reading{err: errSlow})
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

func (s *server) updateOf(r *http.Request, read reading) update {
	p := read.page
	if read.err != nil {
		if t := s.troubleOf(read.err); t.passing() {
			return update{Title: t.Word, Parts: map[string]string{"notice": s.render("trouble", "notice", t)}}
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
