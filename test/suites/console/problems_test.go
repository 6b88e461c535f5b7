package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-rod/rod/lib/input"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/browser"
	"github.com/quorate/quorate/test/harness/world"
)

// formed is an Etcd that has had a quorum.
func (s scene) formed(name string, healthy, all int) *v1alpha1.Etcd {
	e := s.etcd(name, healthy, all)
	e.Status.ClusterID = "c1"
	s.reports(e)
	return e
}

// listing creates a backup that lists one snapshot, and has no object store.
func (s scene) listing(e *v1alpha1.Etcd, conditions ...metav1.Condition) {
	s.has(&v1alpha1.EtcdBackup{
		ObjectMeta: s.named("hourly"),
		Spec: v1alpha1.EtcdBackupSpec{
			EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Schedule: "@hourly", IdentityRef: v1alpha1.LocalRef{Name: "key"},
			ObjectStore: v1alpha1.ObjectStore{Bucket: "backups"},
		},
		Status: v1alpha1.TalosEtcdBackupStatus{Conditions: conditions, Snapshots: []v1alpha1.Snapshot{
			{Name: "etcd-20300102T150405Z.snapshot.age", Time: ago(5), Verified: new(ago(5)), Revision: 700, Signed: true},
		}},
	})
}

func (s scene) operations() []v1alpha1.EtcdOperation {
	var all v1alpha1.EtcdOperationList
	must(s.t, admin.List(s.t.Context(), &all, client.InNamespace(s.namespace)))
	return all.Items
}

func notReady(reason, message string) metav1.Condition {
	c := condition(v1alpha1.ConditionReady, reason, message)
	c.Status = metav1.ConditionFalse
	return c
}

// shows checks the text of the first element that a selector matches, without waiting. A text after "!" must be absent.
func shows(t *testing.T, tab *browser.Tab, selector string, texts ...string) {
	t.Helper()
	got := tab.Eval(fmt.Sprintf(`(document.querySelector(%q)?.innerText ?? "").replace(/\s+/g, " ")`, selector))
	for _, text := range texts {
		if text, isAbsent := strings.CutPrefix(text, "!"); strings.Contains(got, text) == isAbsent {
			t.Errorf("%s has %q: %t, want %t:\n%s", selector, text, isAbsent, !isAbsent, got)
		}
	}
}

// isInView checks that an element is visible without scrolling.
func isInView(t *testing.T, tab *browser.Tab, selector string) {
	t.Helper()
	const atCentre = `{
		const e = document.querySelector(%q), box = e?.getBoundingClientRect();
		!!e && e.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2));
	}`
	if tab.Eval(fmt.Sprintf(atCentre, selector)) != "true" {
		t.Errorf("%s is not in view", selector)
	}
}

func TestRepeatedRestoreCreatesOneOperation(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "repeated")
	s.listing(s.formed("orders", 3, 3))
	tab.Go(s.console(world.Admin).Link())
	tab.Enter("orders")
	tab.Enter("Restore etcd-2030")
	isInView(t, tab, "#verdict")
	isInView(t, tab, "#typed")
	tab.TabTo("Type the name")
	tab.Type("orders")
	// The second click cancels the first one's request, which the console has already received. Names have the time in seconds.
	tab.Eval(`{
		const form = document.forms[0], body = new URLSearchParams(new FormData(form, form.querySelector("button")));
		window.dialogPath = location.href;
		fetch(form.action, {method: "POST", body}).then(() => window.sent = Math.floor(Date.now() / 1000));
	}`)
	dialog := tab.Eval(`dialogPath`)
	tab.Until(`Math.floor(Date.now() / 1000) > sent`)
	tab.Enter("Restore Etcd orders")
	shows(t, tab, "main", "etcd members")
	if all := s.operations(); len(all) != 1 {
		t.Errorf("got %d operations, want 1", len(all))
	}
	tab.Go(dialog)
	shows(t, tab, "dialog", "Refused", "orders-restore-", "!Type the name")
}

func TestListShowsTheProblemsOfAPage(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "hidden")
	s.formed("carts", 3, 3)
	s.formed("orders", 3, 3)
	s.listing(s.formed("stock", 3, 3), notReady(v1alpha1.ReasonStoreUnreachable, "Cannot reach bucket backups."))
	tab.Go(s.console(world.Admin).Link())
	shows(t, tab, "h1", "1 cluster needs attention")
	shows(t, tab, "tbody tr", "stock", "Backup hourly is failing")
	tab.Audit("clusters-attention")
	tab.Enter("stock")
	shows(t, tab, "#needs", "1 item needs attention", "Backup hourly is failing")
}

func TestWaitingRestoreCanBeCanceled(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "waiting")
	e := s.formed("orders", 3, 3)
	s.listing(e, notReady(v1alpha1.ReasonStoreUnreachable, "Cannot reach bucket backups."))
	s.has(&v1alpha1.EtcdOperation{
		ObjectMeta: s.named("rewind"),
		Spec: v1alpha1.EtcdOperationSpec{
			Kind: v1alpha1.OperationRestore, EtcdRef: v1alpha1.LocalRef{Name: e.Name}, Confirm: e.Name, ClusterID: e.Status.ClusterID,
			Restore: &v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "hourly"}, Snapshot: "etcd-20300102T150405Z.snapshot.age"},
		},
		Status: v1alpha1.EtcdOperationStatus{Phase: v1alpha1.PhasePending, Message: "Waiting for the object store."},
	})
	tab.Go(s.console(world.Admin).Link())
	shows(t, tab, "tbody tr", "A restore is pending")
	tab.Enter("orders")
	shows(t, tab, "#on-its-way", "A restore is pending", "Waiting for the object store.", "starts by itself")
	isInView(t, tab, "#on-its-way .button")
	tab.Audit("restore-pending")
	tab.Enter("Cancel rewind")
	shows(t, tab, "dialog", "Allowed", "continue with their old data")
	tab.Enter("Cancel operation rewind")
	shows(t, tab, "main", "etcd members", "!A restore is pending")
	if all := s.operations(); len(all) > 0 {
		t.Errorf("the operation still exists: %+v", all)
	}
}

