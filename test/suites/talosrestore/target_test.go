package talosrestore

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/restoreworld"
)

// setInBackup sets a field of the shared backup's spec to a value in JSON, until the test ends.
func setInBackup(t *testing.T, field, value string) {
	set := func(value string) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		defer cancel()
		patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"`+field+`":`+value+`}}`))
		must(t, shared.Client.Patch(ctx, &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}, patch))
	}
	set(value)
	t.Cleanup(func() { set("null") })
}

// Neither the time nor the latest state is in a snapshot. The latest state may contain its own operation.
func TestRestoreToATarget(t *testing.T) {
	must(t, shared.Ready(within(t)))
	backup := &v1alpha1.TalosEtcdBackup{ObjectMeta: restoreworld.Named(restoreworld.Backup)}
	setInBackup(t, "continuous", `{"interval":"5s"}`)
	// recorded returns a time after all writes so far, once that can be restored.
	recorded := func() time.Time {
		at := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
		must(t, cluster.Until(within(t), "the recording", func(ctx context.Context) error {
			err := shared.Client.Get(ctx, client.ObjectKeyFromObject(backup), backup)
			if c := backup.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(at)) {
				err = fmt.Errorf("%w: %+v, %+v", errNotYet, c, backup.Status.Conditions)
			}
			return err
		}))
		return at
	}
	resultOf := func(name string) string {
		done, err := shared.Completed(within(t), name)
		must(t, err)
		if done.Spec.EtcdRestore.Target == nil {
			t.Errorf("the recreated operation has no target: %+v", done.Spec.EtcdRestore)
		}
		must(t, shared.Ready(within(t)))
		t.Log(done.Status.EtcdRestore.Message)
		return done.Status.EtcdRestore.Message
	}

	recorded()
	must(t, shared.Write(within(t), "recorded", "before"))
	moment := recorded()
	must(t, shared.Delete(within(t), "recorded"))
	must(t, shared.Write(within(t), "too-late", "after"))
	recorded()
	if result := resultOf(followEmergencyPage(t, moment)); !strings.Contains(result, "("+moment.Format(time.RFC3339)+")") {
		t.Errorf("the result does not name the time %s", moment)
	}
	has(t, "recorded", "before")
	has(t, "too-late", "")

	recorded()
	must(t, shared.Write(within(t), "recorded", "last"))
	recorded()
	order := restoreworld.Order("to-the-latest", restoreworld.Backup, "")
	order.Spec.EtcdRestore.Target = &v1alpha1.RestoreTarget{Latest: true}
	must(t, shared.Client.Create(within(t), order))
	resultOf(order.Name)
	has(t, "recorded", "last")
}

// followEmergencyPage restores a time with the manual's commands, and returns the name of the operation.
func followEmergencyPage(t *testing.T, moment time.Time) string {
	t.Helper()
	page, err := manual.Read("../../..", "docs/emergency.md")
	must(t, err)
	kubeconfig, err := shared.WriteKubeconfig(filepath.Join(t.TempDir(), "kubeconfig"))
	must(t, err)
	var out []byte
	for _, line := range page.Commands("talos-must-go-back-in-time") {
		line = strings.Replace(line, "2030-01-02T03:15:00Z", moment.Format(time.RFC3339), 1)
		cmd := exec.CommandContext(within(t), shared.Binary(), strings.Fields(line)[1:]...)
		cmd.Env = []string{"KUBECONFIG=" + kubeconfig, "TMPDIR=" + t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
		cmd.Stdin = strings.NewReader("y\n" + restoreworld.Cluster + "\n")
		out, err = cmd.CombinedOutput()
		t.Logf("$ %s\n%s", line, out)
		must(t, err)
	}
	completed := regexp.MustCompile(`talosoperation\.quorate\.dev/(\S+) completed`).FindSubmatch(out)
	if completed == nil {
		t.Fatal("the page's last command has completed no operation")
	}
	return string(completed[1])
}
