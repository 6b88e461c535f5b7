package admission

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/admission/userrules"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/world"
)

const teamRule = `apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata: {name: has-team}
spec:
  resource: etcds
  operations: [CREATE, UPDATE, DELETE]
  namespaceSelector: {matchLabels: {teams: required}}
  action: %s
  expression: |
    (request.operation == 'DELETE' ? oldSelf : self)
      .metadata.?labels[?'team'].hasValue()
  message: An Etcd needs the label team.
`

// removeRules deletes all AdmissionRules, and waits until the manager has seen that.
func removeRules(t *testing.T) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	must(t, as(t, world.Admin).DeleteAllOf(ctx, &v1alpha1.AdmissionRule{}))
	must(t, cluster.Until(ctx, "a webhook without rules", func(ctx context.Context) error {
		c, err := shared.Client().AdmissionregistrationV1().ValidatingWebhookConfigurations().Get(ctx, world.ConfigurationName, metav1.GetOptions{})
		if err == nil && len(c.Webhooks[slices.IndexFunc(c.Webhooks, userrules.IsWebhook)].Rules) > 0 {
			return errOtherwise
		}
		return err
	}))
}

// applyTeamRule waits until the rule is Ready, and returns it.
func applyTeamRule(t *testing.T, action v1alpha1.RuleAction, replicas int) *v1alpha1.AdmissionRule {
	t.Helper()
	kubectl(t, world.Admin, "default", fmt.Sprintf(teamRule, action), "apply", "-f", "-")
	rule, admin := &v1alpha1.AdmissionRule{}, as(t, world.Admin)
	until(t, "the rule to be Ready", func(ctx context.Context) error {
		err := admin.Get(ctx, client.ObjectKey{Name: "has-team"}, rule)
		loaded := slices.DeleteFunc(slices.Clone(rule.Status.Replicas), func(r v1alpha1.RuleReplica) bool { return !r.Enforced || r.ObservedGeneration != rule.Generation })
		if s := rule.Status; err == nil && (s.ObservedGeneration != rule.Generation || !meta.IsStatusConditionTrue(s.Conditions, "Ready") || len(loaded) != replicas) {
			return fmt.Errorf("%w: %+v", errOtherwise, s)
		}
		return err
	})
	return rule
}

func TestAdmissionRule(t *testing.T) {
	ns, alice, refusing := namespace(t), as(t, world.Alice), []string{"has-team"}
	kubectl(t, world.Admin, ns, "", "label", "namespace", ns, "teams=required")
	older, elsewhere := etcd(ns, "older", 3), etcd(namespace(t), "elsewhere", 3)
	must(t, alice.Create(t.Context(), older))
	must(t, alice.Create(t.Context(), elsewhere))
	label := func(e *v1alpha1.Etcd) func(context.Context) error {
		return func(ctx context.Context) error {
			return alice.Patch(ctx, e.DeepCopy(), merge(`{"metadata":{"labels":{"a":"b"}}}`), client.DryRunAll)
		}
	}
	t.Cleanup(func() { removeRules(t) })

	t.Run("a typo is refused with its position", func(t *testing.T) {
		r := tryKubectl(t, world.Admin, ns, strings.Replace(fmt.Sprintf(teamRule, "Deny"), ".metadata", ".meta", 1), "apply", "-f", "-")
		if want := "spec.expression: Invalid value: line 2, column 3: undefined field 'meta'"; r.Code == 0 || !strings.Contains(r.Stderr, want) {
			t.Errorf("got %+v, want %q", r, want)
		}
	})
	t.Run("Warn warns once", func(t *testing.T) {
		applyTeamRule(t, v1alpha1.RuleWarn, 1)
		if r := tryKubectl(t, world.Alice, ns, "", "scale", "etcd/older", "--replicas=5"); r.Code != 0 || r.Stderr != "Warning: An Etcd needs the label team. (has-team)\n" {
			t.Errorf("got %+v", r)
		}
	})
	rule := applyTeamRule(t, v1alpha1.RuleDeny, 1)
	t.Run("the status lists violations", func(t *testing.T) {
		if want := []v1alpha1.RuleViolation{{Namespace: ns, Name: "older", Message: "An Etcd needs the label team. (has-team)"}}; !slices.Equal(rule.Status.Violations, want) {
			t.Errorf("got %+v, want %+v", rule.Status, want)
		}
	})
	t.Run("the owner sees the violation", func(t *testing.T) {
		until(t, "the problem", func(context.Context) error {
			return says(quorate(t, world.Alice, "", "status", "older", "-n", ns).Stdout, "Problem: older violates AdmissionRules")
		})
		must(t, alice.Get(t.Context(), key(older), older))
	})
	t.Run("Deny refuses every kind of request", func(t *testing.T) {
		eventuallyJudged(t, refusing, label(older))
		refusedBy(t, alice.Create(t.Context(), etcd(ns, "new", 3)), refusing)
		refusedBy(t, alice.SubResource("scale").Update(t.Context(), older.DeepCopy(), client.WithSubResourceBody(scaleTo(older, 7))), refusing)
		refusedBy(t, alice.Delete(t.Context(), older), refusing)
		must(t, label(elsewhere)(t.Context()))
		must(t, as(t, world.Controller).Patch(t.Context(), older, merge(`{"metadata":{"labels":{"by":"controller"}}}`)))
	})
	t.Run("the commands know it", func(t *testing.T) { testCommandsKnowTheRule(t, ns) })
	t.Run("each replica reports", func(t *testing.T) {
		second, err := shared.StartManager(t.Context(), "second", "--pod-name=second")
		must(t, err)
		defer func() { must(t, second.Stop()) }()
		applyTeamRule(t, v1alpha1.RuleDeny, 2)
	})
	t.Run("it is lifted while a finalizer keeps it", func(t *testing.T) {
		admin := as(t, world.Admin)
		must(t, admin.Patch(t.Context(), rule, merge(`{"metadata":{"finalizers":["example.com/keep"]}}`)))
		must(t, admin.Delete(t.Context(), rule))
		eventuallyJudged(t, nil, label(older))
		must(t, admin.Patch(t.Context(), rule, merge(`{"metadata":{"finalizers":null}}`)))
		rule = applyTeamRule(t, v1alpha1.RuleDeny, 1)
		eventuallyJudged(t, refusing, label(older))
	})
	t.Run("it can be deleted while the webhook is down", func(t *testing.T) {
		must(t, shared.StopManagers(t.Context()))
		err := as(t, world.Admin).Delete(t.Context(), rule)
		must(t, shared.StartManagers(t.Context()))
		must(t, err)
		eventuallyJudged(t, nil, label(older))
	})
}

