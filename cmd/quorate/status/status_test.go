package status

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/lease"
	"github.com/quorate/quorate/internal/operate/report/terminal"
	"github.com/quorate/quorate/internal/restore/gate"
	"github.com/quorate/quorate/internal/testing/statusscreen"
)

func TestHealthyEtcd(t *testing.T) {
	a := serving(healthyEtcd("orders"), healthyEtcd("carts"), dailyBackup())
	expect(t, a.run(t, 0, "orders"), "Etcd shop/orders: Quorate Manager: Running", "Healthy voters: 3 of 3. Voter failures tolerated: 1.",
		"512 MiB of 2.0 GiB (25%), 300 MiB in use", "the last 10 min", "orders-1 Healthy leader 3.6.16 512 MiB", "No problems.", "!carts")
	expect(t, a.run(t, 0, "carts"), "Restore: No backup.")
	expect(t, a.run(t, 0, "orders -o json"), `"state": "Quorate", "current": true`, `"mayFail": 1`, `"leader": true`, `"revision": 100`,
		`"quota": 2147483648`, `"problems": []`)
	expect(t, a.run(t, 0, "orders -o yaml"), "state: Quorate", "problems: []")
}

func TestStaleStatusDoesNotLookHealthy(t *testing.T) {
	const was, unconfirmed = "Unknown (was quorate)", "Quorate (unconfirmed)"
	for says, c := range map[string]struct {
		state  string
		change func(*api, *v1alpha1.Etcd)
	}{
		"current for 1 h":      {was, func(a *api, _ *v1alpha1.Etcd) { a.leaseAge = time.Hour }},
		"pass --installation":  {was, func(a *api, _ *v1alpha1.Etcd) { a.refusals[lease.Election] = http.StatusNotFound }},
		"you need the role":    {unconfirmed, func(a *api, _ *v1alpha1.Etcd) { a.refusals[lease.Election] = http.StatusForbidden }},
		"Cannot read":          {unconfirmed, func(a *api, _ *v1alpha1.Etcd) { a.refusals[lease.Election] = http.StatusBadGateway }},
		"has led for 1 min":    {unconfirmed, func(a *api, _ *v1alpha1.Etcd) { a.leaseAge = time.Minute }},
		"No manager has led":   {unconfirmed, func(a *api, _ *v1alpha1.Etcd) { a.isReleased = true }},
		"clock is ahead":       {unconfirmed, func(a *api, _ *v1alpha1.Etcd) { a.leaseAge = -time.Hour }},
		"the current spec":     {unconfirmed, func(_ *api, e *v1alpha1.Etcd) { e.Generation++ }},
		"has not reported yet": {"Unknown", func(_ *api, e *v1alpha1.Etcd) { e.Status = v1alpha1.EtcdStatus{} }},
		"ERR_RECONCILE": {unconfirmed, func(_ *api, e *v1alpha1.Etcd) {
			e.Status.LastErrors = []v1alpha1.LastError{{Code: v1alpha1.ErrReconcile}}
		}},
	} {
		t.Run(says, func(t *testing.T) {
			e := healthyEtcd("orders")
			a := &api{objects: []client.Object{e}, refusals: map[string]int{}}
			c.change(a, e)
			text, data := a.run(t, 0, "orders"), a.run(t, 0, "-o json")
			expect(t, text, "orders: "+c.state, says, "!No problems")
			expect(t, data, `"current": false`, says)
			expect(t, a.run(t, 0, ""), "orders Etcd "+c.state)
			if c.state == was {
				expect(t, text+data, "!Healthy", "!leader", "!mayFail", `"quorate": "Unknown"`)
			}
		})
	}
}

func TestLossOfARestore(t *testing.T) {
	for name, c := range map[string]struct {
		want   string
		change func(*v1alpha1.TalosEtcdBackupStatus)
	}{
		"recorded changes": {"With --latest, would lose the writes of the last 2 min", func(s *v1alpha1.TalosEtcdBackupStatus) {
			s.Continuous = &v1alpha1.ContinuousStatus{Ranges: []v1alpha1.RestorableRange{{To: ago(2 * time.Minute), ToRevision: 200}}}
		}},
		"a newer import": {"Would lose the writes of the last 10 min", func(s *v1alpha1.TalosEtcdBackupStatus) {
			s.OtherSnapshots = []v1alpha1.Snapshot{{Name: "etcd-3", Time: ago(0), Imported: true}}
		}},
		"a newer snapshot without quorum": {"Would lose the writes of the last 10 min", func(s *v1alpha1.TalosEtcdBackupStatus) {
			s.Snapshots = slices.Insert(s.Snapshots, 0, v1alpha1.Snapshot{Name: "etcd-3", Time: ago(0), WithoutQuorum: true})
		}},
		"an empty successor": {"Unknown", func(s *v1alpha1.TalosEtcdBackupStatus) {
			s.Snapshots = slices.Insert(s.Snapshots, 0, v1alpha1.Snapshot{Name: "etcd-3", Time: ago(0), Revision: 1})
		}},
		"an earlier Etcd":   {"Unknown", func(s *v1alpha1.TalosEtcdBackupStatus) { s.Snapshots[0].OfEarlierEtcd = true }},
		"a safety snapshot": {"Unknown", func(s *v1alpha1.TalosEtcdBackupStatus) { s.Snapshots[0].UndoOf = "rewind" }},
		"no snapshot":       {"No snapshot", func(s *v1alpha1.TalosEtcdBackupStatus) { s.Snapshots = nil }},
	} {
		t.Run(name, func(t *testing.T) {
			b := dailyBackup()
			c.change(b.BackupStatus())
			expect(t, serving(healthyEtcd("orders"), b).run(t, 0, "orders"), "Restore: "+c.want)
		})
	}
}

