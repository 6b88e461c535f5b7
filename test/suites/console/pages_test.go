package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/go-rod/rod/lib/input"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/browser"
	"github.com/quorate/quorate/test/harness/world"
)

// All pages are reached by keyboard, pass the audit, and read the same without script.
func TestPages(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "plant")
	c := s.console(world.Admin)
	tab.Go(c.Link())
	tab.Reads("No clusters yet")
	s.growing("orders")
	s.etcd("carts", 2, 3)
	s.etcd("telemetry-ingest-europe-north-blue", 9, 9)
	s.talos("paint-shop", 1, 12)
	_, late := s.talos("harbour", 3, 372)
	op := s.paused(late, "harbour-2 has not come back within 60 minutes.")
	s.talos("factory", 3, 9)
	worker := s.machine("factory", "worker-3", v1alpha1.MachineWorker, true)
	worker.Status.Conditions = append(worker.Status.Conditions, condition(v1alpha1.ConditionRebootRequired, "ConfigurationStaged", "It has stored another configuration than it runs with."))
	s.reports(worker)
	s.event(worker, "It needs a reboot.")

	for _, script := range []bool{true, false} {
		tab.Script(script)
		for _, p := range []struct {
			name       string
			way, reads []string
		}{
			{"clusters", nil, []string{"paint-shop is not quorate", "6 clusters: 5 quorate, 1 not quorate", "Quorate, at risk", "Scaling out from 3 to 5", "Overdue 6 h"}},
			{"cluster-down", []string{"Open paint-shop"}, []string{"until 2 of 3 voters respond", "quorate restore talos-offline", "paint-shop-2 Unhealthy since", "paint-shop-2 Unreachable"}},
			{"cluster", []string{"factory"}, []string{
				"Voter failures tolerated: 1.", "worker-3 needs a reboot", "worker-3: It needs a reboot.",
				"factory-0 Healthy Voter, leader 3.6.16 612 MiB",
			}},
			{"snapshots", []string{"factory", "Restore from backup"}, []string{"151 MiB 48 213 480", "Show 40 older snapshots"}},
			{"plan-blocked", []string{"harbour", "Restore from backup", "Review the plan"}, []string{"Operation unfinished", "Could not inspect the snapshot and etcd"}},
			{"operation-paused", []string{"harbour", op.Name}, []string{"The restore of harbour has stopped", "Paused at Wiping", "Release the restore"}},
			{"etcd", []string{"orders"}, []string{"orders-3 Catching up"}},
			{"delete", []string{"factory", "Delete worker-3"}, []string{"Node worker-3 is drained", "Allowed"}},
		} {
			tab.Go(c.Base + "/")
			for _, label := range p.way {
				tab.Enter(label)
			}
			if tab.Reads(p.reads...); script {
				tab.Audit(p.name)
			}
		}
		if modal := tab.Eval(`document.querySelector("dialog").matches(":modal")`); modal != fmt.Sprint(script) {
			t.Errorf("with script %t, that the dialog is modal is %s", script, modal)
		}
	}
	var all []struct{ Name string }
	if c.Data("/?find=O", nil, http.StatusOK, &all); fmt.Sprint(all) != "[{paint-shop} {factory} {harbour} {orders} {telemetry-ingest-europe-north-blue}]" {
		t.Errorf("found, the worst first: %v", all)
	}
}

// A page follows the world, leaves alone what the person is doing, and says when it is old.
func TestLiveUpdates(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "live")
	s.etcd("carts", 3, 3)
	e, c := s.etcd("orders", 3, 3), s.console(world.Alice)
	healthy := func(n int) {
		e.Status.Members, e.Status.Conditions = voters(e.Name, n, 3)
		s.reports(e)
	}
	tab.Go(c.Link())
	tab.TabTo("Find a cluster")
	tab.Type("ord")
	tab.TabTo("orders")
	healthy(1)
	tab.Reads("orders is not quorate")
	if got := tab.Eval(`[document.title, document.activeElement.textContent, document.getElementById("find").value].join()`); got != "orders is not quorate · Quorate,orders,ord" {
		t.Errorf("title, focus and typed text are %q", got)
	}

	must(t, c.Signal(syscall.SIGSTOP))
	tab.Reads("The console is not responding")
	healthy(3)
	must(t, c.Signal(syscall.SIGCONT))
	tab.Reads("All 2 clusters are quorate")
	tab.Until(`document.getElementById("lost").hidden`)
	const content = `document.querySelector("main").innerHTML.replace(/\s+/g, " ")`
	updated := tab.Eval(content)
	if tab.Go(c.Base + "/"); updated != tab.Eval(content) {
		t.Errorf("updated, the page is\n%s\nand loaded anew\n%s", updated, tab.Eval(content))
	}

	tab.Enter("orders")
	must(t, shared.DeleteAnyway(t.Context(), "-n", e.Namespace, "etcd", e.Name))
	tab.Reads(`"orders" not found`)
	tab.Audit("trouble")
}

