package changes

import (
	"testing"
)

func TestNewestRestorableStateOutlastsTheWindow(t *testing.T) {
	for name, after := range map[string]func(*world){
		"a chain without a base": func(w *world) {
			w.record(50)
			w.begin(60)
			w.record(70, 2000)
		},
		"a former leader's last upload": func(w *world) {
			former := *w
			w.record(50)
			w.describe(45)
			former.catchUp(45, 61, at(61))
		},
	} {
		w := newWorld(t)
		usual(w)
		after(w)
		r := w.index().Retain(at(1000))
		w.expire(r)
		if p, err := w.Resolve(t.Context(), toRevision(50)); err != nil || !r.Needed[p.Base.Name] {
			t.Errorf("after %s, the bases are %v: %v", name, r.Needed, err)
		}
	}
}
