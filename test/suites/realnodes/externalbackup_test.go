//go:build linux

package realnodes

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/s3"
)

// backupPage follows docs/backup/schedule.md and docs/restore/control-plane.md in one working directory.
type backupPage struct {
	*testing.T
	restore manual.Page
	// environment precedes each command, and local turns the page's paths and addresses into this cluster's.
	environment string
	local       *strings.Replacer
}

// followBackupPage creates the ExternalEtcdBackup, after replacing pairs of old and new text in its manifest.
func followBackupPage(t *testing.T) backupPage {
	backup, err := manual.Read(shared.Root(), "docs/backup/schedule.md")
	must(t, err)
	restore, err := manual.Read(shared.Root(), "docs/restore/control-plane.md")
	must(t, err)
	etcd := shared.ControlPlaneEtcd()
	p := backupPage{
		T: t, restore: restore,
		environment: fmt.Sprintf("set -e; cd %s; export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s\n",
			t.TempDir(), s3.AccessKeyID, s3.SecretAccessKey),
		local: strings.NewReplacer("/etc/kubernetes/pki", etcd.PKI, "/var/lib/etcd", etcd.DataDir, "https://192.0.2.10:2379", etcd.ClientURL,
			"https://s3.example.com", "http://"+kubectl(t, "get", "pod/store", "-o", "jsonpath={.status.podIP}")+":7070"),
	}
	t.Cleanup(func() {
		kubectlLater(t, "-n", "kube-system", "delete", "--ignore-not-found", "externaletcdbackup/control-plane", "secret/backup", "secret/etcd-client")
	})
	p.run(backup, "create-an-externaletcdbackup")
	resource, err := backup.Example("create-an-externaletcdbackup", "yaml")
	must(t, err)
	kubectlInput(t, p.local.Replace(resource), "apply", "-f", "-")
	p.run(backup, "check-an-externaletcdbackup")
	return p
}

// run runs a section's commands, with pairs of old and new text.
func (p backupPage) run(page manual.Page, section string, changes ...string) string {
	p.Helper()
	commands, err := page.Example(section, "sh", changes...)
	must(p.T, err)
	return typeLine(p.T, p.environment+p.local.Replace(commands))
}

// awaitRecorded waits until the newest range reaches a time.
func (p backupPage) awaitRecorded(at time.Time) (b v1alpha1.ExternalEtcdBackup) {
	p.Helper()
	must(p.T, cluster.UntilStable(within(p.T, limit), "the recording", func(ctx context.Context) error {
		err := shared.Client.Get(ctx, client.ObjectKey{Namespace: "kube-system", Name: "control-plane"}, &b)
		if c := b.Status.Continuous; err == nil && (c == nil || len(c.Ranges) == 0 || c.Ranges[0].To.Time.Before(at)) {
			err = fmt.Errorf("%w: %+v, %+v", errNotYet, c, b.Status.Conditions)
		}
		return err
	}))
	return b
}

// recordedTime returns a restorable time after all writes so far, and before all later ones.
func (p backupPage) recordedTime() string {
	p.Helper()
	at := time.Now().UTC().Truncate(time.Second).Add(2 * time.Second)
	p.awaitRecorded(at)
	return at.Format(time.RFC3339)
}

// save writes etcd.db from the bucket, and returns the printed command that writes the data directory.
func (p backupPage) save(target string) string {
	p.Helper()
	printed := p.run(p.restore, "1-write-the-snapshot-file", "--latest", target+" -o json",
		"/mnt/backup/etcd", "s3://backups/prod-eu-1/control-plane --s3-endpoint https://s3.example.com")
	var saved struct {
		Commands [1]struct{ DataDirCommand string }
	}
	must(p.T, json.Unmarshal([]byte(printed), &saved))
	return saved.Commands[0].DataDirCommand
}

func (p backupPage) prepareData(target string) {
	p.Helper()
	example, err := p.restore.Example("2-prepare-the-data-on-every-node", "sh")
	must(p.T, err)
	createParent, _, _ := strings.Cut(example, "quorate backup save")
	typeLine(p.T, p.environment+p.local.Replace(createParent)+p.save(target)+"\nrm etcd.db")
}

// startWithPreparedData starts a stopped control plane, and returns once the recording has continued.
func (p backupPage) startWithPreparedData() {
	t, began := p.T, time.Now()
	p.run(p.restore, "4-replace-the-data")
	must(t, shared.StartControlPlane(t.Context()))
	back := time.Now()
	if b := p.awaitRecorded(back); !meta.IsStatusConditionTrue(b.Status.Conditions, v1alpha1.ConditionClusterReplaced) {
		t.Errorf("the backup does not report the restore: %+v", b.Status.Conditions)
	}
	t.Logf("the API was back after %.0f s, and the recording %.0f s later", back.Sub(began).Seconds(), time.Since(back).Seconds())
	must(t, shared.WaitManager(within(t, limit)))
}

