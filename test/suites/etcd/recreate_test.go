package etcd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
)

// backedUpKinds are in the order in which Velero restores them. It would create the operations before
// their Etcd, and admission would refuse them, so here they come last.
var backedUpKinds = [][2]string{
	{"v1", "PersistentVolumeClaim"}, {"v1", "Secret"}, {"v1", "ConfigMap"}, {"v1", "ServiceAccount"}, {"v1", "Pod"}, {"v1", "Service"},
	{"apps/v1", "ControllerRevision"}, {"quorate.dev/v1alpha1", "EtcdBackup"}, {"quorate.dev/v1alpha1", "Etcd"},
	{"policy/v1", "PodDisruptionBudget"}, {"apps/v1", "StatefulSet"}, {"quorate.dev/v1alpha1", "EtcdOperation"},
}

// backUpObjects returns the namespace's objects without UIDs, owners, status, nodes, volumes and addresses.
func (p *plant) backUpObjects() (objects []unstructured.Unstructured) {
	for _, kind := range backedUpKinds {
		list := &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": kind[0], "kind": kind[1] + "List"}}
		must(p.t, admin.List(p.t.Context(), list, client.InNamespace(p.ns)))
		objects = append(objects, list.Items...)
	}
	for _, o := range objects {
		for _, field := range [][]string{
			{"status"}, {"metadata", "uid"}, {"metadata", "resourceVersion"}, {"metadata", "ownerReferences"}, {"metadata", "managedFields"},
			{"metadata", "creationTimestamp"}, {"spec", "nodeName"}, {"spec", "volumeName"}, {"spec", "clusterIPs"},
		} {
			unstructured.RemoveNestedField(o.Object, field...)
		}
		if ip, _, _ := unstructured.NestedString(o.Object, "spec", "clusterIP"); ip != corev1.ClusterIPNone {
			unstructured.RemoveNestedField(o.Object, "spec", "clusterIP")
		}
		if o.GetKind() == "PersistentVolumeClaim" {
			o.SetAnnotations(nil)
		}
	}
	return objects
}

func TestNamespaceIsRecreatedWithoutOwners(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 3)
	v := p.backUp()
	early := v.take()
	p.put("after the snapshot")

	// This operation was refused, and would now succeed.
	v.patch(`{"objectStore":{"bucket":"mistyped"}}`)
	op, err := p.order(&v1alpha1.SnapshotChoice{BackupRef: v1alpha1.LocalRef{Name: "yearly"}, Snapshot: v1alpha1.SnapshotName(early), WithoutUndo: true})
	must(t, err)
	p.quorate("operation watch "+op.Name, 1, "The operation cannot start")
	v.patch(`{"objectStore":{"bucket":"backups"}}`)

	id, objects, copies := p.oneLineage(3), p.backUpObjects(), t.TempDir()
	copyData := func(from, to string) {
		must(t, os.MkdirAll(filepath.Dir(to), 0o700))
		if out, err := exec.CommandContext(t.Context(), "cp", "-a", from, to).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	p.clear()
	for i := range 3 {
		copyData(p.dataDir(i), filepath.Join(copies, p.pod(i)))
	}
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: p.ns}}
	p.answered(func(ctx context.Context) error { return admin.Delete(ctx, ns) }) // The API server may still have the Etcd in its cache.
	p.answered(func(ctx context.Context) error { return admin.Create(ctx, ns.DeepCopy()) })

	for _, o := range objects {
		if err := admin.Create(t.Context(), &o); !apierrors.IsAlreadyExists(err) { // The controllers may be faster.
			must(t, err)
		}
		for i := range 3 {
			if o.GetName() == p.claim(i) {
				p.answered(func(context.Context) error { _, err := shared.Nodes.DiskPath(p.ns, p.claim(i)); return err })
				copyData(filepath.Join(copies, p.pod(i)), p.dataDir(i))
			}
		}
	}
	if got := p.oneLineage(3); got != id {
		t.Errorf("the cluster is %s, want %s", got, id)
	}
	p.quorate("operation watch "+op.Name, 1, "Paused")
	if v.take() == early {
		t.Error("no new snapshot was taken")
	}
	p.kept()
}

