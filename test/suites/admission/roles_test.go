package admission

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/world"
)

// tableOfRoles is that of docs/operate/security.md: its head, and a row for each act.
func tableOfRoles(t *testing.T) (rows [][]string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(shared.Root, "docs", "operate", "security.md"))
	must(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Roles\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(strings.ReplaceAll(section, "`", "")) {
		if strings.HasPrefix(line, "| ") && !strings.HasPrefix(line, "| ---") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	return rows
}

// actsIn furnishes a namespace, and returns the acts of the table as dry runs there.
func actsIn(t *testing.T, ns string) map[string]func(client.Client) error {
	t.Helper()
	ctx, dry := t.Context(), client.DryRunAll
	named := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: ns, Name: name} }
	restore := func(cluster string) *v1alpha1.TalosOperation {
		o := restoreOperation(ns, "rewind-"+cluster, cluster)
		o.Spec.ClusterRef.Name, o.Spec.EtcdRestore.Confirm = cluster, cluster
		return o
	}
	backup := func(cluster string) *v1alpha1.TalosEtcdBackup {
		b := newBackup(ns)
		b.Name, b.Spec.ClusterRef.Name = cluster, cluster
		return b
	}
	bundle := &corev1.Secret{ObjectMeta: named("bundle")}
	plant := &v1alpha1.TalosCluster{ObjectMeta: named("plant"), Spec: v1alpha1.TalosClusterSpec{
		Endpoint: "https://plant.example.com:6443", ControlPlane: v1alpha1.ControlPlaneSpec{Count: 1}, SecretsBundleRef: v1alpha1.LocalRef{Name: bundle.Name},
	}}
	worker := &v1alpha1.TalosMachine{ObjectMeta: named("worker"), Spec: v1alpha1.TalosMachineSpec{
		ClusterRef: v1alpha1.LocalRef{Name: plant.Name}, Role: v1alpha1.MachineWorker, Endpoint: "192.0.2.1", Approved: true,
	}}
	worker.Annotations = map[string]string{v1alpha1.AnnotationAllowDelete: "true"}
	// An operation that has ended stands in the way of no other.
	earlier := restore("plant")
	earlier.Name = "earlier"
	for _, o := range []client.Object{bundle, plant, worker, backup("plant"), backup("other"), earlier, etcd(ns, "orders", 3)} {
		must(t, as(t, world.Admin).Create(ctx, o))
	}
	must(t, as(t, world.Controller).Status().Patch(ctx, earlier, merge(`{"status":{"phase":"Completed"}}`)))
	patch := func(o client.Object, text string) func(client.Client) error {
		return func(c client.Client) error { return c.Patch(ctx, o.DeepCopyObject().(client.Object), merge(text), dry) }
	}
	return map[string]func(client.Client) error{
		"read Etcds and operations": func(c client.Client) error {
			return c.List(ctx, &v1alpha1.TalosOperationList{}, client.InNamespace(ns))
		},
		"read a secrets bundle":                         func(c client.Client) error { return c.Get(ctx, key(bundle), &corev1.Secret{}) },
		"create an Etcd":                                func(c client.Client) error { return c.Create(ctx, etcd(ns, "new", 3), dry) },
		"scale an Etcd":                                 patch(etcd(ns, "orders", 3), `{"spec":{"replicas":5}}`),
		"run any image on an Etcd's volumes":            patch(etcd(ns, "orders", 3), `{"spec":{"etcd":{"image":"registry.example.com/mine:latest"}}}`),
		"run it as any ServiceAccount, with any labels": patch(etcd(ns, "orders", 3), `{"spec":{"pod":{"serviceAccountName":"payments","labels":{"app":"payments"}}}}`),
		"read an Etcd's keys through a backup": func(c client.Client) error {
			return c.Create(ctx, &v1alpha1.EtcdBackup{ObjectMeta: named("copy"), Spec: v1alpha1.EtcdBackupSpec{
				EtcdRef: v1alpha1.LocalRef{Name: "orders"}, Schedule: "@daily", IdentityRef: v1alpha1.LocalRef{Name: "identity"}, ObjectStore: backup("plant").Spec.ObjectStore,
			}}, dry)
		},
		"allow another namespace to join an Etcd":      patch(etcd(ns, "orders", 3), `{"metadata":{"annotations":{"quorate.dev/allow-join-from":"other"}}}`),
		"change a TalosCluster":                        patch(plant, `{"spec":{"endpoint":"https://other.example.com:6443"}}`),
		"delete a TalosMachine, which drains its Node": func(c client.Client) error { return c.Delete(ctx, worker, dry) },
		"send Talos backups to another store":          patch(backup("plant"), `{"spec":{"objectStore":{"bucket":"mine"}}}`),
		"restore that TalosCluster":                    func(c client.Client) error { return c.Create(ctx, restore("plant"), dry) },
		"restore another TalosCluster":                 func(c client.Client) error { return c.Create(ctx, restore("other"), dry) },
		"release a paused or held restore":             patch(earlier, `{"metadata":{"annotations":{"quorate.dev/release":"now"}}}`),
		"delete a TalosOperation":                      func(c client.Client) error { return c.Delete(ctx, earlier, dry) },
		"write a status": func(c client.Client) error {
			return c.Status().Patch(ctx, backup("plant"), merge(`{}`), dry) // A rule would refuse any change, whatever the role.
		},
	}
}

// Each role can do what the page on security says in its namespace, and nothing in another. What a
// bucket's writer can do without any role is tried on nodes, in package restoreworld.
func TestRolesAreAsThePageSays(t *testing.T) {
	table, ns := tableOfRoles(t), namespace(t)
	here, there := actsIn(t, ns), actsIn(t, namespace(t))
	if len(table) != 1+len(here) {
		t.Fatalf("the page has %d rows for %d acts", len(table), len(here))
	}
	for what, act := range there {
		if err := act(as(t, world.Admin)); err != nil {
			t.Fatalf("not even an administrator can %s: %v", what, err)
		}
	}
	for column := 1; column < len(table[0]); column++ {
		t.Run(table[0][column], func(t *testing.T) {
			c := holderOf(t, table[0][column], fmt.Sprint("holder-", column), ns)
			for _, row := range table[1:] { // first, since new rights take a moment to count
				if row[column] == "yes" {
					until(t, "the right to "+row[0], func(context.Context) error { return here[row[0]](c) })
				}
			}
			for _, row := range table[1:] {
				if err := here[row[0]](c); row[column] != "yes" && !apierrors.IsForbidden(err) && !strings.Contains(fmt.Sprint(err), "-needs-override") {
					t.Errorf("%s: got %v, want a refusal", row[0], err)
				}
				if err := there[row[0]](c); !apierrors.IsForbidden(err) {
					t.Errorf("%s in another namespace: got %v, want a refusal", row[0], err)
				}
			}
		})
	}
}

// holderOf makes somebody who has what a column of the table is headed by.
func holderOf(t *testing.T, role, name, ns string) client.Client {
	t.Helper()
	must(t, shared.AddActor(t.Context(), name, name, ""))
	if role == "override" {
		kubectl(t, world.Admin, ns, "", "create", "role", role, "--verb=override", "--resource=talosclusters.quorate.dev", "--resource-name=plant")
		kubectl(t, world.Admin, ns, "", "create", "rolebinding", role, "--role="+role, "--user="+name)
		role = "quorate-etcd-editor"
	}
	if role != "bucket access only" {
		kubectl(t, world.Admin, ns, "", "create", "rolebinding", name, "--clusterrole="+role, "--user="+name)
	}
	return as(t, name)
}
