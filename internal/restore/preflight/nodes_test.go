package preflight

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/talos"
)

func TestKeyThatCannotBeCheckedIsADoubt(t *testing.T) {
	f := &Facts{Nodes: []Node{{}, {keyErr: talos.ErrFailed}, {lacksKey: true}}}
	for i, name := range []string{"cp-1", "cp-2", "cp-3"} {
		f.Nodes[i].Machine = name
	}
	got := f.keyDoubts()
	if len(got) != 2 || !strings.HasPrefix(got[0], "Could not check whether the machine configuration of cp-2 ") ||
		!strings.Contains(got[0], talos.ErrFailed.Error()) || !strings.HasPrefix(got[1], "The machine configuration of cp-3 does not contain") {
		t.Errorf("got %q", got)
	}
}
