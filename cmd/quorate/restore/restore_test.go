package restore

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
)

// outcome is what a command line leaves on the terminal.
type outcome struct {
	code           int
	stdout, stderr string
}

// execute runs quorate restore with the arguments in line, and then those in more.
func execute(t *testing.T, stdin, line string, more ...string) outcome {
	t.Helper()
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "none"))
	root := &cobra.Command{Use: "quorate", SilenceUsage: true, SilenceErrors: true}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cli.UsageError(err) })
	root.AddCommand(NewCommand("v9.9.9"))
	var stdout, stderr bytes.Buffer
	root.SetArgs(append(strings.Fields("restore "+line), more...))
	root.SetIn(strings.NewReader(stdin))
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	err := root.ExecuteContext(t.Context())
	if err != nil {
		stderr.WriteString(err.Error())
	}
	return outcome{cli.ExitCode(err), stdout.String(), preparingLine.ReplaceAllString(stderr.String(), "")}
}

// serve starts an API server, and returns the flags that lead to it.
func serve(t *testing.T, api http.Handler) []string {
	t.Helper()
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	return []string{"--server", server.URL, "-n", "default"}
}

// etcdAPI has a healthy Etcd of one member with a snapshot. It sends the spec of each EtcdOperation
// that is created to the channel.
func etcdAPI(name string, created chan<- v1alpha1.EtcdOperationSpec) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch path.Base(r.URL.Path) {
		case name:
			e := &v1alpha1.Etcd{}
			e.APIVersion, e.Kind, e.Namespace, e.Name, e.Spec.Replicas = v1alpha1.GroupVersion.String(), "Etcd", "default", name, new(int32(1))
			e.Status = v1alpha1.EtcdStatus{ClusterID: "c1", Replicas: 1, Members: []v1alpha1.EtcdMember{{Name: name + "-0", Role: v1alpha1.RoleVoter, Healthy: true}}}
			_ = json.NewEncoder(w).Encode(e)
		case "etcdbackups":
			_, _ = io.WriteString(w, `{"kind":"EtcdBackupList","apiVersion":"quorate.dev/v1alpha1","items":[{"metadata":{"name":"nightly"},"spec":{"etcdRef":{"name":"`+name+`"}},
				"status":{"snapshots":[{"name":"`+lostSnapshot+`","time":"2030-01-02T15:04:05Z"}]}}]}`)
		case "etcdoperations":
			if r.Method == http.MethodGet {
				_ = json.NewEncoder(w).Encode(v1alpha1.EtcdOperationList{})
				return
			}
			var op v1alpha1.EtcdOperation
			_ = json.NewDecoder(r.Body).Decode(&op)
			if !r.URL.Query().Has("dryRun") {
				created <- op.Spec
			}
			_ = json.NewEncoder(w).Encode(op)
		default:
			http.NotFound(w, r)
		}
	}
}

// The Etcd is named like another subcommand.
func TestEtcdCreatesTheOperation(t *testing.T) {
	want := v1alpha1.EtcdOperationSpec{
		Kind: v1alpha1.OperationRestore, EtcdRef: v1alpha1.LocalRef{Name: "talos"}, Confirm: "talos", ClusterID: "c1",
		Restore: &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "nightly"}, Snapshot: lostSnapshot, WithoutUndo: true},
	}
	created := make(chan v1alpha1.EtcdOperationSpec, 2)
	line := "etcd talos --override --yes --confirm talos --backup nightly --without-undo --snapshot " + lostSnapshot
	got := execute(t, "", line, serve(t, etcdAPI("talos", created))...)
	if got.code != cli.ExitOK || len(created) != 1 {
		t.Fatalf("%d operations, %+v", len(created), got)
	}
	if spec := <-created; !reflect.DeepEqual(spec, want) {
		t.Errorf("created %+v, want %+v", spec, want)
	}
}

func TestTalosCreatesTheOperation(t *testing.T) {
	want := v1alpha1.EtcdRestoreSpec{
		BackupRef: v1alpha1.LocalRef{Name: "nightly"}, Snapshot: lostSnapshot, Confirm: "prod",
		WithoutUndo: true, AllowUnconditionalStore: true, AllowUnsignedSnapshot: true, WriteStopDeadlineSeconds: 1200,
	}
	api := &liveAPI{allowed: true}
	const line = "talos --override --follow --without-undo --write-stop-deadline 20m --allow-unconditional-store --allow-unsigned --snapshot "
	got := execute(t, "y\nprod\n", line+lostSnapshot, serve(t, api)...)
	if got.code != cli.ExitOK || len(api.created) != 1 || !strings.HasSuffix(got.stdout, " completed\n") {
		t.Fatalf("%d operations, %+v", len(api.created), got)
	}
	if spec := *api.created[0].Spec.EtcdRestore; spec != want {
		t.Errorf("created %+v, want %+v", spec, want)
	}
}

func TestTalosTakesTheClusterAsAnArgument(t *testing.T) {
	if got := execute(t, "", "talos pier --plan", serve(t, http.NotFoundHandler())...); !strings.Contains(got.stderr, "pier") {
		t.Errorf("the command did not look for the cluster: %+v", got)
	}
}

