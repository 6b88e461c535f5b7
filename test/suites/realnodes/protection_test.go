//go:build linux

package realnodes

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
	"github.com/quorate/quorate/test/harness/world/script"
)

// longestOutage is longer than an election plus a write that times out at a member that has stopped.
const longestOutage = 12 * time.Second

// ownEtcd creates three members in a namespace of their own, where commands can use --all.
func ownEtcd(t *testing.T, namespace string) realnode.Etcd {
	t.Helper()
	installed(t)
	must(t, shared.WaitProtection(within(t, limit)))
	newNamespace(t, namespace, nil)
	kubectlInput(t, manifest(t, "main", 3), "-n", namespace, "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: namespace, Name: "main", WritesEvery: 50 * time.Millisecond}
	must(t, e.WaitSettled(within(t, limit), 3))
	return e
}

// try runs a line of kubectl in the Etcd's namespace.
func try(t *testing.T, e realnode.Etcd, line string) cluster.Result {
	t.Helper()
	result, err := shared.Kubectl(within(t, limit), "", append([]string{"-n", e.Namespace}, strings.Fields(line)...)...)
	must(t, err)
	return result
}

func admitted(t *testing.T, e realnode.Etcd, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if result := try(t, e, line); result.Code != 0 {
			t.Fatalf("kubectl %s: %s", line, result.Stderr)
		}
	}
}

func refused(t *testing.T, e realnode.Etcd, line, rule string) cluster.Result {
	t.Helper()
	result := try(t, e, line)
	if result.Code == 0 || !slices.Equal(script.RulesIn(result.Stderr), []string{rule}) {
		t.Errorf("kubectl %s must be refused by %s: %s%s", line, rule, result.Stdout, result.Stderr)
	}
	return result
}

func skipProtection(t *testing.T, e realnode.Etcd, objects ...string) {
	t.Helper()
	admitted(t, e, "annotate "+strings.Join(objects, " ")+" quorate.dev/skip-protection=true")
}

// awaitStatus waits until the Etcd's conditions or errors contain a text.
func awaitStatus(t *testing.T, e realnode.Etcd, timeout time.Duration, text string) {
	t.Helper()
	must(t, cluster.Until(within(t, timeout), "a status with "+text, func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if err == nil && !strings.Contains(realnode.Describe(got), text) {
			err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
		}
		return err
	}))
}

