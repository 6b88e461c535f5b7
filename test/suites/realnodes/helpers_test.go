//go:build linux

package realnodes

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

// limit bounds what a test waits for at once.
const limit = 5 * time.Minute

func within(t *testing.T, limit time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

// kubectl is what a person types; it must succeed.
func kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return kubectlInput(t, "", args...)
}

func kubectlInput(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	result, err := shared.Kubectl(within(t, limit), stdin, args...)
	must(t, err)
	if result.Code != 0 {
		t.Fatalf("kubectl %s: %s%s", strings.Join(args, " "), result.Stdout, result.Stderr)
	}
	return result.Stdout
}

// kubectlLater is kubectl for a cleanup, when the test's own context has ended. It lifts the protection of Etcds that it deletes.
func kubectlLater(t *testing.T, args ...string) {
	t.Helper()
	result, err := cluster.DeleteAnyway(context.Background(), shared.Kubectl, args...)
	if err != nil || result.Code != 0 {
		t.Errorf("kubectl %s: %v %s", strings.Join(args, " "), err, result.Stderr)
	}
}

// images are on every node once a test needs them.
var images = sync.OnceValues(func() (what struct{ programs, etcd string }, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), buildTimeout)
	defer cancel()
	name, err := shared.ManagerImage(ctx, manifests())
	if err != nil {
		return what, err
	}
	if what.programs, err = shared.LoadProduct(ctx, shared.Root(), name); err != nil {
		return what, err
	}
	what.etcd, err = shared.LoadEtcd(ctx, "3.7")
	return what, err
})

// manifests is the folder that the documentation says to apply.
func manifests() string { return filepath.Join(shared.Root(), "manifests", "default") }

// install does what the documentation says.
func install(t *testing.T) {
	t.Helper()
	_, err := images()
	must(t, err)
	kubectl(t, "apply", "-k", manifests())
	must(t, shared.WaitManager(within(t, limit)))
}

// installed makes sure that Quorate runs.
func installed(t *testing.T) {
	t.Helper()
	if shared.Deployed(t.Context(), "quorate-system", "quorate-manager") != nil {
		install(t)
	}
}

// insecure is for the manifest of an Etcd that must admit clients without a certificate, such as etcdctl in its pods.
const insecure = "    insecure: true"

// manifest is a first Etcd: no Secrets, no zones.
func manifest(t *testing.T, name string, replicas int, more ...string) string {
	t.Helper()
	with, err := images()
	must(t, err)
	return fmt.Sprintf(`apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: %s}
spec:
  replicas: %d
  storage: {size: 1Gi}
  etcd:
    version: %s
%s`, name, replicas, with.etcd, strings.Join(more, "\n"))
}

// orders is the Etcd that most tests share; each leaves it with three healthy members.
func orders(t *testing.T) realnode.Etcd {
	t.Helper()
	installed(t)
	kubectlInput(t, manifest(t, "orders", 3), "apply", "-f", "-")
	e := realnode.Etcd{Cluster: shared, Namespace: "default", Name: "orders"}
	must(t, e.WaitSettled(within(t, limit), 3))
	return e
}

// written begins to write to the Etcd. Whatever the test does, no acknowledged key may be lost.
func written(t *testing.T, e realnode.Etcd) *realnode.Writer {
	t.Helper()
	w, err := e.Write(context.WithoutCancel(t.Context()))
	must(t, err)
	goesOn(t, w, 1)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		must(t, w.Stop())
		must(t, w.Check(ctx))
	})
	return w
}

// goesOn waits until so many more keys are acknowledged.
func goesOn(t *testing.T, w *realnode.Writer, more int) {
	t.Helper()
	want := w.Acknowledged() + more
	must(t, cluster.Until(within(t, time.Minute), fmt.Sprintf("%d more keys", more), func(context.Context) error {
		if got := w.Acknowledged(); got < want {
			return fmt.Errorf("%d of %d: %w; the last failure was %q", got, want, errNotYet, w.LastFailure())
		}
		return nil
	}))
}

func pods(t *testing.T, namespace string, labels client.MatchingLabels) []corev1.Pod {
	t.Helper()
	var list corev1.PodList
	must(t, shared.Client.List(t.Context(), &list, client.InNamespace(namespace), labels))
	return list.Items
}

// members are the Etcd's pods.
func members(t *testing.T, e realnode.Etcd) []corev1.Pod {
	t.Helper()
	return pods(t, e.Namespace, client.MatchingLabels{"app.kubernetes.io/instance": e.Name})
}

// helm is what a person types; it must succeed.
func helm(t *testing.T, args ...string) {
	t.Helper()
	if result := tryHelm(t, args...); result.Code != 0 {
		t.Fatalf("helm %s: %s%s", strings.Join(args, " "), result.Stdout, result.Stderr)
	}
}

func tryHelm(t *testing.T, args ...string) cluster.Result {
	t.Helper()
	folder, err := shared.Helm(within(t, buildTimeout))
	must(t, err)
	result, err := shared.Command(within(t, limit), "", filepath.Join(folder, "helm"), args...)
	must(t, err)
	return result
}