func TestWarningsOfAReadyEtcdAreProblems(t *testing.T) {
	const kinds = "Paused VolumeSpaceLow MemberDisrupted VotersAtRisk DataOutdated DrainsBlocked CARotationBlocked NotYetInvented"
	for kind := range strings.FieldsSeq(kinds) {
		e := healthyEtcd("orders")
		set(&e.Status.Conditions, kind, "True", kind, "About "+kind+".")
		expect(t, serving(e).run(t, 0, "orders"), "Problem: orders", "About "+kind, "kubectl describe etcd/orders -n shop")
	}
	e, b := healthyEtcd("orders"), dailyBackup()
	e.Status.Space.Size, b.Status.Snapshots[0].Time = e.Status.Space.Quota, ago(72*time.Hour)
	gate.Hold(e, "7")
	expect(t, serving(e, b).run(t, 0, "orders"),
		"near its quota", "quorate backup now etcdbackup/daily -n shop", "quorate operation release etcd/orders -n shop")
}

func TestRequestedWorkIsNoProblem(t *testing.T) {
	e, b, op := healthyEtcd("orders"), dailyBackup(), &v1alpha1.EtcdOperation{ObjectMeta: named("rewind")}
	op.Spec.EtcdRef.Name, op.Status.Message = e.Name, "Writing the keys."
	set(&e.Status.Conditions, "Ready", "False", v1alpha1.ReasonRollingOut, "Restarting orders-2.")
	expect(t, serving(e).run(t, 0, "orders"), "Running: Rolling update Restarting orders-2.", "No problems.")
	expect(t, serving(e, op).run(t, 0, "orders"), "Running: A restore is pending Restarting orders-2.", "Writing the keys.",
		"quorate operation watch etcdoperation/rewind -n shop", "No problems.")
	op.Status.Phase = v1alpha1.PhasePaused
	expect(t, serving(e, op).run(t, 0, "orders"), "Problem: Operation rewind is paused")

	op.Namespace, b.Status.Snapshots[0].Time = "other", ago(72*time.Hour)
	set(&e.Status.Conditions, "Ready", "False", v1alpha1.ReasonHibernated, "Hibernated.")
	set(&e.Status.Conditions, "Quorate", "False", v1alpha1.ReasonHibernated, "Hibernated.")
	expect(t, serving(e, b, op).run(t, 0, "orders -A"), "orders: Hibernated", "No problems.")
}

func TestTalosClusterWithoutQuorum(t *testing.T) {
	c, m := &v1alpha1.TalosCluster{ObjectMeta: named("plant")}, &v1alpha1.TalosMachine{ObjectMeta: named("plant-0")}
	b := &v1alpha1.TalosEtcdBackup{ObjectMeta: named("daily"), Status: dailyBackup().Status}
	b.Spec.ClusterRef.Name, b.Spec.Schedule, b.Spec.ObjectStore.Bucket, b.Spec.ObjectStore.Prefix = c.Name, "@daily", "backups", "plant"
	m.Spec = v1alpha1.TalosMachineSpec{
		ClusterRef: b.Spec.ClusterRef, Role: v1alpha1.MachineControlPlane, Endpoint: "192.0.2.1", Approved: true,
	}
	c.Status.Members = healthyEtcd("plant").Status.Members
	c.Status.Members[0].Healthy, c.Status.Members[2].Healthy = false, false
	set(&c.Status.Conditions, "Quorate", "False", v1alpha1.ReasonNoQuorum, "1 of 3 voters is healthy.")
	set(&m.Status.Conditions, "Ready", "False", v1alpha1.ReasonMachineUnreachable, "The node does not respond.")
	output := serving(c, m, b).run(t, 0, "plant")
	command := statusscreen.Check(t, output, "quorate restore talos-offline", "Voters needed: 2 of 3", "The node does not respond")
	expect(t, command, "--store s3://backups/plant", "--latest --node-endpoint 192.0.2.1")
	expect(t, output, "!leader", "!See above")

	b.Status.Snapshots[0].UndoOf = "rewind"
	op := &v1alpha1.TalosOperation{ObjectMeta: named("rewind")}
	op.Spec.ClusterRef, op.Status.Phase = b.Spec.ClusterRef, v1alpha1.PhasePaused
	op.Spec.EtcdRestore = &v1alpha1.EtcdRestoreSpec{BackupRef: v1alpha1.LocalRef{Name: b.Name}, Snapshot: "etcd-1"}
	for step, snapshot := range map[v1alpha1.RestoreStep]string{"": "SNAPSHOT", v1alpha1.StepRejoining: "etcd-1"} {
		op.Status.EtcdRestore = &v1alpha1.EtcdRestoreStatus{Step: step}
		command = statusscreen.Check(t, serving(c, m, b, op).run(t, 0, "plant"), "quorate restore talos-offline")
		expect(t, command, "--store s3://backups/plant --snapshot "+snapshot+" --node-endpoint 192.0.2.1")
	}
}