// awaitCalm waits until the Etcd is Ready and none of its pods and PVCs is being replaced. The status
// alone can be older than the last command.
func awaitCalm(ctx context.Context, e realnode.Etcd) error {
	err := cluster.Until(ctx, "three ready pods with lasting PVCs", func(ctx context.Context) error {
		for i := range 3 {
			name, pod, claim := fmt.Sprint(e.Name, "-", i), &corev1.Pod{}, &corev1.PersistentVolumeClaim{}
			if err := errors.Join(shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: name}, pod),
				shared.Client.Get(ctx, client.ObjectKey{Namespace: e.Namespace, Name: "data-" + name}, claim)); err != nil {
				return err
			}
			if !podReady(pod) || pod.DeletionTimestamp != nil || claim.DeletionTimestamp != nil {
				got, _ := e.Get(ctx)
				return fmt.Errorf("%s: %w: %s", name, errNotYet, realnode.Describe(got))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return e.WaitSettled(ctx, 3)
}

func wantNoOutage(t *testing.T, w *realnode.Writer) {
	t.Helper()
	goesOn(t, w, 5)
	if pause := w.LongestPause(); pause > longestOutage {
		t.Errorf("no write was acknowledged for %s", pause)
	}
}

func TestScaleOutWithoutFreeNodes(t *testing.T) {
	e := ownEtcd(t, "no-free-nodes")
	w := written(t, e)
	t.Cleanup(func() { kubectlLater(t, "uncordon", "-l", "kubernetes.io/hostname") })
	admitted(t, e, "cordon -l kubernetes.io/hostname")
	for _, pod := range members(t, e) {
		admitted(t, e, "uncordon "+pod.Spec.NodeName)
	}
	admitted(t, e, "scale etcd main --replicas=5")
	awaitStatus(t, e, time.Minute, "Stalled=True Unschedulable: Kubernetes cannot schedule main-3, main-4: 0/5 nodes are available")

	// A forced deletion leaves the controller no time to remove the new pods first.
	for _, line := range []string{"delete pod main-1", "delete pod main-0 --force"} {
		admitted(t, e, line)
		must(t, cluster.Until(within(t, 2*time.Minute), "three healthy voters", func(ctx context.Context) error {
			got, err := e.Get(ctx)
			ready := slices.DeleteFunc(members(t, e), func(p corev1.Pod) bool { return !podReady(&p) })
			if err == nil && (len(ready) < 3 || slices.ContainsFunc(got.Status.Members, func(m v1alpha1.EtcdMember) bool { return !m.Healthy })) {
				err = fmt.Errorf("%w: %s", errNotYet, realnode.Describe(got))
			}
			return err
		}))
	}
	admitted(t, e, "scale etcd main --replicas=3")
	must(t, e.WaitSettled(within(t, limit), 3))
	wantNoOutage(t, w)
}

func TestAllPVCsAreDeleted(t *testing.T) {
	e := ownEtcd(t, "all-pvcs")
	w, volumes := written(t, e), deleteOnRelease(t, e)
	if result := refused(t, e, "delete pvc --all --wait=false", "member-needed"); strings.Count(result.Stdout, "deleted") != 1 {
		t.Errorf("one PVC can be spared, but got: %s", result.Stdout)
	}
	skipProtection(t, e, "pvc/data-main-1", "pvc/data-main-2")
	admitted(t, e, "delete pvc data-main-1 data-main-2 --wait=false")
	awaitStatus(t, e, time.Minute, "ERR_VOLUME_TERMINATING")
	refused(t, e, "delete pod main-1 --dry-run=server", "member-needed")
	must(t, awaitCalm(within(t, limit), e))
	wantNoOutage(t, w)
	if got := reclaimPolicies(t, volumes); got != "Delete Delete Delete" {
		t.Errorf("the old volumes have the reclaim policies %s", got)
	}
}

func reclaimPolicies(t *testing.T, volumes []string) string {
	t.Helper()
	return kubectl(t, append([]string{"get", "-o", "jsonpath={..spec.persistentVolumeReclaimPolicy}"}, volumes...)...)
}

// deleteOnRelease gives an Etcd's volumes the reclaim policy of most storage classes, and names them.
func deleteOnRelease(t *testing.T, e realnode.Etcd) []string {
	t.Helper()
	volumes := strings.Fields(kubectl(t, "-n", e.Namespace, "get", "pvc", "-o", `jsonpath={range .items[*]}pv/{.spec.volumeName} {end}`))
	kubectl(t, append([]string{"patch", "-p", `{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`}, volumes...)...)
	return volumes
}

func TestTerminatingPVCWithoutAQuorum(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, realnode.Etcd){
		"last-copy": func(t *testing.T, e realnode.Etcd) {
			must(t, e.DestroyVolumes(t.Context(), "main-1", "main-2"))
			awaitStatus(t, e, limit, "The data of main-1, main-2 is lost")
			must(t, shared.WaitAfterPowerCut(within(t, limit)))
			admitted(t, e, "delete pvc data-main-0 --wait=false")
		},
		// The quorum comes back by itself if the controller retains the volumes before the pods are gone.
		"pods-and-pvcs": func(t *testing.T, e realnode.Etcd) {
			admitted(t, e, "delete pod/main-1 pod/main-2 pvc/data-main-0 pvc/data-main-1 pvc/data-main-2 --wait=false")
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := ownEtcd(t, name)
			volumes := deleteOnRelease(t, e)
			w, err := e.Write(t.Context())
			must(t, err)
			goesOn(t, w, 50)
			must(t, w.Stop())
			skipProtection(t, e, "pod,pvc", "--all")
			lose(t, e)
			awaitStatus(t, e, time.Minute, "ERR_VOLUME_TERMINATING")
			must(t, cluster.Until(within(t, time.Minute), "the volume of main-0 to be retained", func(context.Context) error {
				if got := reclaimPolicies(t, volumes[:1]); got != "Retain" {
					return fmt.Errorf("%w: %s", errNotYet, got)
				}
				return nil
			}))
			followAdvice(t, e)
			must(t, awaitCalm(within(t, limit), e))
			must(t, w.Check(within(t, time.Minute)))
		})
	}
}

