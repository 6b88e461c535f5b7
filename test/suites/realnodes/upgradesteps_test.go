//go:build linux && upgrade

package realnodes

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/quorate/quorate/api/v1alpha1"
	pages "github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

// The functions of this file follow the upgrade steps of CHANGELOG.md. Each first checks that its step is needed.

// releasedRule is the sample that refuses a scale-in without a recent backup.
const releasedRule = "recent-backup"

// enforceReleasedRule applies the release's own sample, and checks the stored rule with today's CLI before the upgrade.
func enforceReleasedRule(t *testing.T, source string, withoutBackup realnode.Etcd) {
	kubectl(t, "apply", "-f", filepath.Join(source, "cel", "rules", "samples", releasedRule+".yaml"))
	t.Cleanup(func() { kubectlLater(t, "delete", "--ignore-not-found", "admissionrule/"+releasedRule) })
	wantScaleInRefused(t, withoutBackup)
	report := typeLine(t, "kubectl get admissionrules -o yaml | quorate policy check -")
	if !strings.Contains(report, "1 passed, 0 failed") {
		t.Error("quorate policy check has not checked the rule")
	}
}

func wantScaleInRefused(t *testing.T, withoutBackup realnode.Etcd) {
	t.Helper()
	kubectl(t, "wait", "--for=condition=Ready", "--timeout=2m", "admissionrule/"+releasedRule)
	refused(t, withoutBackup, "scale etcd "+withoutBackup.Name+" --replicas=1 --dry-run=server", releasedRule)
}

// followUpgradeSteps begins with two open Etcds of the release. It deletes the one that has the backup of backUpContinuously.
func followUpgradeSteps(t *testing.T, withoutBackup, withBackup realnode.Etcd) {
	deleteEarlierPolicies(t)
	wantScaleInRefused(t, withoutBackup)
	keepOpen(t, withBackup)
	typeLine(t, "quorate backup now weekly -n "+withBackup.Namespace)
	admitted(t, withBackup, "scale etcd orders --replicas=1 --dry-run=server")
	restoreNamedState(t, withBackup)
	deleteProtectedEtcd(t, withBackup)
}

// deleteEarlierPolicies runs the changelog's command, which must leave exactly the policies and bindings of today's manifests.
func deleteEarlierPolicies(t *testing.T) {
	changelog, err := pages.Read(shared.Root(), "CHANGELOG.md")
	must(t, err)
	at := slices.IndexFunc(changelog.Blocks, func(block pages.Block) bool { return strings.Contains(block.Text, "-controller-exempt") })
	if at < 0 {
		t.Fatal("CHANGELOG.md has no command that deletes the policies with the earlier names")
	}
	policies := func(args ...string) []string {
		names := strings.Fields(kubectl(t, append(args, "-o", "name")...))
		slices.Sort(names)
		return slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, "validatingadmissionpolicy") || !strings.Contains(name, "/quorate-")
		})
	}
	const kinds = "validatingadmissionpolicies,validatingadmissionpolicybindings"
	want := policies("get", "-k", manifests())
	if slices.Equal(policies("get", kinds), want) {
		t.Fatal("the release has left no policy")
	}
	typeLine(t, changelog.Blocks[at].Text)
	if got := policies("get", kinds); !slices.Equal(got, want) {
		t.Errorf("the cluster has the policies %q, want %q", got, want)
	}
}

// keepOpen adds insecure to the manifest of an open Etcd, which must end the condition Open without restarting a member.
func keepOpen(t *testing.T, e realnode.Etcd) {
	awaitDefaults(t, e, 3, bothDefaults)
	kubectl(t, "-n", e.Namespace, "wait", "--for=condition="+v1alpha1.ConditionOpen, "etcd/"+e.Name)
	serving, err := e.ServingPods(t.Context())
	must(t, err)
	const expose = `patch etcd orders --type=merge -p {"spec":{"service":{"type":"NodePort"}}} --dry-run=server`
	refused(t, e, expose, "open-etcd-exposed")

	kubectlInput(t, manifest(t, e.Name, 3, insecure), "-n", e.Namespace, "apply", "-f", "-")
	must(t, e.WaitSettled(within(t, limit), 3))
	admitted(t, e, expose)
	got, err := e.Get(t.Context())
	must(t, err)
	isReported := meta.FindStatusCondition(got.Status.Conditions, v1alpha1.ConditionOpen) != nil
	if c := got.Status.Connection; isReported || c == nil || !strings.HasPrefix(string(c.Endpoint), "http://") {
		t.Errorf("want plain HTTP without the condition Open, got the connection %+v and %s", c, realnode.Describe(got))
	}
	if now, err := e.ServingPods(t.Context()); err != nil || !maps.Equal(now, serving) {
		t.Errorf("the serving pods were %v, and are %v (%v)", serving, now, err)
	}
}

// restoreNamedState records a change after the newest snapshot. The released manual's restore must then ask for a state, and with
// --latest keep that change as well as the key from before the upgrade.
func restoreNamedState(t *testing.T, e realnode.Etcd) {
	const recorded = "recorded after the upgrade"
	c, err := e.Connect(t.Context())
	must(t, err)
	put, err := c.Put(within(t, time.Minute), recorded, "")
	must(t, errors.Join(err, c.Close()))
	isRecorded := fmt.Sprint("--for=jsonpath={.status.continuous.ranges[0].toRevision}=", put.Header.Revision)
	kubectl(t, "-n", e.Namespace, "wait", isRecorded, "--timeout=3m", "etcdbackup/weekly")

	restore, before := "quorate restore etcd orders -n "+e.Namespace+" --override --follow", clusterIDOf(t, e)
	if refusal := typeLine(t, "! "+restore+" 2>&1"); !strings.Contains(strings.Join(strings.Fields(refusal), " "), "choose the state") {
		t.Error("the restore does not ask for a state")
	}
	typeLine(t, restore+" --latest")
	must(t, e.WaitSettled(within(t, limit), 3))
	if clusterIDOf(t, e) == before {
		t.Error("the cluster was not replaced")
	}
	restored, err := e.Connect(t.Context())
	must(t, err)
	defer func() { must(t, restored.Close()) }()
	for _, key := range []string{beforeSnapshot, recorded} {
		if got, err := restored.Get(within(t, time.Minute), key); err != nil || got.Count != 1 {
			t.Errorf("the key %q is gone: %v", key, err)
		}
	}
}

// deleteProtectedEtcd deletes an Etcd that the release has created without spec.deletionProtection. Its PVCs must stay.
func deleteProtectedEtcd(t *testing.T, e realnode.Etcd) {
	refused(t, e, "delete etcd orders", "deletion-protection")
	refused(t, e, "delete namespace "+e.Namespace+" --dry-run=server", "deletion-protection")
	admitted(t, e, `patch etcd orders --type=merge -p {"spec":{"deletionProtection":false}}`, "delete etcd orders")
	claims := kubectl(t, "-n", e.Namespace, "get", "pvc", "--selector=app.kubernetes.io/instance=orders", "-o", "name")
	if len(strings.Fields(claims)) != 3 {
		t.Errorf("want the PVCs of three members, got %q", claims)
	}
}
