package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/cmd/quorate/cli"
	"github.com/quorate/quorate/guard/restoring"
	"github.com/quorate/quorate/internal/restore"
	"github.com/quorate/quorate/internal/restore/offline"
	"github.com/quorate/quorate/internal/restore/running"
	"github.com/quorate/quorate/internal/store"
	"github.com/quorate/quorate/internal/testing/sample"
	"github.com/quorate/quorate/internal/testing/workertest"
)

func TestMain(m *testing.M) { workertest.Main(m) }

// preparingLine is one that shows what is prepared.
var preparingLine = regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d Preparing: .*\n`)

// What is missing, and what is answered, ends it before anything is touched: no file is
// left, and the store is as it was.
//
// covers: C-41
func TestRestoreRecoverAsks(t *testing.T) {
	l := newLost(t)
	const ask, name = "\nRecover etcd of cluster prod? [y/N] ", "Type the cluster name to confirm: "
	// Nobody listens there.
	whole := []string{"talos-offline", "--bundle", l.bundle, "--store", l.folder, "--snapshot", lostSnapshot, "--node-endpoint", "127.9.8.7:1", "--node-endpoint", "127.9.8.8:1"}
	for _, tt := range []struct {
		in   string
		args []string
		code int
		want string
	}{
		{"", nil, cli.ExitUsage, "quorate: specify what to restore: quorate restore etcd NAME for an Etcd, quorate restore talos for a Talos cluster whose Kubernetes API is available, or quorate restore talos-offline if the API is down\n"},
		{"", whole[:1], cli.ExitUsage, "quorate: --bundle is required: pass the path to the cluster's Talos secrets bundle\n"},
		{"", whole[:3], cli.ExitUsage, "quorate: --store is required: pass the location of the backups, as s3://bucket/prefix, azure://container/prefix or a directory\n"},
		{"", whole[:5], cli.ExitUsage, "quorate: there is no restore to resume: the object store has no restore marker. To start a restore, specify --recover-quorum, --latest, another target, --snapshot or --file, and the Talos API address of each control plane node with --node-endpoint\n"},
		{"", append(slices.Clone(whole[:4]), l.folder+"s"), cli.ExitUsage, "quorate: " + l.folder + "s is not a directory. Set --store to the directory that contains the backups, to s3://bucket/prefix or to azure://container/prefix\n"},
		{"n\n", whole, cli.ExitFailed, ask + "quorate: declined; nothing was changed\n"},
		{"", whole, cli.ExitFailed, ask + "\nquorate: no answer on standard input; nothing was changed. Use --yes to skip the prompt, and " +
			"--confirm to pass the name\n"},
		{"y\ntest\n", whole, cli.ExitFailed, ask + name + "quorate: \"test\" does not match the cluster name \"prod\"; nothing was changed\n"},
		{"", append(slices.Clone(whole), "--yes"), cli.ExitFailed, name + "\nquorate: no answer on standard input; nothing was changed. Use --confirm to pass the name\n"},
	} {
		code, out, errs := l.run(t, tt.in, tt.args...)
		errs = preparingLine.ReplaceAllString(errs, "")
		if code != tt.code || errs != tt.want {
			t.Errorf("%q: exit %d, stderr\n%q, want %d\n%q", tt.args, code, errs, tt.code, tt.want)
		}
		if planned := strings.Contains(out, "  2. Erase EPHEMERAL, with etcd's data, on 127.9.8.7:1, 127.9.8.8:1 in parallel; each "+
			"node that has data reboots\n"); planned != (tt.code == cli.ExitFailed) {
			t.Errorf("%q: stdout %q", tt.args, out)
		}
	}
	left, err := os.ReadDir(l.temp)
	if _, err := os.Stat(l.folder + "s"); !os.IsNotExist(err) {
		t.Errorf("a folder that was mistyped: %v, want it not to be there", err)
	}
	kept, err2 := filepath.Glob(filepath.Join(l.folder, "etcd-restore*"))
	if err != nil || err2 != nil || len(left)+len(kept) != 0 {
		t.Errorf("left behind %v, %v (%v, %v)", left, kept, err, err2)
	}
}

// A restore whose controller died while control planes rejoined is taken over and ended,
// with nothing but the store, and the marker stays for the controller.
//
// covers: C-41
func TestRestoreRecoverGoesOn(t *testing.T) {
	dir, nodes, key := t.TempDir(), &joined{}, sample.Key("prod")
	at, err := store.NewFolder(dir)
	check(t, err)
	folder, err := restore.OpenFolder(filepath.Join(t.TempDir(), "job"), filepath.Join(t.TempDir(), "keys"))
	check(t, err)
	m := &restore.Marker{Cluster: "prod", Namespace: "default", Quorate: "v1.0.0", Fence: 1, Owner: restore.Owner{Identity: "a controller that died", Expires: time.Now().Add(time.Hour)},
		Snapshot: restore.Snapshot{Name: lostSnapshot}, Pinned: restore.Pinned{Floor: 1_000_000_000}, StartedAt: time.Now(),
		State: restoring.State{Step: v1alpha1.StepRejoining, Since: time.Now()}}
	check(t, m.AddControlPlanes(t.Context(), nodes, []string{"192.0.2.11", "192.0.2.12"}))
	_, err = restore.Markers{Store: at, Key: key}.Create(t.Context(), m)
	check(t, err)
	r := &offline.Recovery{Store: at, Key: key, Nodes: nodes, Etcd: nodes, Folder: folder, Quorate: "v1.0.0", Now: time.Now, Limits: running.Limits{Poll: time.Millisecond}}
	var out, errs bytes.Buffer
	r.Report = recoverReport(&errs)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err = recoverCluster(ctx, r, liveOptions{}, cli.NewPerson(strings.NewReader("y\nprod\n"), &errs), &out, "json")
	var got recovered
	if decodeErr := json.Unmarshal(out.Bytes(), &got); err != nil || decodeErr != nil || got.Outcome != running.Done || !got.Plan.GoesOn || got.Plan.Owner != "a controller that died" {
		t.Fatalf("%v, %v, %s, %s", err, decodeErr, out.String(), errs.String())
	}
	if !strings.Contains(errs.String(), "Running Rejoining") || !strings.Contains(errs.String(), "Take over the restore from a controller that died") || len(nodes.wiped) != 0 {
		t.Errorf("wiped %v, said %s", nodes.wiped, errs.String())
	}
	if m, _, err = (restore.Markers{Store: at, Key: key}).Load(t.Context()); err != nil || !m.Done {
		t.Errorf("the marker is %+v, %v", m, err)
	}
}

// Whatever is not done is a failure, with what the job says.
func TestTellRecovered(t *testing.T) {
	var out bytes.Buffer
	plan := &offline.Plan{Cluster: "prod"}
	err := tellRecovered(&out, plan, running.Result{Outcome: running.Paused, Why: "cp-a does not answer."}, "table")
	if cli.ExitCode(err) != cli.ExitFailed || err.Error() != "the restore did not complete (paused): cp-a does not answer." || out.Len() != 0 {
		t.Errorf("%v, %s", err, out.String())
	}
	const done = "etcd of cluster prod is recovered and its members have rejoined (extra wipes: 0). The controller finishes the restore when the Kubernetes API is back: see quorate operation list.\n" +
		workersText + "\nNo safety snapshot was taken.\n"
	for afterwards, want := range map[string]string{"": done, "See that a backup leads here.": done + "See that a backup leads here.\n"} {
		out.Reset()
		plan.Afterwards = afterwards
		if err := tellRecovered(&out, plan, running.Result{Outcome: running.Done}, "table"); err != nil || out.String() != want {
			t.Errorf("%v, %q", err, out.String())
		}
	}
}

// A script has to learn how to undo the restore, and whether that would lose writes, as a person does.
func TestSafetySnapshotIsInEveryOutput(t *testing.T) {
	const name, warning = "etcd-20300102T150405Z.snapshot.age", "That snapshot may lack the last writes."
	result := running.Result{Outcome: running.Done, Marker: restore.Marker{Pinned: restore.Pinned{Undo: name, UndoWarning: warning}}}
	for output, wanted := range map[string][]string{
		"table": {"safety snapshot " + name + ". " + warning},
		"json":  {`"safety_snapshot": "` + name + `"`, `"safety_snapshot_warning": "` + warning + `"`},
		"yaml":  {"safety_snapshot: " + name, "safety_snapshot_warning: " + warning},
	} {
		var out bytes.Buffer
		if err := tellRecovered(&out, &offline.Plan{Cluster: "prod"}, result, output); err != nil {
			t.Fatal(err)
		}
		for _, want := range wanted {
			if !strings.Contains(out.String(), want) {
				t.Errorf("-o %s lacks %q:\n%s", output, want, &out)
			}
		}
	}
}

func TestOfflineRestoreUsesScratch(t *testing.T) {
	l, scratch := newLost(t), t.TempDir()
	check(t, os.Remove(l.temp))
	node := httptest.NewServer(http.NotFoundHandler()) // It is no Talos node, which the plan tolerates.
	defer node.Close()
	args := []string{
		"talos-offline", "--plan", "--bundle", l.bundle, "--store", l.folder, "--snapshot", lostSnapshot,
		"--node-endpoint", node.Listener.Addr().String(),
	}
	if code, _, errs := l.run(t, "", args...); code != cli.ExitFailed || !strings.Contains(errs, "choose another with --scratch") {
		t.Errorf("without a temporary directory: exit code %d: %s", code, errs)
	}
	t.Chdir(scratch)
	if code, _, errs := l.run(t, "", append(args, "--scratch", ".")...); code != cli.ExitOK {
		t.Errorf("exit code %d: %s", code, errs)
	}
	if left, err := os.ReadDir(scratch); err != nil || len(left) > 0 {
		t.Errorf("left %v: %v", left, err)
	}
}