// hostedEtcd is an Etcd that changes after the time to which Kubernetes is restored.
type hostedEtcd struct {
	realnode.Etcd
	earlierSize, laterSize int

	// These are from after the change.
	clusterID v1alpha1.HexID
	ids       map[v1alpha1.HexID]bool
	volumes   map[string]string
	writer    *realnode.Writer
}

func (e *hostedEtcd) identify(t *testing.T) (v1alpha1.HexID, map[v1alpha1.HexID]bool) {
	t.Helper()
	must(t, e.WaitSettled(within(t, limit), e.laterSize))
	got, err := e.Get(t.Context())
	must(t, err)
	ids := map[v1alpha1.HexID]bool{}
	for _, m := range got.Status.Members {
		ids[m.ID] = true
	}
	return got.Status.ClusterID, ids
}

// record writes keys, and notes what must not be lost.
func (e *hostedEtcd) record(t *testing.T) {
	e.clusterID, e.ids = e.identify(t)
	var err error
	e.writer, err = e.Write(t.Context())
	must(t, err)
	goesOn(t, e.writer, 50)
	must(t, e.writer.Stop())
	e.volumes = map[string]string{}
	for i := e.earlierSize; i < e.laterSize; i++ {
		name := fmt.Sprint(e.Name, "-", i)
		e.volumes[name], err = e.Volume(t.Context(), name)
		must(t, err)
	}
}

