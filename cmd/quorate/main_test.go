package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"unicode"

	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		name           string
		args           []string
		code           int
		stdout, stderr string
	}{
		{"version", []string{"version"}, cli.ExitOK, "v9.9.9\n", ""},
		{"unknown command", []string{"nothing"}, cli.ExitUsage, "", "quorate: unknown command \"nothing\" for \"quorate\"\n"},
		{"too many arguments", []string{"version", "now"}, cli.ExitUsage, "", "quorate: unknown command \"now\" for \"quorate version\"\n"},
		{"unknown flag", []string{"version", "--now"}, cli.ExitUsage, "", "quorate: unknown flag: --now\n"},
		{"no such kubeconfig", []string{"manager", "--kubeconfig", "testdata/absent"}, cli.ExitUsage, "", "quorate: stat testdata/absent: no such file or directory\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			linked := version
			version = "v9.9.9"
			defer func() { version = linked }()
			var stdout, stderr bytes.Buffer
			if code := run(context.Background(), c.args, &stdout, &stderr); code != c.code {
				t.Errorf("exit code = %d, want %d", code, c.code)
			}
			if stdout.String() != c.stdout || stderr.String() != c.stderr {
				t.Errorf("stdout %q, stderr %q; want %q, %q", stdout.String(), stderr.String(), c.stdout, c.stderr)
			}
		})
	}
}

// What others wrote into a status reaches no terminal as a command, whichever stream it goes
// to, and data as it is.
func TestControlCharactersAreShown(t *testing.T) {
	const evil = "\x1b]52;c;cm0gLXJm\a\x1b[2J\rAll is well.\u009b8m"
	op := &v1alpha1.TalosOperation{Status: v1alpha1.TalosOperationStatus{
		Phase: v1alpha1.PhasePaused, FailureReason: evil, EtcdRestore: &v1alpha1.EtcdRestoreStatus{Step: v1alpha1.StepRecovering, Message: evil},
	}}
	op.APIVersion, op.Kind, op.Namespace, op.Name = "quorate.dev/v1alpha1", "TalosOperation", "default", "rewind"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/etcdoperations") {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(op)
	}))
	defer server.Close()
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	for _, args := range []string{"operation get rewind", "operation watch rewind", "operation release rewind", "operation get rewind -o yaml", "operation get rewind -o json"} {
		var stdout, stderr bytes.Buffer
		run(t.Context(), append(strings.Fields(args), "-n", "default", "--server", server.URL), &stdout, &stderr)
		if _, data, _ := strings.Cut(args, "-o "); data != "" {
			if i := strings.IndexFunc(stdout.String(), func(r rune) bool { return unicode.IsControl(r) && r != '\n' }); i >= 0 {
				t.Errorf("%s: a control character at %d of %q", args, i, stdout.String())
			}
			got := &v1alpha1.TalosOperation{}
			if err := yaml.Unmarshal(stdout.Bytes(), got); err != nil || got.Status.FailureReason != evil {
				t.Errorf("%s: %v: the reason is %q, want it exact", args, err, got.Status.FailureReason)
			}
			continue
		}
		text := stdout.String() + stderr.String()
		if i := strings.IndexFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\n' }); i >= 0 || !strings.Contains(text, "␛[2J") {
			t.Errorf("%s: a control character at %d of %q, or the text is not there", args, i, text)
		}
	}
}

func TestExitCodeOf(t *testing.T) {
	failure := errors.New("refused")
	for _, c := range []struct {
		err  error
		want int
	}{
		{nil, cli.ExitOK},
		{failure, cli.ExitFailed},
		{cli.UsageError(failure), cli.ExitUsage},
		{fmt.Errorf("test: %w", &cli.ExitError{Code: cli.ExitThreshold, Err: failure}), cli.ExitThreshold},
	} {
		if got := cli.ExitCode(c.err); got != c.want {
			t.Errorf("exit code of %v = %d, want %d", c.err, got, c.want)
		}
	}
}

func TestBuildVersion(t *testing.T) {
	built := func(v string, ok bool) func() (*debug.BuildInfo, bool) {
		return func() (*debug.BuildInfo, bool) {
			return &debug.BuildInfo{Main: debug.Module{Version: v}}, ok
		}
	}
	for _, c := range []struct {
		linked string
		read   func() (*debug.BuildInfo, bool)
		want   string
	}{
		{"v1.2.3", built("v0.0.1", true), "v1.2.3"},
		{"", built("v0.0.1", true), "v0.0.1"},
		{"", built("", true), "unknown"},
		{"", built("", false), "unknown"},
	} {
		if got := buildVersion(c.linked, c.read); got != c.want {
			t.Errorf("version = %q, want %q", got, c.want)
		}
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
