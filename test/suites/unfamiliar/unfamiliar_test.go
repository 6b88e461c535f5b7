//go:build linux

// Package unfamiliar runs Quorate on real nodes that differ from those of the other suites: the oldest supported Kubernetes, only IPv6,
// another DNS domain, stricter admission, the webhook in the nodes' network, and an object store behind a proxy. It needs Debian and root.
package unfamiliar

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/realnode"
)

const (
	kubernetes = "1.33"
	domain     = "k8s.example.com"
	// tenant is the Etcds' namespace. Its name also occurs in every DNS name of a Service.
	tenant = "svc"
	system = "quorate-system"

	// managerPassword and podsPassword belong to two accounts of the proxy.
	managerPassword = "onlyForTheManager"
	podsPassword    = "visibleToTenants"

	// limit bounds each command and each wait.
	limit = 4 * time.Minute
	// buildTimeout allows for empty caches.
	buildTimeout = 90 * time.Minute
)

// scenario is what the steps share.
type scenario struct {
	*realnode.Cluster
	store                      realnode.ProxiedStore
	helm, quorate, etcdVersion string
	// listenersBefore are the nodes' sockets before the installation.
	listenersBefore []string
	passwords       sightings
	// writer has written the keys that the snapshot must contain.
	writer   *realnode.Writer
	snapshot string
}

func TestUnfamiliarCluster(t *testing.T) {
	s, ctx := start(t), t.Context()
	for _, step := range []struct {
		name string
		run  func(*testing.T)
		// isCheck is set if no later step depends on this one.
		isCheck bool
	}{
		{"install", s.install, false},
		{"watch the tenant's objects", func(t *testing.T) { s.watchTenant(ctx, t) }, false},
		{"create an Etcd", s.createEtcd, false},
		{"the version is the oldest", s.checkVersion, true},
		{"all addresses are IPv6", s.checkAddresses, true},
		{"the DNS domain differs", s.checkDomain, true},
		{"admission is strict", s.checkAdmission, true},
		{"the proxy needs a password", s.checkProxy, true},
		{"scale", s.scale, false},
		{"a backup fails without a proxy", s.failToBackUp, false},
		{"back up through the proxy", s.backUp, false},
		{"a restore is held without the pods' proxy", s.failToRestore, false},
		{"set the pods' proxy and roll the webhook", s.reconfigure, false},
		{"only the webhook is exposed", s.checkListeners, true},
		{"restore", s.restore, false},
		{"restore into a new Etcd", s.restoreCopy, true},
		{"doctor passes", func(t *testing.T) { t.Log(s.run(t, "", s.quorate, "doctor")) }, true},
		{"tenants never see the manager's password", s.checkPasswords, true},
	} {
		if !t.Run(step.name, step.run) && !step.isCheck {
			return
		}
	}
}

func start(t *testing.T) *scenario {
	if missing := realnode.Missing(); missing != "" {
		if realnode.Required() {
			t.Fatal("this machine lacks", missing)
		}
		t.Skip("this machine lacks", missing)
	}
	log.SetLogger(logr.Discard())
	ctx := within(t, buildTimeout)
	nodes, err := realnode.Start(ctx, realnode.Options{
		Kubernetes: kubernetes, IPv6: true, Domain: domain, AdmissionPlugins: []string{"OwnerReferencesPermissionEnforcement"},
	})
	must(t, err)
	s := &scenario{Cluster: nodes}
	t.Cleanup(func() {
		if t.Failed() {
			s.logDiagnostics(t)
		}
		must(t, s.Stop())
	})
	s.store, err = s.StartProxiedStore(ctx, map[string]string{"manager": managerPassword, "pods": podsPassword})
	must(t, err)
	programs, err := s.LoadProduct(ctx, s.Root(), "registry.example.com/quorate:v1")
	must(t, err)
	s.etcdVersion, err = s.LoadEtcd(ctx, "3.6")
	must(t, err)
	helm, err := s.Helm(ctx)
	must(t, err)
	s.helm, s.quorate = filepath.Join(helm, "helm"), filepath.Join(programs, "quorate")
	for namespace, level := range map[string]string{tenant: "restricted", system: "privileged"} {
		s.apply(t, "{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: %s}}}", namespace, level)
	}
	return s
}

func (s *scenario) logDiagnostics(t *testing.T) {
	t.Log(s.Logs())
	for _, command := range []string{
		"get pods -A -o wide",
		"get events -A --field-selector=type=Warning",
		"get etcds,etcdbackups,etcdoperations -A -o yaml",
		"logs -n " + system + " -l app.kubernetes.io/name --prefix --ignore-errors --tail=60",
		"logs -n " + tenant + " -l app.kubernetes.io/instance --all-containers --prefix --ignore-errors --tail=20",
	} {
		result, err := s.Kubectl(context.Background(), "", strings.Fields(command)...) // The test's context has ended.
		t.Logf("kubectl %s (%v):\n%s%s", command, err, result.Stdout, result.Stderr)
	}
}

// run returns the output of a command that must succeed.
func (s *scenario) run(t *testing.T, stdin, program string, args ...string) string {
	t.Helper()
	result, err := s.Command(within(t, limit), stdin, program, args...)
	if err != nil || result.Code != 0 {
		t.Fatalf("%s %q: exit code %d (%v):\n%s%s", filepath.Base(program), args, result.Code, err, result.Stdout, result.Stderr)
	}
	return result.Stdout
}

// kubectl uses the tenant's namespace, unless the arguments name another.
func (s *scenario) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return s.run(t, "", filepath.Join(s.Assets(), "kubectl"), append([]string{"-n", tenant}, args...)...)
}

func (s *scenario) apply(t *testing.T, format string, values ...any) {
	t.Helper()
	must(t, s.Run(within(t, limit), fmt.Sprintf(format, values...), "apply", "-n", tenant, "-f", "-"))
}

func eventually(t *testing.T, what string, check func(context.Context) error) {
	t.Helper()
	must(t, cluster.UntilStable(within(t, limit), what, check))
}

func within(t *testing.T, timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
