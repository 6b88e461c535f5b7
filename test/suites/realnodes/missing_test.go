//go:build linux

package realnodes

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/realnode"
)

// Where the programs of a node are missing, a run passes and says so in one line, unless nodes are required.
func TestMissingProgramsAreTold(t *testing.T) {
	goProgram, err := exec.LookPath("go")
	must(t, err)
	folder := t.TempDir() // a machine that has Go and nothing else
	must(t, os.Symlink(goProgram, filepath.Join(folder, "go")))

	for require, wantCode := range map[string]int{"": 0, "require": 1} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v")
		cmd.Env = append(os.Environ(), "PATH="+folder, realnode.RequireVariable+"="+require)
		out, err := cmd.CombinedOutput()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		line := strings.TrimSpace(string(out))
		if code := cmd.ProcessState.ExitCode(); code != wantCode || strings.Contains(line, "\n") || !strings.Contains(line, "apt-get install") {
			t.Errorf("%s=%s: exit code %d, want %d and one line with the install command:\n%s", realnode.RequireVariable, require, code, wantCode, line)
		}
	}
}