func TestInstallationWithOnlyExternalBackups(t *testing.T) {
	b := &v1alpha1.ExternalEtcdBackup{ObjectMeta: named("plane")}
	*b.BackupStatus(), b.Spec.Schedule = dailyBackup().Status, "@daily"
	a := serving(b)
	for code, note := range map[int]string{
		http.StatusNotFound: "!may not", http.StatusForbidden: "may not list these kinds: Etcd, TalosCluster, ExternalEtcd.",
	} {
		a.refusals = map[string]int{"*": code, "externaletcdbackups": http.StatusOK, lease.Election: http.StatusOK}
		expect(t, a.run(t, 0, "plane"), "plane: Backed up", "the last 10 min", "No problems.", "!may not")
		expect(t, a.run(t, 0, "-A"), "shop plane ExternalEtcdBackup Backed up - 10 min", note)
	}
	set(&b.Status.Conditions, "Ready", "False", v1alpha1.ReasonSnapshotFailed, "The bucket does not exist.")
	statusscreen.Check(t, a.run(t, 0, "plane"), "kubectl describe externaletcdbackup/plane",
		"Failing to back up", "The bucket does not exist.")
}

func TestRequestsGrowOnlyWithThePages(t *testing.T) {
	for count, want := range map[int]int32{3: 11, 1000: 12} {
		down, paused := healthyEtcd("zulu"), healthyEtcd("yankee")
		set(&down.Status.Conditions, "Quorate", "False", v1alpha1.ReasonNoQuorum, "No quorum.")
		set(&paused.Status.Conditions, "Paused", "True", v1alpha1.ReasonPaused, "Paused.")
		a := serving()
		for i := range count - 2 {
			e := healthyEtcd("orders")
			e.Namespace = fmt.Sprint("team-", i)
			a.objects = append(a.objects, e)
		}
		a.objects = append(a.objects, paused, down)
		output := a.run(t, 0, "-A")
		if got, rows := a.requests.Load(), strings.Count(output, " Etcd "); got != want || rows != len(a.objects) {
			t.Fatalf("%d Etcds took %d requests for %d rows, want %d requests", len(a.objects), got, rows, want)
		}
		rows := strings.Split(output, "\n")
		expect(t, rows[1], "zulu Etcd Not quorate")
		expect(t, rows[2], "1 problem: yankee is paused")
	}
}

func TestDeletedEtcdIsListedWhileItHasABackup(t *testing.T) {
	b, second := dailyBackup(), dailyBackup()
	second.Name = "second"
	set(&b.Status.Conditions, "Ready", "False", v1alpha1.ReasonClusterNotFound, "The Etcd does not exist.")
	a := serving(b, second, healthyEtcd("carts"))
	if output := a.run(t, 0, "-A"); strings.Count(output, " Etcd ") != 2 {
		t.Errorf("want two Etcds:\n%s", output)
	}
	expect(t, a.run(t, 0, "-A"), "orders Etcd Absent - 10 min 1 problem: Backup daily is failing")
	expect(t, a.run(t, 0, "orders"), "Quorum: The Etcd does not exist", "the last 10 min", "!carts")
	expect(t, a.run(t, 0, "carts"), "!orders")
	a.refusals = map[string]int{"etcds": http.StatusForbidden}
	expect(t, a.run(t, 0, "-A"), "!orders")
}