func testCommandsKnowTheRule(t *testing.T, ns string) {
	// The CRD refuses this storage size, so why has to compute the webhook's verdict.
	v, _ := why(t, world.Admin, "{apiVersion: quorate.dev/v1alpha1, kind: Etcd, metadata: {name: a}, spec: {replicas: 3, storage: {size: 1Mi}}}", "-n", ns)
	if !strings.Contains(fmt.Sprint(v), "{webhook deny computed has-team ") {
		t.Errorf("quorate why: %+v", v)
	}
	if r := quorate(t, world.Admin, "", "policy", "explain", "has-team"); r.Code != 0 || !strings.Contains(r.Stdout, "namespaces with teams=required") {
		t.Errorf("quorate policy explain: %+v", r)
	}
	kubectl(t, world.Admin, ns, "", "label", "namespace", world.Namespace, "teams=required")
	defer kubectl(t, world.Admin, ns, "", "label", "namespace", world.Namespace, "teams-")
	until(t, "the doctor to name the rule", func(context.Context) error {
		return says(quorate(t, world.Admin, "", "doctor").Stdout, "which AdmissionRule has-team refuses")
	})
}

// TestPageOnPolicies runs the sh blocks of the page in an empty folder, and compares each text block
// with what the preceding commands print.
func TestPageOnPolicies(t *testing.T) {
	page, err := manual.Read(shared.Root, "docs/gate/rules.md")
	must(t, err)
	t.Cleanup(func() { removeRules(t) })
	ns, dir, tools := namespace(t), t.TempDir(), t.TempDir()
	must(t, as(t, world.Alice).Create(t.Context(), etcd(ns, "orders", 3)))
	must(t, os.Symlink(shared.Binary, filepath.Join(tools, "quorate")))
	kubeconfig, err := os.ReadFile(shared.Admin().Kubeconfig)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(tools, "kubeconfig"), kubeconfig, 0o600))
	run := func(command string) string {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", command)
		cmd.Dir, cmd.Env = dir, []string{
			"KUBECONFIG=" + filepath.Join(tools, "kubeconfig"), "HOME=" + tools, "PATH=" + tools + ":" + shared.Assets() + ":" + os.Getenv("PATH"),
			"AWS_EC2_METADATA_DISABLED=true",
		}
		out, err := cmd.CombinedOutput()
		if wantRefusal := strings.HasPrefix(command, "kubectl scale"); (err != nil) != wantRefusal {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
		return string(out)
	}
	run("kubectl config set-context --current --namespace=" + ns)
	commands, printed := 0, ""
	for _, block := range page.Blocks {
		switch block.Language {
		case "sh":
			printed = ""
			for command := range strings.Lines(block.Text) {
				commands, printed = commands+1, printed+run(command)
			}
		case "text":
			if !slices.Equal(strings.Fields(printed), strings.Fields(block.Text)) {
				t.Errorf("the commands print:\n%s\nbut the page shows:\n%s", printed, block.Text)
			}
		}
	}
	if commands == 0 || commands >= 10 {
		t.Errorf("the page has %d commands, want 1 to 9", commands)
	}
}