// followAdvice recovers the quorum if the status comes to advise that before the Etcd is Ready.
func followAdvice(t *testing.T, e realnode.Etcd) {
	status := ""
	must(t, cluster.Until(within(t, limit), "an Etcd that is Ready or needs a recovery", func(ctx context.Context) error {
		got, err := e.Get(ctx)
		if status = realnode.Describe(got); err == nil && !strings.Contains(status, "Ready=True") && !strings.Contains(status, "--recover-quorum") {
			err = fmt.Errorf("%w: %s", errNotYet, status)
		}
		return err
	}))
	if t.Log(status); strings.Contains(status, "Ready=True") {
		return
	}
	with, err := images()
	must(t, err)
	result, err := shared.Command(within(t, limit), "", filepath.Join(with.programs, "quorate"),
		"restore", "etcd", e.Name, "-n", e.Namespace, "--recover-quorum", "--override", "--follow", "--yes", "--confirm", e.Name)
	if err != nil || result.Code != 0 {
		t.Fatalf("the recovery failed: %v %s%s", err, result.Stdout, result.Stderr)
	}
}

func TestDangerousCommandsAreRefused(t *testing.T) {
	e := ownEtcd(t, "dangerous")
	w := written(t, e)
	for line, rule := range map[string]string{
		"scale statefulset main --replicas=1": "statefulset-scale",
		"delete statefulset main":             "statefulset-deletion",
		"delete configmap main-guard":         "component-deletion",
		"delete pdb main":                     "component-deletion",
		"delete service main main-peer":       "component-deletion",

		`patch etcd main --type=merge -p {"spec":{"pod":{"resources":{"limits":{"memory":"512m"}}}}}`:              "memory-limit-too-low",
		`patch etcd main --type=merge -p {"spec":{"pod":{"resources":{"requests":{"cpu":2},"limits":{"cpu":1}}}}}`: "request-above-limit",
		`patch etcd main --type=merge -p {"spec":{"etcd":{"quotaBackendBytes":17179869184}}}`:                      "quota-fits-volume",
	} {
		refused(t, e, line+" --dry-run=server", rule)
	}
	with, err := images()
	must(t, err)
	admitted(t, e, `patch etcd main --type=merge -p {"spec":{"etcd":{"version":"v`+with.etcd+`","quota":"256Mi"}}}`)
	if result := refused(t, e, "delete pod --all --wait=false", "member-needed"); strings.Count(result.Stdout, "deleted") != 1 {
		t.Errorf("one pod can be spared, but got: %s", result.Stdout)
	}
	must(t, awaitCalm(within(t, limit), e))
	wantNoOutage(t, w)
}

const foreignObjects = `apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: web}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {nodeSelector: {example.com/pool: none}, containers: [{name: web, image: web}]}
`

func TestNobodyElseWaitsForTheManager(t *testing.T) {
	e := ownEtcd(t, "no-manager")
	kubectlInput(t, foreignObjects, "-n", e.Namespace, "apply", "-f", "-")
	scaleManager := func(replicas string) {
		kubectlLater(t, "-n", "quorate-system", "scale", "deployment/quorate-manager", "deployment/quorate-webhook", "--replicas="+replicas)
	}
	t.Cleanup(func() { scaleManager("2") })
	scaleManager("0")
	kubectl(t, "-n", "quorate-system", "wait", "--for=delete", "pod", "--all", "--timeout=2m")

	if result := try(t, e, "delete pod main-0 --dry-run=server"); !strings.Contains(result.Stderr, "failed calling webhook") {
		t.Errorf("the webhook must fail closed for a member's pod: %s%s", result.Stdout, result.Stderr)
	}
	node := member(t, e, 0).Spec.NodeName
	t.Cleanup(func() { kubectlLater(t, "uncordon", node) })
	admitted(t, e, "delete pod web-0", "delete pvc web", "scale statefulset web --replicas=2",
		"drain "+node+" --ignore-daemonsets --delete-emptydir-data --timeout=3m", "uncordon "+node)

	refused(t, e, "delete etcd main", "deletion-protection")
	refused(t, e, "delete namespace "+e.Namespace+" --wait=false", "deletion-protection")
	must(t, shared.DeleteAnyway(within(t, limit), "namespace", e.Namespace, "--wait=false"))
	scaleManager("2")
	began := time.Now()
	kubectl(t, "wait", "--for=delete", "namespace/"+e.Namespace, "--timeout=3m")
	t.Logf("the namespace was gone %.0f s after the manager was scaled up", time.Since(began).Seconds())
	must(t, shared.WaitManager(within(t, limit)))
}