func TestDeletionThatOrphansTheObjects(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	p.put("before")
	pods, err := p.pods(t.Context())
	must(t, err)
	must(t, deleteAnyway(t.Context(), p.get(), client.PropagationPolicy(metav1.DeletePropagationOrphan)))
	p.answered(func(ctx context.Context) error {
		return expect(apierrors.IsNotFound(admin.Get(ctx, p.key(), &v1alpha1.Etcd{})))
	})
	p.create(1)
	p.settled(1)
	p.kept()
	if now, err := p.pods(t.Context()); err != nil || now[0].UID != pods[0].UID {
		t.Errorf("the member was restarted (%v)", err)
	}
}

// A restore in place must not leave a cluster that the controller and the agents cannot use.
func TestRestoreOfASnapshotWithAuthentication(t *testing.T) {
	t.Parallel()
	p, ca := &plant{t: t, ns: newNamespace(t), name: "main"}, newAuthority(t)
	p.tls = ca.client(p)
	p.renew(ca)
	p.create(1, overTLS)
	p.settled(1)
	v, c := p.backUp(), p.client()
	p.put("before")
	_, err := c.RoleAdd(t.Context(), "root")
	for _, user := range []string{"root", "member"} { // The second is the common name of the certificates.
		_, added := c.UserAdd(t.Context(), user, "secret")
		_, granted := c.UserGrantRole(t.Context(), user, "root")
		err = errors.Join(err, added, granted)
	}
	_, enabled := c.AuthEnable(t.Context())
	must(t, errors.Join(err, enabled))
	restore := fmt.Sprintf("%s --without-undo --snapshot %s", restoreLine, v.take())
	p.quorate(restore, 0)

	p.answered(func(ctx context.Context) error { _, err := p.client().AuthDisable(ctx); return err })
	p.change(`{"etcd":{"clientTLS":null,"insecure":true}}`)
	p.tls = nil
	old := p.oneLineage(1)
	p.quorate(restore, 1, "the snapshot has authentication enabled")
	if p.oneLineage(1) != old {
		t.Error("the cluster was replaced")
	}
	p.kept()
}

// A backup tool owns all fields of a StatefulSet that it has created, and applying does not remove such fields.
func TestRecreatedStatefulSetLosesItsNativeSidecar(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	old := &appsv1.StatefulSet{}
	must(t, admin.Get(t.Context(), p.key(), old))
	p.change(`{"deletionProtection":false}`)
	for _, o := range []client.Object{p.get(), old.DeepCopy()} {
		p.answered(func(ctx context.Context) error {
			return client.IgnoreNotFound(admin.Delete(ctx, o, client.PropagationPolicy(metav1.DeletePropagationOrphan)))
		})
		p.answered(func(ctx context.Context) error { return expect(apierrors.IsNotFound(admin.Get(ctx, p.key(), o))) })
	}
	old.ObjectMeta = metav1.ObjectMeta{Namespace: old.Namespace, Name: old.Name, Labels: old.Labels, Annotations: old.Annotations}
	pod := &old.Spec.Template.Spec
	sidecar := pod.Containers[1]
	sidecar.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	pod.InitContainers, pod.Containers = append(pod.InitContainers, sidecar), pod.Containers[:1]
	must(t, admin.Create(t.Context(), old))

	p.create(1)
	p.answered(func(ctx context.Context) error {
		set := &appsv1.StatefulSet{}
		err := admin.Get(ctx, p.key(), set)
		return errors.Join(err, expect(len(set.Spec.Template.Spec.InitContainers) == 1 && len(set.Spec.Template.Spec.Containers) == 2))
	})
	p.settled(1)
}