func TestRestoreWithoutAPossibleSafetySnapshotIsRefused(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "lost")
	e := s.formed("orders", 0, 1)
	e.Status.Disks = []v1alpha1.MemberDisk{{Name: "orders-0", State: v1alpha1.DiskEmpty}}
	s.reports(e)
	s.listing(e)
	tab.Go(s.console(world.Admin).Link())
	tab.Enter("Open orders")
	tab.Enter("Restore etcd-2030")
	shows(t, tab, "dialog", "Refused", "safety snapshot", "quorate restore etcd orders", "--without-undo", "!Allowed")
	isInView(t, tab, "#verdict")
	tab.Audit("restore-refused")
}

func TestRecoveryIsOfferedOnlyForALostQuorum(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "unformed")
	unformed, resuming := s.etcd("unformed", 0, 3), s.formed("resuming", 0, 3)
	s.formed("lost", 0, 3)
	unformed.Status.ClusterID, unformed.Status.Members = "", nil
	unformed.Status.Conditions = append(unformed.Status.Conditions,
		condition(v1alpha1.ConditionStalled, v1alpha1.ReasonUnschedulable, "Kubernetes cannot schedule unformed-0."))
	s.reports(unformed)
	message := resuming.Status.Conditions[0].Message
	resuming.Status.Problems = []v1alpha1.Problem{{
		ID: v1alpha1.ReasonNoQuorum, Severity: v1alpha1.SeverityInfo, Conditions: []string{v1alpha1.ConditionQuorate},
		Message: message, Cause: message,
	}}
	s.reports(resuming)
	c := s.console(world.Admin)
	tab.Go(c.Link())
	for name, want := range map[string]string{
		"unformed": "!Recover the quorum", "resuming": "!Recover the quorum", "lost": "Recover the quorum",
	} {
		tab.Go(c.Base + "/etcds/unformed/" + name)
		shows(t, tab, "main", name, want)
	}
}

func TestEveryProblemHasACommand(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "broken")
	down, degraded := s.formed("down", 0, 3), s.formed("degraded", 2, 3)
	degraded.Status.Conditions = append(degraded.Status.Conditions, notReady(v1alpha1.ReasonMemberUnhealthy, "Cannot pull the image."))
	s.reports(degraded)
	s.listing(down, notReady(v1alpha1.ReasonStoreUnreachable, "Cannot reach bucket backups."))
	c := s.console(world.Admin)
	tab.Go(c.Link())
	tab.Go(c.Base + "/etcds/broken/degraded")
	shows(t, tab, "#needs .command", "kubectl get pods -n broken")
	tab.Go(c.Base + "/etcds/broken/down")
	shows(t, tab, "#way-out .command", "kubectl get pods -n broken")
	shows(t, tab, "#needs .command", "kubectl describe etcdbackup/hourly -n broken")
}

func TestWrongInputReturnsToItsForm(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "input")
	s.recorded(t, s.formed("orders", 3, 3), []string{"/a"}, []string{"/b"})
	c := s.console(world.Admin)
	tab.Go(c.Link())
	for _, wrong := range []struct{ field, value, want string }{
		{"time", "", "is not a time"}, {"time", "2030-01-02 13:07", "is not a time"}, {"revision", "0", "is not a revision"},
	} {
		tab.Go(c.Base + "/etcds/input/orders/restore/hourly")
		tab.Eval(fmt.Sprintf(`document.querySelector("[value=%s]").click(); document.forms[0].%[1]s.value = %q`, wrong.field, wrong.value))
		tab.Enter("Review the plan")
		shows(t, tab, "form [role=alert]", wrong.want)
		if got := tab.Eval(`(f => f?.to.value + "=" + f?.[f.to.value].value)(document.forms[0])`); got != wrong.field+"="+wrong.value {
			t.Errorf("the form has %s, want %s=%s", got, wrong.field, wrong.value)
		}
	}

	const compare = "/etcdbackups/input/hourly/compare"
	for want, choose := range map[string]string{
		"two different snapshots": `f.from.value = f.to.value`, "no trusted snapshot": `f.from.selectedIndex = 3`,
	} {
		tab.Go(c.Base + compare)
		tab.Eval(`(f => ` + choose + `)(document.forms[0])`)
		tab.Enter("Compare")
		tab.Reads(want)
		shows(t, tab, "form [role=alert]", want)
	}
	tab.Go(c.Base + compare)
	must(t, shared.DeleteAnyway(t.Context(), "-n", s.namespace, "secret", "vault"))
	tab.TabTo("Compare")
	tab.Leave(input.Enter)
	shows(t, tab, "form [role=alert]", "vault")
	tab.Audit("compare-refused")
}
