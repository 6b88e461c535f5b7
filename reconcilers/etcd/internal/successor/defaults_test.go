package successor

import (
	"errors"
	"fmt"
	"testing"

	"github.com/quorate/quorate/reconcilers/etcd/internal/render"
)

func TestBlame(t *testing.T) {
	class, full := errors.New("no class"), errors.New("full node")
	dead, demand := errors.New("dead node"), errors.New("requests are required")
	for name, c := range map[string]struct {
		// results are those of admission and of two nodes: with both defaults, the priority, the requests, and neither.
		results [4][]error
		want    string
	}{
		"another cause": {[4][]error{{nil, dead, nil}, {nil, dead, nil}, {nil, dead, nil}, {nil, dead, nil}}, "map[]"},
		"class":         {[4][]error{{class, nil, nil}, {class, nil, nil}, {nil, nil, nil}, {nil, nil, nil}}, "map[priority:no class]"},
		"full node beside a dead one": {
			[4][]error{{nil, dead, full}, {nil, dead, nil}, {nil, dead, full}, {nil, dead, nil}}, "map[requests:full node]",
		},
		"class and full node": {
			[4][]error{{class, nil, full}, {class, nil, nil}, {nil, nil, full}, {nil, nil, nil}}, "map[priority:no class requests:full node]",
		},
		"class where requests are required": {
			[4][]error{{class, nil, nil}, {class, nil, nil}, {nil, nil, nil}, {demand, nil, nil}}, "map[priority:no class]",
		},
		"only the two together": {
			[4][]error{{nil, full, nil}, {nil, nil, nil}, {nil, nil, nil}, {nil, nil, nil}}, "map[requests:full node]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var trials []trial
			for i, defaults := range append([][]render.Default{render.AllDefaults}, subsetsOf(render.AllDefaults)...) {
				trials = append(trials, trial{defaults, c.results[i]})
			}
			if got := fmt.Sprint(blame(trials)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
