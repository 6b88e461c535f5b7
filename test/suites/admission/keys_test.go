package admission

import (
	"context"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/test/harness/world"
)

var keyKept = []string{"dependency-kept"}

// keyUsers are the samples that name a Secret with the key of a backup.
var keyUsers = []struct{ sample, secret, key string }{
	{"etcdbackup", "orders-identity", "identity"},
	{"externaletcdbackup", "control-plane-identity", "identity"},
	{"taloscluster", "factory-talos-secrets", "bundle"},
}

func samplePath(name string) string {
	return filepath.Join(shared.Root, "manifests", "samples", name+".yaml")
}

func createSecret(t *testing.T, c client.Client, namespace, name, key string) *corev1.Secret {
	t.Helper()
	s := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, StringData: map[string]string{key: "first"}}
	must(t, c.Create(t.Context(), s))
	return s
}

// awaitSecretVerdict waits because the policy reads the backups from a cache of the API server.
func awaitSecretVerdict(t *testing.T, c client.Client, s *corev1.Secret, rules []string) {
	t.Helper()
	eventuallyJudged(t, rules, func(ctx context.Context) error { return c.Delete(ctx, s, client.DryRunAll) })
}

func TestBackupKeyIsKept(t *testing.T) {
	for _, user := range keyUsers {
		t.Run(user.sample, func(t *testing.T) {
			ns, admin, ctx := namespace(t), as(t, world.Admin), t.Context()
			run := func(args ...string) { kubectl(t, world.Admin, ns, "", args...) }
			secret := createSecret(t, admin, ns, user.secret, user.key)
			run("create", "-f", samplePath(user.sample))
			awaitSecretVerdict(t, admin, secret, keyKept)
			refusedBy(t, admin.DeleteAllOf(ctx, &corev1.Secret{}, client.InNamespace(ns)), keyKept)

			must(t, admin.Delete(ctx, createSecret(t, admin, ns, "other", user.key)))
			must(t, admin.Delete(ctx, createSecret(t, admin, namespace(t), user.secret, user.key)))
			must(t, admin.Patch(ctx, secret, merge(`{"stringData":{"`+user.key+`":"rotated"}}`)))

			refusedBy(t, admin.Delete(ctx, secret), keyKept, "Deleting Secret "+user.secret+" is refused")
			must(t, shared.DeleteAnyway(ctx, "-n", ns, "secret", user.secret))

			// A Secret that was created without the key can be replaced.
			must(t, admin.Delete(ctx, createSecret(t, admin, ns, user.secret, "misspelt")))

			secret = createSecret(t, admin, ns, user.secret, user.key)
			run("delete", "-f", samplePath(user.sample))
			awaitSecretVerdict(t, admin, secret, nil)
		})
	}
}

func TestBackupKeyHoldsUpNoController(t *testing.T) {
	ns, admin, ctx := namespace(t), as(t, world.Admin), t.Context()
	var secrets []*corev1.Secret
	for _, user := range keyUsers {
		secrets = append(secrets, createSecret(t, admin, ns, user.secret, user.key))
		kubectl(t, world.Admin, ns, "", "create", "-f", samplePath(user.sample))
	}
	for _, secret := range secrets {
		awaitSecretVerdict(t, admin, secret, keyKept)
	}

	owner := createSecret(t, admin, ns, "owner", "any")
	secrets[0].OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Secret", Name: owner.Name, UID: owner.UID}}
	must(t, admin.Update(ctx, secrets[0]))
	must(t, admin.Delete(ctx, owner))
	kubectl(t, world.Admin, ns, "", "wait", "--for=delete", "secret/"+secrets[0].Name, "--timeout=1m")

	kubectl(t, world.Admin, "", "", "delete", "namespace", ns, "--timeout=1m")
}

// The policies match every Secret, and need CRDs that can be missing.
func TestOtherSecretsAreNeverHeldUp(t *testing.T) {
	c := empty(t)
	admin, manifests := clientOf(t, c.AdminConfig()), filepath.Join(shared.Root, "manifests")
	other := createSecret(t, admin, "default", "other", "identity")
	secret := createSecret(t, admin, "default", "control-plane-identity", "identity")
	wantOtherDeletable := func(when string) {
		t.Helper()
		if err := admin.Delete(t.Context(), other, client.DryRunAll); err != nil {
			t.Errorf("%s: %v", when, err)
		}
	}

	helm(t, c, "install", "quorate", filepath.Join(manifests, "chart"), "--namespace="+world.Namespace, "--create-namespace",
		"--set=externalBackupsOnly=true")
	wantOtherDeletable("while the CRD is new")
	administer(t, c, "wait", "--for=condition=Established", "crd/externaletcdbackups.quorate.dev")
	administer(t, c, "create", "-f", samplePath("externaletcdbackup"))
	awaitSecretVerdict(t, admin, secret, keyKept)
	wantOtherDeletable("with externalBackupsOnly")

	// An upgrade can create the policies before their CRDs. After a restart, the API server has certainly loaded them.
	administer(t, c, "apply", "-f", filepath.Join(manifests, "webhook", "keys.yaml"))
	must(t, c.RestartAPIServer(t.Context()))
	awaitSecretVerdict(t, admin, secret, keyKept)
	wantOtherDeletable("without the other CRDs")

	administer(t, c, "delete", "crd", "externaletcdbackups.quorate.dev")
	wantOtherDeletable("after the CRD was deleted")
	awaitSecretVerdict(t, admin, secret, nil)
	helm(t, c, "uninstall", "quorate", "--namespace="+world.Namespace)
	wantOtherDeletable("after an uninstallation")
}
