package restore

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/operate"
)

const question = "\nRestore etcd of cluster prod? [y/N] "

// Who is asked what, and what stops it: nothing is created then.
//
// covers: C-39
func TestRestoreLiveAsks(t *testing.T) {
	const name = "Type the cluster name to confirm: "
	for _, tt := range []struct {
		name string
		in   string
		args []string
		deny bool
		code int
		want string
	}{
		{"without --override nothing is even read", "y\nprod\n", nil, false, cli.ExitFailed, "quorate: restoring a running cluster requires --override, because all writes after the snapshot will be lost. Use --plan to see what would be lost\n"},
		{"without the verb", "y\nprod\n", []string{"--override"}, true, cli.ExitFailed, "quorate: restoring cluster prod is refused: you do not have the RBAC verb override on talosclusters.quorate.dev prod in namespace default. Ask an administrator to grant it, for example with the ClusterRole quorate-override\n"},
		{"no", "n\n", []string{"--override"}, false, cli.ExitFailed, question + "quorate: declined; nothing was changed\n"},
		{"return is no", "\n", []string{"--override"}, false, cli.ExitFailed, question + "quorate: declined; nothing was changed\n"},
		{"nobody", "", []string{"--override"}, false, cli.ExitFailed, question +
			"\nquorate: no answer on standard input; nothing was changed. Use --yes to skip the prompt, and --confirm to pass the name\n"},
		{"another name", "y\ntest\n", []string{"--override"}, false, cli.ExitFailed, question + name + "quorate: \"test\" does not match the cluster name \"prod\"; nothing was changed\n"},
		{"--yes does not skip the name", "", []string{"--override", "--yes"}, false, cli.ExitFailed, name + "\nquorate: no answer on standard input; nothing was changed. Use --confirm to pass the name\n"},
		{"--confirm with another name", "", []string{"--override", "--yes", "--confirm", "test"}, false, cli.ExitFailed, "quorate: \"test\" does not match the cluster name \"prod\"; nothing was changed\n"},
		{"no such cluster", "", []string{"--override", "--backup", "nightly", "--snapshot", "x"}, false, cli.ExitUsage, "quorate: \"x\" is not a valid snapshot name; expected a name such as etcd-20300102T150405Z.snapshot.age\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := &liveAPI{allowed: !tt.deny}
			code, _, errs := runLiveCommand(t, a, tt.in, tt.args...)
			if code != tt.code || errs != tt.want || len(a.created) != 0 {
				t.Errorf("exit %d, created %d, stderr\n%q, want\n%q", code, len(a.created), errs, tt.want)
			}
			if tt.args == nil && len(a.asked) != 0 {
				t.Errorf("the API server was asked %v", a.asked)
			}
		})
	}
}

// covers: C-39
func TestRestoreLiveOrders(t *testing.T) {
	a := &liveAPI{allowed: true, user: "alice@example.com"}
	code, out, errs := runLiveCommand(t, a, "y\nprod\n", "--override", "--without-undo", "--allow-unconditional-store")
	if code != cli.ExitOK || len(a.created) != 1 {
		t.Fatalf("exit %d, created %d, %s", code, len(a.created), errs)
	}
	op := a.created[0]
	spec := op.Spec.EtcdRestore
	if op.Namespace != "default" || !strings.HasPrefix(op.Name, "prod-restore-") || op.Spec.Kind != v1alpha1.OperationEtcdRestore || op.Spec.ClusterRef.Name != "prod" ||
		*spec != (v1alpha1.EtcdRestoreSpec{BackupRef: v1alpha1.LocalRef{Name: "nightly"}, Snapshot: "etcd-20300102T150405Z.snapshot.age", Confirm: "prod", WithoutUndo: true, AllowUnconditionalStore: true}) {
		t.Errorf("created %+v", op)
	}
	if len(op.Annotations) != 1 || op.Annotations[v1alpha1.AnnotationRequestedBy] != "alice@example.com" {
		t.Errorf("annotations %v", op.Annotations)
	}
	for _, want := range []string{
		"Restore plan for etcd of cluster default/prod from backup nightly\n", "Erase EPHEMERAL, with etcd's data, on cp-a, cp-b\n",
		"12 etcd revisions",
		"  - Could not inspect the snapshot and etcd: get Secret default/keys: you may not get Secret keys; get Secret default/bundle: you may not get Secret bundle.\n",
		"\ntalosoperation.quorate.dev/" + op.Name + " pending\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

// As data: the plan that a person reads is beside it, and the operation as it ended in it.
// A server that does not say who asks is no obstacle.
//
// covers: C-39
func TestRestoreLiveAsData(t *testing.T) {
	a := &liveAPI{allowed: true}
	code, out, errs := runLiveCommand(t, a, "", "--override", "--yes", "--confirm", "prod", "--follow", "-o", "json")
	var got operate.RestoreOutput
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("%v in %s, %s", err, out, errs)
	}
	if code != cli.ExitOK || got.Plan.ConfirmName != "prod" || got.Operation.Status.Phase != v1alpha1.PhaseCompleted || got.Operation.Annotations != nil {
		t.Errorf("exit %d, %s", code, out)
	}
	for _, want := range []string{"Steps\n", "Following the restore only through API server SERVER: the kubeconfig's server does not use TLS, so other API servers cannot be authenticated\n", "operation " + got.Operation.Name + " created\n"} {
		if !strings.Contains(errs, want) {
			t.Errorf("no %q in\n%s", want, errs)
		}
	}
}

// What stands in the way ends it before anybody is asked.
func TestRestoreLiveBlocked(t *testing.T) {
	a := &liveAPI{allowed: true, extra: `{"metadata":{"namespace":"default","name":"first"},"spec":{"kind":"etcd-restore","clusterRef":{"name":"prod"}},"status":{"phase":"Running"}}`}
	code, out, errs := runLiveCommand(t, a, "y\nprod\n", "--override", "-o", "yaml")
	if code != cli.ExitFailed || len(a.created) != 0 || !strings.HasSuffix(errs, "quorate: the restore is blocked; see the reasons at the end of the plan (1)\n") ||
		!strings.Contains(out, "Operation first of cluster prod has not finished (Running).") || strings.Contains(errs, question) {
		t.Errorf("exit %d, %s, %s", code, out, errs)
	}
}

func TestPlanTakesNoOverride(t *testing.T) {
	a := &liveAPI{}
	code, out, errs := runLiveCommand(t, a, "", "--plan", "--yes", "--confirm", "prod")
	if lost := strings.Index(out, "All writes after"); code != cli.ExitOK || len(a.created) > 0 || lost < 0 || lost > strings.Index(out, "\nSteps\n") {
		t.Errorf("exit code %d, %d operations:\n%s%s", code, len(a.created), out, errs)
	}
}