// awaitAdvice returns the first command in the steps of a hold, once the hold has lasted for a time.
func (e *hostedEtcd) awaitAdvice(t *testing.T, program string, heldFor time.Duration) (command string) {
	t.Helper()
	must(t, cluster.UntilStable(within(t, limit), "the hold of "+e.Name, func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err != nil {
			return err
		}
		c := meta.FindStatusCondition(got.Status.Conditions, v1alpha1.ConditionStalled)
		if c == nil || c.Reason != v1alpha1.ReasonHeldByRestore || time.Since(c.LastTransitionTime.Time) < heldFor {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		steps := conditions.ProblemOf(got.Status.Problems, *c).Steps
		first := slices.IndexFunc(steps, func(step v1alpha1.ProblemStep) bool { return step.Command != "" })
		if first < 0 || !strings.HasPrefix(steps[first].Command, program) {
			return fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		t.Log(realnode.Describe(got))
		command = steps[first].Command
		return nil
	}))
	return command
}

// followAdvice does what the status and docs/etcd/repair.md say, after a longer wait than a leftover member gets.
func (e *hostedEtcd) followAdvice(t *testing.T) {
	command := e.awaitAdvice(t, "kubectl", time.Minute)
	page, err := manual.Read(shared.Root(), "docs/etcd/repair.md")
	must(t, err)
	claim, err := page.Example("the-etcd-was-scaled-out-later", "yaml")
	must(t, err)
	for name, volume := range e.volumes {
		kubectlInput(t, strings.NewReplacer("orders-3", name, "orders", e.Name, "your-volume", volume).Replace(claim), "create", "-f", "-")
	}
	typeLine(t, command)
	if len(e.volumes) > 0 {
		typeLine(t, e.awaitAdvice(t, "quorate operation release", 0)+" --yes")
	}
}

// countInShop counts up in a ConfigMap for a time, and returns when each number was acknowledged.
func countInShop(t *testing.T, duration time.Duration) (acknowledged []time.Time) {
	stock := &corev1.ConfigMap{}
	stock.Namespace, stock.Name = "shop", "stock"
	wait.UntilWithContext(within(t, duration), func(context.Context) {
		patch := fmt.Appendf(nil, `{"data":{"count":"%d"}}`, len(acknowledged))
		must(t, shared.Client.Patch(within(t, time.Minute), stock, client.RawPatch(types.MergePatchType, patch)))
		acknowledged = append(acknowledged, time.Now())
	}, 200*time.Millisecond)
	return acknowledged
}

// Quorate backs up the control plane that it runs in. That is restored twice: to its latest state, and then
// to a time in its first history, before its Etcds were scaled out and restored. The control plane only imitates kubeadm's.
// The suite kubeadm has the real one.
func TestBackUpAControlPlane(t *testing.T) {
	installed(t)
	startStore(t)
	page := followBackupPage(t)
	t.Cleanup(func() {
		if t.Failed() {
			for _, args := range []string{"get pods -A -o wide", "-n quorate-system logs --tail=100 --all-pods deployment/quorate-manager"} {
				result, _ := shared.Kubectl(context.Background(), "", strings.Fields(args)...)
				t.Log(result.Stdout, result.Stderr)
			}
		}
		kubectlLater(t, "delete", "--ignore-not-found", "etcdbackup/restored", "etcd/grown", "etcd/single", "etcd/restored", "namespace/shop")
		kubectlLater(t, "delete", "pvc", "--selector=app.kubernetes.io/instance in (grown,single,restored)")
	})
	host := func(name string, earlierSize, laterSize int) *hostedEtcd {
		kubectlInput(t, manifest(t, name, earlierSize), "apply", "-f", "-")
		return &hostedEtcd{Etcd: realnode.Etcd{Cluster: shared, Namespace: "default", Name: name}, earlierSize: earlierSize, laterSize: laterSize}
	}
	etcds := []*hostedEtcd{host("grown", 3, 5), host("single", 1, 3), host("restored", 3, 3)}
	typeLine(t, "kubectl create namespace shop && kubectl -n shop create configmap stock --from-literal=count=none && kubectl -n shop create secret generic till --from-literal=code=1234")
	readShop := func() string {
		return kubectl(t, "-n", "shop", "get", "configmap/stock", "secret/till", "-o", "jsonpath={.items[*].data}")
	}
	shop := readShop()
	for _, e := range etcds {
		must(t, e.WaitSettled(within(t, limit), e.earlierSize))
	}
	kubectlInput(t, `{apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup, metadata: {name: restored, annotations: {quorate.dev/backup-requested: first}},
  spec: {etcdRef: {name: restored}, schedule: "@weekly", `+store+`}}`, "apply", "-f", "-")
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=3m", "etcdbackup/restored")
	firstHistory := page.recordedTime()

	for _, e := range etcds {
		kubectl(t, "scale", "etcd/"+e.Name, fmt.Sprint("--replicas=", e.laterSize))
	}
	kubectl(t, "delete", "namespace", "shop")
	undo, err := manual.Read(shared.Root(), "docs/restore/undo-deletion.md")
	must(t, err)
	page.run(undo, "2-export-and-apply-the-objects",
		"hourly -n factory", "control-plane -n kube-system", "--revision 910203", "--time "+firstHistory)
	if got := readShop(); got != shop {
		t.Errorf("the exported namespace has %s, want %s", got, shop)
	}
	typeLine(t, "quorate restore etcd restored --override --follow --yes --confirm restored")
	for _, e := range etcds {
		e.record(t)
	}

	// An upload has just ended, so the disaster comes shortly before the second next one.
	interval := page.awaitRecorded(time.Now()).Spec.Continuous.Interval.Duration
	acknowledged := countInShop(t, 2*interval-5*time.Second)
	// A manager that survives would upload the last changes. The second restore has one, with its outdated cache.
	for _, pod := range pods(t, "quorate-system", client.MatchingLabels{"app.kubernetes.io/component": "manager"}) {
		must(t, shared.KillProcess(t.Context(), pod.Spec.NodeName, pod.Status.ContainerStatuses[0].ContainerID))
	}
	must(t, shared.StopControlPlane(t.Context()))
	must(t, os.RemoveAll(shared.ControlPlaneEtcd().DataDir))
	page.prepareData("--latest")
	page.startWithPreparedData()
	count, err := strconv.Atoi(kubectl(t, "-n", "shop", "get", "configmap/stock", "-o", "jsonpath={.data.count}"))
	must(t, err)
	lost := acknowledged[len(acknowledged)-1].Sub(acknowledged[count])
	if t.Logf("the writes of the last %.1f s are lost, at an interval of %s", lost.Seconds(), interval); lost > interval+5*time.Second {
		t.Error("too many writes are lost")
	}
	for _, e := range etcds { // These objects are as new as their volumes, so nothing is held.
		e.identify(t)
	}
	kubectl(t, "-n", "shop", "create", "configmap", "second-history")
	secondHistory := page.recordedTime()

	page.prepareData("--time " + firstHistory) // This time, etcd still runs and has its data.
	must(t, shared.StopControlPlane(t.Context()))
	page.startWithPreparedData()
	if _, err := os.Stat(filepath.Join(shared.ControlPlaneEtcd().DataDir, "member.~1~", "snap", "db")); err != nil {
		t.Errorf("the old data was not kept: %v", err)
	}
	if got := readShop(); got != shop {
		t.Errorf("the restored namespace has %s, want %s", got, shop)
	}
	page.save("--time " + secondHistory)
	if got := typeLine(t, page.environment+"quorate backup export --file etcd.db --from-namespace shop"); !strings.Contains(got, "name: second-history") {
		t.Error("the second history lacks its ConfigMap")
	}
	for _, e := range etcds {
		e.followAdvice(t)
	}
	for _, e := range etcds {
		if clusterID, ids := e.identify(t); clusterID != e.clusterID || !maps.Equal(ids, e.ids) {
			t.Errorf("%s has cluster %s with %v, want %s with %v", e.Name, clusterID, ids, e.clusterID, e.ids)
		}
		must(t, e.writer.Check(within(t, time.Minute)))
	}
	typeLine(t, "quorate backup now restored")
}
