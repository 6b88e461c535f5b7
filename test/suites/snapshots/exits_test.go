//go:build unix

package snapshots

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/sample"
)

// The file is compressed, so that the command needs a plain copy. Its output is more than a pipe holds.
func TestReadingLeavesNothingBehind(t *testing.T) {
	quorate, err := program()
	must(t, err)
	keys := make([]string, 2000)
	for i := range keys {
		keys[i] = fmt.Sprintf("/%0400d", i)
	}
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	_, err = zip.Write(sample.Of(t, keys...))
	file := filepath.Join(t.TempDir(), "snapshot.db.gz")
	must(t, errors.Join(err, zip.Close(), os.WriteFile(file, packed.Bytes(), 0o400)))
	// Under nohup, the command would inherit an ignored SIGHUP. A handled signal is reset for it.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	for _, sent := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE, syscall.SIGKILL} {
		t.Run(sent.String(), func(t *testing.T) {
			scratch := t.TempDir()
			command := func() *exec.Cmd {
				return exec.CommandContext(within(t, 2*time.Minute), quorate, "backup", "keys", "--file", file, "--scratch", scratch)
			}
			var stderr bytes.Buffer
			cmd := command()
			cmd.Stderr = &stderr
			out, err := cmd.StdoutPipe()
			must(t, errors.Join(err, cmd.Start()))
			_, err = out.Read(make([]byte, 1))
			must(t, err)
			dirs, _ := filepath.Glob(filepath.Join(scratch, "*.d"))
			if len(dirs) != 1 {
				t.Fatalf("the directories are %q", dirs)
			}
			if info, err := os.Stat(dirs[0]); err != nil || info.Mode().Perm() != 0o700 {
				t.Errorf("the directory is not private: %v, %v", info, err)
			}
			code, message := 1, "quorate: interrupted\n"
			if sent == syscall.SIGPIPE {
				code, message = 0, ""
				must(t, out.Close())
			} else {
				must(t, cmd.Process.Signal(sent))
			}
			if err := cmd.Wait(); sent == syscall.SIGKILL {
				must(t, command().Run()) // The next command cleans up.
			} else if cmd.ProcessState.ExitCode() != code || stderr.String() != message {
				t.Errorf("it ended with %v and %q", err, &stderr)
			}
			left, _ := os.ReadDir(scratch)
			if beside, _ := os.ReadDir(filepath.Dir(file)); len(left) > 0 || len(beside) > 1 {
				t.Errorf("left: %v; beside the file: %v", left, beside)
			}
		})
	}
}
