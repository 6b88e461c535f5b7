package external

import (
	"cmp"
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/reconcilers/internal/override"
)

// recordOverrides sets status.overrides in memory. The StatefulSet and the pods have just been read. The other objects are read less
// often than the members are checked.
func (c *check) recordOverrides(ctx context.Context) error {
	if awaitsCheck(c.object) { // The webhook is holding a request.
		return nil
	}
	r, status := c.reconciler, &c.object.Status
	var found []v1alpha1.Override
	add := func(kind string, object metav1.Object) {
		if o, ok := override.On(kind, object, v1alpha1.AnnotationSkipProtection, metav1.NewTime(r.Clock.Now())); ok {
			found = append(found, o)
		}
	}
	if c.set != nil {
		add("StatefulSet", c.set)
	}
	for i := range c.pods {
		add("Pod", &c.pods[i])
	}
	key := client.ObjectKeyFromObject(c.object)
	last, _ := r.scans.LoadOrStore(key, &override.Scan{})
	scanner := override.Scanner{
		Live: r.Live, Clock: r.Clock, Log: r.Log.WithValues("externaletcd", key.String()), Namespace: key.Namespace, Recorded: status.Overrides,
	}
	found = append(found, scanner.Renew(ctx, last.(*override.Scan), c.protectedObjects)...)
	status.Overrides, c.newOverrides = override.Update(status.Overrides, found, nil)
	return nil
}

// reportOverrides must follow the write of the status.
func (c *check) reportOverrides(context.Context) error {
	r := c.reconciler
	for _, o := range c.newOverrides {
		override.Report(r.Events, r.Log.WithValues("externaletcd", client.ObjectKeyFromObject(c.object).String()), c.object, o, true)
	}
	return nil
}

// protectedObjects names all objects that admission protects for the cluster, except for the StatefulSet and its pods.
func (c *check) protectedObjects(ctx context.Context) (refs []override.Ref) {
	if described := c.object.Status.StatefulSet; described != nil {
		refs = append(c.volumes(), override.Ref{Resource: "namespaces", Name: c.object.Namespace})
		for _, entry := range slices.Concat(described.Dependencies, described.Companions) {
			refs = append(refs, override.ParseRef(entry))
		}
	}
	for _, pod := range c.pods {
		refs = append(refs, override.Ref{Resource: "nodes", Name: pod.Spec.NodeName})
	}
	return append(refs, c.backupKeys(ctx)...)
}

// volumes names the PVCs and the PersistentVolumes. Those with a recorded override are named even if their pod or PVC is gone, because
// they still hold the data.
func (c *check) volumes() []override.Ref {
	refs := override.RefsOf(c.object.Status.Overrides, "persistentvolumeclaims", "persistentvolumes")
	for _, pvc := range c.pvcs {
		refs = append(refs, override.Ref{Resource: "persistentvolumeclaims", Name: pvc.Name},
			override.Ref{Resource: "persistentvolumes", Name: pvc.Spec.VolumeName})
	}
	return refs
}

// backupKeys names the Secrets with the keys of the cluster's backups, or those of the recorded overrides if the backups are unknown.
func (c *check) backupKeys(ctx context.Context) (keys []override.Ref) {
	var backups v1alpha1.ExternalEtcdBackupList
	if err := c.reconciler.Live.List(ctx, &backups, client.InNamespace(c.object.Namespace)); err != nil {
		return override.RefsOf(c.object.Status.Overrides, "secrets")
	}
	for _, b := range backups.Items {
		if b.Spec.ExternalEtcdRef.Name == c.object.Name {
			keys = append(keys, override.Ref{Resource: "secrets", Name: b.Spec.IdentityRef.Name})
		}
	}
	return keys
}

// oldestOverride returns the Unix time of the oldest entry of status.overrides, or 0.
func oldestOverride(e *v1alpha1.ExternalEtcd) (since int) {
	for _, o := range e.Status.Overrides {
		since = min(cmp.Or(since, int(o.Since.Unix())), int(o.Since.Unix()))
	}
	return since
}
