//go:build linux && upgrade

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// checkout answers the folder of the released sources. A clone without history has none.
func checkout(t *testing.T, released string) string {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "git", "-C", shared.Root(), "cat-file", "-e", released+"^{commit}").CombinedOutput(); err != nil {
		t.Skipf("NOT TESTED: the upgrade from %s, which this clone does not have; git fetch --unshallow brings it: %s", released, out)
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "released.tar")
	for _, args := range [][]string{
		{"git", "-C", shared.Root(), "archive", "--output", archive, released},
		{"tar", "-C", dir, "-xf", archive},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", strings.Join(args, " "), err, out)
		}
	}
	must(t, os.Remove(archive))
	return dir
}

// The suite released opens what the releases between these two have stored.
const (
	firstRelease  = "8b7e0f1"
	latestRelease = "f23834e8"
)

func TestUpgradeFromLatestRelease(t *testing.T) { upgradeFrom(t, latestRelease) }

func TestUpgradeFromFirstRelease(t *testing.T) { upgradeFrom(t, firstRelease) }

// upgradeFrom installs a released commit and applies today's manifests over it. The Etcd must
// keep every member and every key, and the changelog's upgrade steps must work.
func upgradeFrom(t *testing.T, released string) {
	source := checkout(t, released)
	removeQuorate(t)
	image := "quorate:" + released
	_, err := shared.LoadProduct(within(t, buildTimeout), source, image)
	must(t, err)
	// The default image of etcd in 8b7e0f1 exists nowhere, so its users have set another.
	manifests := strings.NewReplacer("quorate:latest", image, "value: etcd:v{version}", "value: gcr.io/etcd-development/etcd:v{version}").
		Replace(kubectl(t, "kustomize", filepath.Join(source, "manifests", "default")))
	kubectlInput(t, manifests, "apply", "-f", "-")
	must(t, shared.WaitManager(within(t, limit)))
	must(t, shared.WaitProtection(within(t, limit))) // The first release has no such webhooks to wait for.

	ns := "upgraded-from-" + released
	newNamespace(t, ns, nil)
	kubectlInput(t, manifest(t, "main", 3), "-n", ns, "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: ns, Name: "main"}
	must(t, e.WaitSettled(within(t, limit), 3))
	e.Reload = asItIs{e}
	w := written(t, e)
	goesOn(t, w, 100)
	stillSecured, awaitRestore, stillRecorded, followSteps := func() {}, func() {}, func() {}, func() {}
	if released != firstRelease { // That release writes no Secrets, backs up no Etcd, and has no AdmissionRules.
		stillSecured = startSecured(t)
		restored := ordersIn(t, "restored-from-"+released)
		snapshot := backUpContinuously(t, restored)
		stillRecorded = recordControlPlane(t)
		enforceReleasedRule(t, source, e)
		awaitRestore = interruptRestore(t, restored, snapshot)
		followSteps = func() { followUpgradeSteps(t, e, restored) }
	}

	stopProbing := probeSafeRequests(t, e)
	install(t)
	must(t, shared.WaitProtection(within(t, limit)))
	stopProbing()
	awaitRestore()
	must(t, cluster.Until(within(t, limit), "the members to run today's agent", func(context.Context) error {
		var errs []error
		for _, p := range members(t, e) {
			for _, c := range append(p.Spec.InitContainers, p.Spec.Containers...) {
				if c.Image == image {
					errs = append(errs, fmt.Errorf("%s has %s: %w", p.Name, c.Name, errNotYet))
				}
			}
		}
		return errors.Join(errs...)
	}))
	must(t, e.WaitSettled(within(t, limit), 3))
	goesOn(t, w, 100)
	awaitDefaults(t, e, 3, bothDefaults)
	refused(t, e, "delete etcd main --dry-run=server", "deletion-protection")
	stillSecured()
	stillRecorded()
	followSteps()
	closeOpenEtcd(t, e, w)
}

// asItIs lets a writer follow an Etcd that switches its clients to TLS.
type asItIs struct{ etcd realnode.Etcd }

func (a asItIs) Load(context.Context) (realnode.Etcd, error) { return a.etcd, nil }

// closeOpenEtcd checks that the upgrade has left an Etcd open, and then adds TLS, first for its members and then for its clients.
func closeOpenEtcd(t *testing.T, e realnode.Etcd, w *realnode.Writer) {
	upgraded, err := e.Get(t.Context())
	must(t, err)
	answers := strings.Join(leaks(t, e), "\n")
	isOpen := strings.Contains(answers, ":2379/v3/kv/range") && strings.Contains(answers, ":2380/members") &&
		strings.Contains(answers, ":8081/disk")
	if !isOpen || !meta.IsStatusConditionTrue(upgraded.Status.Conditions, v1alpha1.ConditionOpen) {
		t.Fatalf("the Etcd is not open, or does not say so: %s\n%s", realnode.Describe(upgraded), answers)
	}
	w.LongestPause()
	for _, tls := range []string{`{"clients":false}`, `{"clients":true}`} {
		kubectl(t, "-n", e.Namespace, "patch", "etcd", e.Name, "--type=merge", "-p", `{"spec":{"etcd":{"tls":`+tls+`}}}`)
		must(t, e.WaitSettled(within(t, 2*limit), 3))
		goesOn(t, w, 100)
		t.Logf("tls: %s paused the writes for at most %s", tls, w.LongestPause())
	}
	if lost := kubectl(t, "-n", e.Namespace, "get", "events", "--field-selector=reason="+v1alpha1.EventQuorumLost, "-o", "name"); lost != "" {
		t.Errorf("the quorum was lost: %s", lost)
	}
	for _, answer := range leaks(t, e) {
		t.Error(answer)
	}
}

// recordControlPlane creates an ExternalEtcdBackup. It returns what checks that the next manager continues
// the same history, and that a change from before the upgrade can still be read.
func recordControlPlane(t *testing.T) (check func()) {
	page := followBackupPage(t)
	kubectl(t, "create", "configmap", "before-upgrade")
	before := page.recordedTime()
	kubectl(t, "delete", "configmap", "before-upgrade")
	return func() {
		if earlier := page.awaitRecorded(time.Now()).Status.EarlierEtcds; len(earlier) > 0 {
			t.Errorf("the upgrade has begun a new history after %+v", earlier)
		}
		got := typeLine(t, "quorate backup export control-plane -n kube-system --kind configmap --name before-upgrade --time "+before)
		if !strings.Contains(got, "name: before-upgrade") {
			t.Error("the released manager's recording lacks its ConfigMap")
		}
	}
}

// interruptRestore stops the manager while its restore waits for the members to stop. It returns what checks
// that the next manager finishes the restore.
func interruptRestore(t *testing.T, e realnode.Etcd, snapshot string) (await func()) {
	setFinalizers := func(list string) {
		kubectlLater(t, "-n", e.Namespace, "patch", "pod/orders-2", "--type=merge", "-p", `{"metadata":{"finalizers":`+list+`}}`)
	}
	setFinalizers(`["example.com/hold"]`)
	defer setFinalizers("null")
	op := "etcdoperation/" + createRestore(t, e, snapshot).Name
	kubectl(t, "-n", e.Namespace, "wait", "--for=jsonpath={.spec.replicas}=0", "--timeout=4m", "statefulset/orders")
	kubectl(t, "-n", "quorate-system", "scale", "deployment/quorate-manager", "--replicas=0") // Applying the manifests undoes this.
	must(t, cluster.UntilStable(within(t, limit), "the manager to stop", func(context.Context) error {
		if len(pods(t, "quorate-system", client.MatchingLabels{"app.kubernetes.io/component": "manager"})) > 0 {
			return errNotYet
		}
		return nil
	}))
	if step := kubectl(t, "-n", e.Namespace, "get", "etcd/orders", "-o", "jsonpath={.status.recovery.step}"); step != "Stopping" {
		t.Fatalf("the released manager has left the restore at step %q", step)
	}
	return func() {
		kubectl(t, "-n", e.Namespace, "wait", "--for=jsonpath={.status.phase}=Completed", "--timeout=4m", op)
		wantSnapshotRestored(t, e)
	}
}

// startSecured creates an Etcd with a password and Quorate's certificates. It returns what checks, after the
// upgrade, that the members have restarted, and that the credentials from before still work.
func startSecured(t *testing.T) (check func()) {
	with, err := images()
	must(t, err)
	s := newSecured(t, "upgraded", with.etcd, "")
	before, pods, key := s.client(), members(t, s.Etcd), s.secret("upgraded-quorate-token-key").Data
	before.Reload = nil
	w := written(t, before)
	return func() {
		s.awaitRestart(pods)
		goesOn(t, w, 20)
		if !reflect.DeepEqual(s.secret("upgraded-quorate-token-key").Data, key) {
			t.Error("the token key was replaced")
		}
	}
}

// probeSafeRequests repeats dry runs of requests that are always safe, until stop is called. Scaling the
// Etcd needs a webhook at every moment. The webhook of the first release would refuse the others, since it
// does not know their resources.
func probeSafeRequests(t *testing.T, e realnode.Etcd) (stop func()) {
	kubectlInput(t, `apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-earlier-0
  labels: {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: earlier, app.kubernetes.io/managed-by: quorate}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`, "-n", e.Namespace, "apply", "-f", "-")
	ctx, cancel := context.WithCancel(t.Context())
	var probing sync.WaitGroup
	sent := 0
	probing.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) {
			for _, line := range []string{"delete pvc data-earlier-0", "scale statefulset main --replicas=3", "scale etcd main --replicas=5", "label pod main-0 team=shop", `patch statefulset main -p {"spec":{"minReadySeconds":1}}`} {
				result, err := shared.Kubectl(ctx, "", append(strings.Fields(line), "-n", e.Namespace, "--dry-run=server")...)
				if sent++; err == nil && result.Code != 0 && !strings.Contains(result.Stderr, "NotFound") {
					t.Errorf("kubectl %s: %s", line, result.Stderr)
				}
			}
		}, time.Second)
	})
	stop = func() { cancel(); probing.Wait() }
	t.Cleanup(func() { stop(); t.Logf("%d safe requests were sent during the upgrade", sent) })
	return stop
}