func TestSubcommandsCheckTheirFlags(t *testing.T) {
	l := newLost(t)
	etcd, talos := serve(t, etcdAPI("orders", nil)), serve(t, &liveAPI{allowed: true})
	// Nothing listens on these endpoints.
	offline := []string{"--bundle", l.bundle, "--store", l.folder, "--snapshot", lostSnapshot, "--node-endpoint", "127.9.8.7:1", "--node-endpoint", "127.9.8.8:1"}
	for _, tt := range []struct {
		subcommand, flags string
		more              []string
		code              int
		says              string
	}{
		{"etcd orders", "--plan", etcd, cli.ExitOK, "Restore Etcd orders in namespace default"},
		{"etcd orders", "--plan -o json", etcd, cli.ExitOK, `"title": "Restore Etcd orders"`},
		{"etcd orders", "--plan --recover-quorum --without orders-0 -o json", etcd, cli.ExitFailed, `"kind": "recover-quorum"`},
		{"etcd orders", "--plan --recover-quorum --backup nightly", etcd, cli.ExitUsage, "--recover-quorum does not use a snapshot"},
		{"etcd orders", "", etcd, cli.ExitFailed, "requires --override"},
		{"talos", "", talos, cli.ExitFailed, "requires --override"},
		{"talos", "--override --allow-unsigned", talos, cli.ExitUsage, "--allow-unsigned requires --snapshot"},
		{"talos", "--plan -o xml", talos, cli.ExitUsage, `unknown output format "xml"`},
		{"etcd orders", "--plan --write-stop-deadline 0", etcd, cli.ExitUsage, "must be between 30s and 24h"},
		{"talos", "--plan --write-stop-deadline 29s", talos, cli.ExitUsage, "must be between 30s and 24h"},
		{"talos-offline", "--plan --write-stop-deadline 25h", offline, cli.ExitUsage, "must be between 30s and 24h"},
		{"etcd orders", "-y --confirm orders", etcd, cli.ExitFailed, "requires --override"},
		{"etcd orders", "-y --override", etcd, cli.ExitFailed, "Use --confirm to pass the name"},
		{"etcd orders", "--plan --revision 7", etcd, cli.ExitFailed, "revision 7"},
		{"talos-offline", "", nil, cli.ExitUsage, "--bundle is required"},
		{"talos-offline", "--plan", offline, cli.ExitOK, "127.9.8.7:1, 127.9.8.8:1"},
		{"talos-offline", "--yes --confirm test", offline, cli.ExitFailed, `"test" does not match the cluster name "prod"`},
	} {
		got := execute(t, "", tt.subcommand+" "+tt.flags, tt.more...)
		if got.code != tt.code || !strings.Contains(got.stdout+got.stderr, tt.says) {
			t.Errorf("%s %s: got %+v, want exit code %d and %q", tt.subcommand, tt.flags, got, tt.code, tt.says)
		}
	}
}

func TestSubcommandsHaveOnlyTheirOwnFlags(t *testing.T) {
	const shared = " snapshot time revision latest plan yes confirm without-undo write-stop-deadline output"
	kubectl := pflag.NewFlagSet("kubectl", pflag.ContinueOnError)
	newOptions("").flags.AddFlags(kubectl)
	var connection string
	kubectl.VisitAll(func(f *pflag.Flag) { connection += " " + f.Name })

	parent := NewCommand("")
	for line, own := range map[string]string{
		"etcd orders": "backup recover-quorum allow-outdated without override follow" + shared + connection,
		"talos": "backup override follow allow-unsigned allow-unconditional-store allow-application-data-loss " +
			"installation" + shared + connection,
		"talos-offline": "bundle scratch store s3-endpoint s3-host-style s3-region s3-ca s3-server-side-encryption s3-kms-key-id " +
			"azure-endpoint azure-ca node-endpoint recover-quorum without adopt-marker allow-unsigned allow-application-data-loss " +
			"abandon allow-outdated file survivor trust-file without-disk" + shared,
	} {
		cmd, _, err := parent.Find(strings.Fields(line))
		check(t, err)
		for name := range strings.FieldsSeq(own) {
			if f := cmd.Flag(name); f == nil || f.Hidden {
				t.Errorf("%s: --%s is missing or hidden", line, name)
			}
		}
		newOptions("").restoreFlags.VisitAll(func(f *pflag.Flag) {
			if slices.Contains(strings.Fields(own), f.Name) {
				return
			}
			want := outcome{code: cli.ExitUsage, stderr: "unknown flag: --" + f.Name}
			if got := execute(t, "", line+" --"+f.Name+"=true"); got != want {
				t.Errorf("%s: got %+v, want %+v", line, got, want)
			}
		})
	}
}

func TestArguments(t *testing.T) {
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"etcd"}, "accepts 1 arg(s), received 0"},
		{[]string{"etcd", ""}, "the name of the Etcd must not be empty"},
		{[]string{"talos", ""}, "the name of the TalosCluster must not be empty"},
		{[]string{"talos", "--cluster", "test"}, "unknown flag: --cluster"},
		{[]string{"--live"}, "unknown flag: --live"},
		{[]string{"talos-offline", "prod"}, `unknown command "prod" for "quorate restore talos-offline"`},
		{[]string{"orders"}, `unknown command "orders" for "quorate restore"`},
	} {
		if got := execute(t, "", "", tt.args...); got != (outcome{code: cli.ExitUsage, stderr: tt.want}) {
			t.Errorf("%q: got %+v, want a usage error %q", tt.args, got, tt.want)
		}
	}
}