// Each change shows the verdict of admission first, and showing it changes nothing.
func TestChanges(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "changes")
	e, c := s.growing("orders"), s.console(world.Alice)
	_, b := s.talos("factory", 3, 5)
	worker, op := s.machine("factory", "worker-1", v1alpha1.MachineWorker, true), s.paused(b, "It has stopped.")
	s.hold(e, "7")
	unchanged := func(o client.Object) {
		t.Helper()
		before := o.GetResourceVersion()
		if s.reread(o); o.GetResourceVersion() != before {
			t.Errorf("%s was changed: %+v", o.GetName(), o)
		}
	}

	tab.Go(c.Link())
	tab.Enter("orders")
	tab.Enter("Scale")
	tab.Press(input.ArrowDown)
	tab.Reads("3 1 Refused Scaling in from 5 to 3 replicas is refused", "(scale-in-blocked)")
	tab.Audit("scale")
	tab.Press(input.ArrowUp, input.ArrowUp)
	tab.Reads("7 3 Allowed The Etcd scales out from 5 to 7")
	unchanged(e)
	tab.Enter("Scale to 7")
	tab.Reads("Desired members 7")

	tab.Enter("Release orders")
	tab.Reads("etcd/orders in changes is held after a restore (epoch 7)", "Allowed")
	s.reread(e)
	s.hold(e, "8")
	tab.Enter("Release orders")
	tab.Reads("the object changed after this page was loaded", "is held after a restore (epoch 8)")
	unchanged(e)
	tab.Enter("Release orders")
	if s.reread(e); len(e.Annotations) > 0 {
		t.Errorf("it is not released: %v", e.Annotations)
	}

	tab.Enter("Quorate")
	tab.Enter("factory")
	tab.Enter("Back up now")
	tab.Reads("Allowed")
	unchanged(b)
	tab.Enter("Take a snapshot")
	tab.Reads("A snapshot has been requested")

	tab.Enter("Delete factory-1")
	tab.Reads("Refused", "(machine-delete-below-count)")
	tab.Until(`document.querySelector("button").disabled && !document.body.innerText.includes("allow-delete")`)
	tab.Leave(input.Escape)
	tab.Script(false)
	tab.Enter("Delete worker-1")
	for _, name := range []string{"worker-2", "worker-1"} {
		unchanged(worker)
		tab.TabTo("Type the name")
		tab.Type(name)
		tab.Leave(input.Enter)
	}
	if err := admin.Get(t.Context(), client.ObjectKeyFromObject(worker), worker); !apierrors.IsNotFound(err) {
		t.Errorf("the machine is not deleted: %v", err)
	}

	tab.Enter(op.Name)
	tab.Enter("Release the restore")
	tab.Reads("Refused", "(release-needs-override)")
}

func TestRefusedDeletionLeavesTheMachineProtected(t *testing.T) {
	s := newScene(t, "protected")
	s.talos("factory", 3, 5)
	c, path := s.console(world.Alice), "/talosmachines/protected/factory-1/delete"
	var q struct {
		Seen   string
		Errors []string
	}
	c.Data(path, nil, http.StatusOK, &q)
	c.Data(path, url.Values{"seen": {q.Seen}, "choice": {"yes"}, "confirm": {"factory-1"}}, http.StatusUnprocessableEntity, &q)
	m := &v1alpha1.TalosMachine{ObjectMeta: s.named("factory-1")}
	if s.reread(m); len(m.Annotations) > 0 || !strings.Contains(fmt.Sprint(q.Errors), "machine-delete-below-count") {
		t.Errorf("after %q it has %v", q.Errors, m.Annotations)
	}
}

