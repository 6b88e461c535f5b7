package restore

import (
	"errors"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/restore/preflight"
)

// Two approved TalosMachines of one machine are refused before anything is changed, by the
// names of both: by the address, or where they go by two, by what the machine says.
func TestTwinsAreRefused(t *testing.T) {
	for proof, twin := range map[string]func(*bench){
		"both have the address 192.0.2.1":      func(b *bench) { b.nodes["cp-3"].address = b.nodes["cp-1"].address },
		"both have the boot ID boot-node-cp-1": func(b *bench) { b.nodes["cp-3"].name = b.nodes["cp-1"].name },
	} {
		b := newBench(t)
		twin(b)
		_, err := b.prepare()
		want := "Control plane nodes cp-1 and cp-3 are the same machine (" + proof + "), which would be wiped twice."
		if !errors.As(err, new(preflight.BlockedError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
