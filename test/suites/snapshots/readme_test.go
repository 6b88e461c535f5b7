//go:build linux

package snapshots

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/process"
)

func TestFirstStepOfTheREADME(t *testing.T) {
	const root = "../../.."
	page, err := manual.Read(root, "README.md")
	must(t, err)
	quorate, err := program()
	must(t, err)
	etcdctlDir, err := cluster.GoCommand(t.Context(), os.Stderr, "-C", root+"/test/tools/build", "run", ".", "--nodes")
	must(t, err)
	releases, err := etcdcluster.Releases(t.Context(), "3.6", os.Stderr)
	must(t, err)
	c, m := original(t, releases[0])
	script := func(section string, changes ...string) string {
		code, err := page.Example(section, "sh", changes...)
		must(t, err)
		return fmt.Sprintf("set -eo pipefail; export HOME=%s PATH=%s:%s:$PATH\n%s", c.Dir, filepath.Dir(quorate), etcdctlDir, code)
	}

	log := filepath.Join(c.Dir, "backup.log")
	backup, err := process.Start(log, "bash", "-c", script("back-up-an-etcd", "go install ./cmd/quorate", "",
		"quorate backup run", "exec quorate backup run", "127.0.0.1:2379", strings.TrimPrefix(m.ClientURL, "http://")))
	must(t, err)
	t.Cleanup(func() { must(t, backup.Stop(syscall.SIGINT)) })
	must(t, cluster.Until(t.Context(), "the recording", func(context.Context) error {
		if logged, _ := os.ReadFile(log); !strings.Contains(string(logged), "Every change is recorded") {
			return fmt.Errorf("the log has: %s", logged)
		}
		return nil
	}))

	// The test waits for the upload, where a reader sleeps.
	awaitUpload := "until quorate backup keys --revision 3 --store backups --identity identity.txt >/dev/null 2>&1; do sleep 0.5; done"
	undo := exec.CommandContext(within(t, time.Minute), "bash", "-c", script("undo-a-deletion", "sleep 10", awaitUpload))
	undo.Env = append(os.Environ(), "ETCDCTL_ENDPOINTS="+m.ClientURL)
	printed, err := undo.CombinedOutput()
	if t.Logf("%s", printed); err != nil || !strings.Contains(string(printed), "--revision 2") {
		t.Fatalf("want the advice --revision 2, and no error: %v", err)
	}
	got, err := client(t, m).Get(within(t, time.Minute), "/greeting")
	must(t, err)
	if len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "hello" || got.Kvs[0].CreateRevision != 4 {
		t.Errorf("the key was not deleted and put back: %v", got.Kvs)
	}
}