// removeQuorate ends every Etcd and takes Quorate out for good, as the documentation says to end everything.
func removeQuorate(t *testing.T) {
	t.Helper()
	_, err := images()
	must(t, err)
	if kubectl(t, "get", "namespace/quorate-system", "crd/etcds.quorate.dev", "--ignore-not-found", "-o", "name") == "" {
		return
	}
	installed(t)
	const kinds = "etcds,etcdbackups,etcdoperations,externaletcdbackups,talosetcdbackups,talosoperations"
	must(t, shared.DeleteAnyway(within(t, limit), kinds, "--all", "--all-namespaces"))
	kubectl(t, "delete", "pvc", "--all", "--all-namespaces")
	const word = "quorate.dev/allow-delete=true"
	for _, crd := range strings.Fields(kubectl(t, "get", "crd", "-o", "name")) {
		if strings.HasSuffix(crd, ".quorate.dev") {
			kubectl(t, "annotate", crd, word)
			kubectl(t, "delete", crd)
		}
	}
	kubectl(t, "annotate", "namespace", "quorate-system", word)
	kubectl(t, "annotate", "priorityclass", "--selector=app.kubernetes.io/name=quorate", word) // Earlier releases have none.
	kubectl(t, "delete", "-k", manifests(), "--ignore-not-found", "--wait=false")
	for _, kind := range []string{"validatingadmissionpolicy", "validatingadmissionpolicybinding"} {
		kubectl(t, "patch", kind, "quorate-protection", "--type=merge", "-p", `{"metadata":{"finalizers":null}}`)
	}
	awaitNamespaceGone(t)
}

// awaitNamespaceGone waits until Quorate can be installed again.
func awaitNamespaceGone(t *testing.T) {
	t.Helper()
	must(t, cluster.Until(within(t, limit), "the namespace to be gone", func(ctx context.Context) error {
		err := shared.Client.Get(ctx, client.ObjectKey{Name: "quorate-system"}, &corev1.Namespace{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return errors.Join(err, errNotYet)
	}))
}
