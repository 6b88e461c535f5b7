package etcdclient

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/etcdcluster"
	"github.com/quorate/quorate/test/harness/product"
)

func TestConnectionMistakesOfTheCommand(t *testing.T) {
	t.Parallel()
	root, err := product.Root(t.Context())
	must(t, err)
	binary, err := product.Build(t.Context(), root, "quorate")
	must(t, err)
	identity := filepath.Join(t.TempDir(), "identity.txt")
	must(t, exec.CommandContext(t.Context(), binary, "backup", "keygen", identity).Run())
	runOnce := func(endpoint string, files pemFiles) error {
		cmd := exec.CommandContext(t.Context(), binary, "backup", "run", "--once", "--name=a", "--store", t.TempDir(), "--identity", identity)
		cmd.Env = []string{"ETCDCTL_ENDPOINTS=" + endpoint, "ETCDCTL_CACERT=" + files.ca, "ETCDCTL_CERT=" + files.cert, "ETCDCTL_KEY=" + files.key}
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}
	releases, err := etcdcluster.Releases(t.Context(), "3.6", os.Stderr)
	must(t, err)
	host, right := startWithTLS(t, releases[0], "TLS1.3")
	endpoint, foreign := "https://"+host+":2379", issueFiles(t, "kubernetes", host)
	must(t, cluster.UntilStable(t.Context(), "a snapshot with the right settings", func(context.Context) error {
		return runOnce(endpoint, right)
	}))
	failures := map[string]error{
		"expects TLS":                    runOnce("http://"+host+":2379", pemFiles{}),
		"certificate is not trusted":     runOnce(endpoint, pemFiles{}),
		"requires a client certificate":  runOnce(endpoint, pemFiles{ca: right.ca}),
		"rejects the client certificate": runOnce(endpoint, pemFiles{right.ca, foreign.cert, foreign.key}),
		"port for peers":                 runOnce("https://"+host+":2380", right),
	}
	for want, failure := range failures {
		message := fmt.Sprint(failure)
		t.Log(message)
		for cause := range failures {
			if strings.Contains(message, cause) != (cause == want) {
				t.Errorf("want only the cause %q", want)
			}
		}
		if !strings.HasPrefix(message, "exit status 1") || strings.Contains(message, "spec.") || strings.Contains(message, "manager") {
			t.Error("want exit code 1, and no advice for a resource")
		}
	}
}