func TestViewerOfOneNamespace(t *testing.T) {
	const bob = "bob@example.com"
	tab, s := browser.Open(t), scene{t, metav1.NamespaceDefault}
	s.etcd("orders", 3, 3)
	access, err := shared.Access(world.Admin)
	must(t, err)
	tab.Go(browser.StartConsole(t, shared.Binary, access.Kubeconfig, "--as", bob).Link())
	tab.Reads("Start the console with -n")
	_, err = shared.Kubectl(t.Context(), world.Admin, "", "create", "rolebinding", "bob", "--clusterrole=quorate-viewer", "--user="+bob)
	must(t, err)
	tab.Reads("In namespace default, 1 cluster")
	tab.Enter("orders")
	tab.Reads("Unavailable information events is forbidden")
	tab.Enter("Scale")
	tab.Press(input.ArrowUp)
	tab.Reads("5 2 Refused", `cannot patch resource "etcds/scale"`)
}

func TestDataIsTheCommandLines(t *testing.T) {
	s := newScene(t, "data")
	_, b := s.talos("factory", 3, 5)
	op, c := s.paused(b, "It has stopped."), s.console(world.Alice)
	access, err := shared.Access(world.Alice)
	must(t, err)
	for path, command := range map[string][]string{
		"/talosclusters/data/factory/restore": {"backup", "list"},
		"/talosoperations/data/" + op.Name:    {"operation", "get", op.Name},
	} {
		printed, err := exec.CommandContext(t.Context(), shared.Binary, append(command, "-n", s.namespace, "-o", "json", "--kubeconfig", access.Kubeconfig)...).Output()
		must(t, err)
		var got, want any
		must(t, json.Unmarshal(printed, &want))
		if c.Data(path, nil, http.StatusOK, &got); !reflect.DeepEqual(got, want) {
			t.Errorf("%s gives\n%v\nand the command\n%v", path, got, want)
		}
	}
}

// Text with markup in it stays text, in a page as it is loaded and in its updates.
func TestTextStaysText(t *testing.T) {
	const markup = `"'><u x=y>&amp;{{.}}</u>`
	text := func(where string) string { return where + markup }
	tab, s := browser.Open(t), newScene(t, "markup")
	e, c := s.etcd("orders", 1, 3), s.console(world.Admin)
	tab.Go(c.Link())
	e.Status.Conditions[0].Message = text("condition") + "\n\ndata: {}\n\n\u202e" + strings.Repeat("long", 100)
	e.Status.Members[0].Name = text("member")
	s.reports(e)
	s.event(e, text("event"))
	s.hold(e, text("annotation"))
	cluster, b := s.talos("factory", 3, 5)
	cluster.Status.Lock = &v1alpha1.ClusterLock{Holder: "a", Operation: text("lock"), AcquiredAt: ago(1)}
	s.reports(cluster)
	b.Status.Snapshots[0].UndoOf = text("undo")
	s.reports(b)
	op := s.paused(b, text("failure"))
	plan := c.Data("/talosclusters/markup/factory/restore", url.Values{"snapshot": {b.Name + "/" + b.Status.Snapshots[0].Name}}, http.StatusCreated, new(any))

	shows := func(wheres ...string) {
		t.Helper()
		for _, where := range wheres {
			tab.Reads(text(where))
		}
		tab.Until(`!document.querySelector("u, [x]") && !document.body.textContent.includes("\u202e")`)
	}
	shows("condition")
	tab.Audit("markup")
	for path, wheres := range map[string][]string{
		"/?find=" + url.QueryEscape(text("find")):       {"condition", "find"},
		"/etcds/markup/orders":                          {"condition", "member", "event"},
		"/etcds/markup/orders/release":                  {"annotation"},
		"/talosclusters/markup/factory":                 {"lock"},
		"/talosclusters/markup/factory/restore":         {"undo"},
		"/talosoperations/markup/" + op.Name:            {"failure"},
		"/etcds/markup/" + url.PathEscape(text("name")): nil,
		plan: {"undo"},
	} {
		tab.Go(c.Base + path)
		shows(wheres...)
	}
}

// Another server on loopback is the same site to a browser, and would get the cookie.
func TestAnotherServerOnLoopback(t *testing.T) {
	tab, s := browser.Open(t), newScene(t, "neighbour")
	c := s.console(world.Admin)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<html>%d cookies <form method=post action="%s/talosclusters/a/b/restore"><button>Send</button></form>`, len(r.Cookies()), c.Base)
	}))
	defer other.Close()
	tab.Go(c.Link())
	tab.Go(other.URL)
	tab.Reads("0 cookies")
	tab.Enter("Send")
	tab.Reads("The console does not accept requests from other sites")
}
