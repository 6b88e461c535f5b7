package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
)

// commandsOf returns a section's commands. The count fails a test that would leave out a new command.
func commandsOf(t *testing.T, path, section string, count int) []string {
	t.Helper()
	page, err := manual.Read(shared.Root, path)
	must(t, err)
	commands := page.Commands(section)
	if len(commands) != count {
		t.Fatalf("%s#%s has other commands than this test runs: %q", path, section, commands)
	}
	return commands
}

// runExample runs a command of the manual with the plant's names, and wants the words in its output.
func (p *plant) runExample(line string, words ...string) {
	p.t.Helper()
	program, args, _ := strings.Cut(strings.NewReplacer(" orders-hourly", " yearly", " orders", " "+p.name, "'", "").Replace(line), " ")
	if program == "quorate" {
		p.quorate(args, 0, words...)
		return
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), limit)
	defer cancel()
	result, err := shared.KubectlInput(ctx, shared.Admin().Kubeconfig, "", append(strings.Fields(args), "-n", p.ns)...)
	if must(p.t, err); result.Code != 0 {
		p.t.Fatalf("%s: %s", line, result.Stderr)
	}
	for _, word := range words {
		if !strings.Contains(result.Stdout, word) {
			p.t.Errorf("the output of %s lacks %q:\n%s", line, word, result.Stdout)
		}
	}
}

// TestRestoreToATarget in talosrestore runs the page's section on Talos.
func TestEmergencyPage(t *testing.T) {
	t.Parallel()
	const page = "docs/emergency.md"

	t.Run("keys were deleted", func(t *testing.T) {
		t.Parallel()
		commands := commandsOf(t, page, "keys-were-deleted", 3)
		p := newPlant(t, 1)
		p.backUp()
		p.put("orders")
		revision, _ := p.contents()
		undoWith := fmt.Sprint("--revision ", revision, " ")
		p.deletePrefix("/orders/")
		p.put("later")

		withoutBackup := commandsOf(t, "docs/restore/undo-deletion.md", "without-a-backup", 2)
		p.runExample(strings.Replace(withoutBackup[1], "snapshot.db", p.saveSnapshotFile(), 1), undoWith)

		p.runExample(commands[0])
		p.runExample(commands[1], "UNDO WITH", undoWith)
		p.runExample(strings.Replace(commands[2], "--revision 48100 ", undoWith, 1))
		p.kept()
	})

	t.Run("the quorum is lost", func(t *testing.T) {
		t.Parallel()
		// The second command taints nodes. TestManualOfLostQuorum runs it on real ones.
		commands := commandsOf(t, page, "the-quorum-is-lost", 4)
		p := newPlant(t, 3)
		p.lead(0)
		p.put("before")
		up := p.crash(1, 2)
		p.surveyed("Log Unknown Unknown")
		p.runExample(commands[0], v1alpha1.ReasonNoQuorum)
		// The command waits for the new members, so their pods must be able to start once the old ones are given up.
		old := p.get()
		var released sync.WaitGroup
		t.Cleanup(released.Wait)
		released.Go(func() {
			defer up()
			_ = cluster.Until(t.Context(), "a new cluster", func(ctx context.Context) error { // It fails only if the test has ended.
				var now v1alpha1.Etcd
				err := admin.Get(ctx, p.key(), &now)
				if err == nil && now.Status.ClusterID == old.Status.ClusterID {
					return errNotYet
				}
				return err
			})
		})
		p.runExample(commands[2])
		p.settled(3)
		p.kept()

		p.backUp().take()
		p.destroy(0, 1, 2)
		p.surveyed("Empty Empty Empty")
		p.runExample(commands[3])
		p.kept()
	})

	t.Run("the database is full", func(t *testing.T) {
		t.Parallel()
		commands := commandsOf(t, page, "the-database-is-full", 2)
		p := newPlant(t, 1, func(e *v1alpha1.Etcd) { e.Spec.Etcd.Quota = new(resource.MustParse("64Mi")) })
		p.put("before")
		p.fillWithKeys()
		p.runExample(commands[0], "NOSPACE", "/jobs/results/")
		p.runExample(commands[1])
		c := p.client()
		for i := range 16 { // More than a defragmentation could have freed.
			p.answered(func(ctx context.Context) error {
				_, err := c.Put(ctx, fmt.Sprint("/after/", i), strings.Repeat("x", 1<<20))
				return err
			})
		}
		p.kept()
	})

	t.Run("backups fail", func(t *testing.T) {
		t.Parallel()
		commands := commandsOf(t, page, "backups-fail", 2)
		p := newPlant(t, 1)
		v := p.backUp()
		v.patch(`{"identityRef":{"name":"lost"}}`)
		p.until("a failing backup", func(*v1alpha1.Etcd) error {
			if ready := meta.FindStatusCondition(v.get().Status.Conditions, v1alpha1.ConditionReady); ready == nil || ready.Reason != v1alpha1.ReasonIdentityUnusable {
				return fmt.Errorf("%w: %+v", errNotYet, ready)
			}
			return nil
		})
		p.runExample(commands[0], v1alpha1.ReasonIdentityUnusable)
		p.secret("lost", map[string][]byte{"identity": []byte(v.identity)})
		p.runExample(commands[1], ".snapshot.age")
	})
}

// saveSnapshotFile does what etcdctl snapshot save does, and returns the file's path.
func (p *plant) saveSnapshotFile() string {
	p.t.Helper()
	stream, err := p.client().Snapshot(p.t.Context())
	must(p.t, err)
	data, err := io.ReadAll(stream)
	path := filepath.Join(p.t.TempDir(), "snapshot.db")
	must(p.t, errors.Join(err, stream.Close(), os.WriteFile(path, data, 0o600)))
	return path
}