func TestNames(t *testing.T) {
	a := serving(healthyEtcd("orders"), &v1alpha1.TalosCluster{ObjectMeta: named("orders")})
	expect(t, a.run(t, 0, "orders"), "Etcd shop/orders", "TalosCluster shop/orders")
	expect(t, a.run(t, 0, "etcd.quorate.dev/orders"), "Etcd shop/orders", "!TalosCluster")
	expect(t, a.run(t, cli.ExitFailed, "carts -o json"), `named "carts" in namespace shop`)
	for _, args := range []string{"shop/orders", "etcd/", "orders carts", "-o wide"} {
		a.run(t, cli.ExitUsage, args)
	}
	expect(t, serving().run(t, 0, ""), "Found no Etcd", "pass -A")
	expect(t, serving().run(t, 0, "-o json"), `"clusters": []`)
}

func TestFailedReads(t *testing.T) {
	a := serving(healthyEtcd("orders"))
	for code, want := range map[int]string{
		http.StatusForbidden: "Pass -n", http.StatusNotFound: "whether Quorate is installed", http.StatusInternalServerError: "talos-offline",
	} {
		a.refusals = map[string]int{"*": code}
		expect(t, a.run(t, cli.ExitFailed, "-A"), want)
	}
	a.refusals = map[string]int{"etcdbackups": http.StatusForbidden}
	expect(t, a.run(t, 0, "orders"), "Restore: Unknown.", "may not list these kinds: EtcdBackup.")

	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	expect(t, run(t, silent.URL, cli.ExitFailed, "--request-timeout 50ms"), silent.URL+" is unavailable", "quorate backup save")
}

func TestTextOfObjectsIsNotObeyed(t *testing.T) {
	const text = "a\x1b[2J\u009b\u202e\r\x00\t\nNo problems."
	e := healthyEtcd("orders")
	e.Status.Members[0].Name = text
	e.Status.LastErrors = []v1alpha1.LastError{{Code: text, Description: text}}
	e.Status.LastOperation = &v1alpha1.LastOperation{Description: "b" + text}
	for _, args := range []string{"orders", "", "-o json", "-o yaml"} {
		if got := serving(e).run(t, 0, args); strings.ContainsAny(got, "\x1b\u009b\u202e\r\x00\t") || strings.Contains(got, "\nNo problems") {
			t.Errorf("status %s prints %q", args, got)
		}
	}
}

func TestCommandOfAnActivityHasItsOwnRow(t *testing.T) {
	const command = "kubectl delete -n shop pvc/data-orders-2 pod/orders-2 --force"
	p := conditions.WithMessage(v1alpha1.Problem{Cause: "A node is off.", Steps: []v1alpha1.ProblemStep{
		{Text: "If it is gone for good, replace the member", Command: command}, {Text: "Otherwise wait"},
	}})
	e := healthyEtcd("orders")
	e.Status.Problems = []v1alpha1.Problem{p}
	e.Status.LastOperation = &v1alpha1.LastOperation{State: v1alpha1.StateRequeue, Description: p.Message}
	output := serving(e).run(t, 0, "orders")
	if statusscreen.Check(t, output, command, p.Cause, "Otherwise wait"); strings.Contains(output, "(2)") {
		t.Errorf("the activity is not printed from its parts:\n%s", output)
	}
}

func TestWrappedCommandsCanBePasted(t *testing.T) {
	for message, want := range map[string][]string{
		`Raise it (kubectl patch -n shop etcd/orders -p '{"a": "b). and c'\''d"}'). Then wait.`: {
			"Raise it:", `  kubectl patch -n shop etcd/orders \`, `    -p '{"a": "b). and c'\''d"}'`, "Then wait.",
		},
		"Run: quorate restore etcd names -n in --without names-1 --follow": {
			"Run:", `  quorate restore etcd names -n in \`, "    --without names-1 --follow",
		},
		"To check, run quorate backup now a -n b.":  {"To check, run:", "  quorate backup now a -n b"},
		`Run "quorate backup diff a -n b".`:         {"Run:", "  quorate backup diff a -n b"},
		"Run `talosctl -n a reset`. Wait.":          {"Run:", "  talosctl -n a reset", "Wait."},
		"Do it (kubectl a && kubectl b), and wait.": {"Do it:", "  kubectl a && kubectl b", "and wait."},
		"If they are gone for good, run etcdctl member remove for each of them.": {
			"If they are gone for good, run", "etcdctl member remove for each of them.",
		},
		"Run kubectl get pods -n a to see them.": {"Run kubectl get pods -n a to see them."},
		// Half a command must not look like a whole one.
		"Run: kubectl delete pods -n a -l b!=c": {"Run: kubectl delete pods -n a -l b!=c"},
		"Run: kubectl delete pods -n a $NAME":   {"Run: kubectl delete pods -n a $NAME"},
	} {
		if got := terminal.WrapMessage(message, 40); !slices.Equal(got, want) {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}
