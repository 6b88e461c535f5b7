package main

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/world"
)

// TestExamples runs the printed commands in a shell, one directly after the other, as if pasted.
func TestExamples(t *testing.T) {
	err := up(t.Context(), func(exports string, w *world.World) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		for _, e := range examples {
			cmd := exec.CommandContext(ctx, "sh", "-c", exports+e.command)
			cmd.Dir = w.Root
			// A refusal has a nonzero exit code, so the output decides.
			if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), e.output) {
				objects, _ := exec.CommandContext(ctx, "sh", "-c", exports+`kubectl --kubeconfig "$ADMIN" get etcd,pvc -o yaml`).CombinedOutput()
				t.Errorf("%s printed %q (%v), want %q in it\n%s%s", e.command, out, err, e.output, objects, w.Logs())
				return
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}
