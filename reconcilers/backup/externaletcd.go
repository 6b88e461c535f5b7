package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/internal/backup/engine"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/reconcilers/cycle"
)

// maxEndpoints is the limit of status.observedEndpoints. The tracker finds any further members by their advertised URLs.
const maxEndpoints = 10

func (c *externalSubject) hasReference() bool { return c.object.Spec.ExternalEtcdRef.Name != "" }

// readEndpoints returns only the API server's errors. Other endpoints start no timeline, because the tracker tells clusters apart
// by what their members report.
func (c *externalSubject) readEndpoints(ctx context.Context) error {
	spec := c.object.Spec
	c.endpoints, c.secret = spec.Endpoints, spec.CredentialsRef.Name
	if !c.hasReference() {
		return nil
	}
	if !c.reconciler.ServesExternalEtcds {
		c.unusable = engine.Problem{Reason: v1alpha1.ReasonClusterNotFound, Stalls: true}.With(v1alpha1.Problem{
			Cause: "This installation does not serve ExternalEtcds.",
			Steps: conditions.Do("Replace spec.externalEtcdRef with spec.endpoints, " +
				"or check the chart values externalBackupsOnly and controllers.etcd"),
		})
		return nil
	}
	key := client.ObjectKey{Namespace: c.object.Namespace, Name: spec.ExternalEtcdRef.Name}
	e, err := cycle.Get[v1alpha1.ExternalEtcd](ctx, c.reconciler.Live, key)
	switch {
	case err != nil:
		return err
	case e == nil:
		c.unusable = engine.Problem{Reason: v1alpha1.ReasonClusterNotFound, Stalls: true}.With(v1alpha1.Problem{
			Cause: "ExternalEtcd " + key.Name + " does not exist.", Steps: conditions.Do("Create it, or correct spec.externalEtcdRef"),
		})
	case len(e.Status.Endpoints) == 0:
		c.unusable = engine.Problem{Reason: v1alpha1.ReasonClusterUnavailable}.With(v1alpha1.Problem{
			Cause: "ExternalEtcd " + key.Name + " has not found any members yet.",
			Steps: conditions.Run("To see why, run", shell.Command("quorate", "status", "externaletcd/"+key.Name, "-n", key.Namespace)),
		})
	default:
		c.endpoints, c.secret, c.caSecret = endpointsOf(e), cmp.Or(c.secret, e.Spec.CredentialsRef.Name), e.Spec.CARef.Name
	}
	return nil
}

// endpointsOf returns endpoints of one scheme. While TLS is turned on pod by pod, any one member can serve the backup, so it uses http
// only as long as that is the only way to a healthy member.
func endpointsOf(e *v1alpha1.ExternalEtcd) []v1alpha1.URL {
	var plain, secure []v1alpha1.URL
	for _, url := range slices.Sorted(slices.Values(e.Status.Endpoints)) {
		if strings.HasPrefix(string(url), "https://") {
			secure = append(secure, url)
		} else {
			plain = append(plain, url)
		}
	}
	isHealthy := func(url v1alpha1.URL) bool {
		return slices.ContainsFunc(e.Status.Members, func(m v1alpha1.ExternalEtcdMember) bool {
			return m.Healthy && strings.Contains(string(url), "://"+m.Pod+".")
		})
	}
	chosen := secure
	if len(secure) == 0 || !slices.ContainsFunc(secure, isHealthy) && slices.ContainsFunc(plain, isHealthy) {
		chosen = plain
	}
	return chosen[:min(len(chosen), maxEndpoints)]
}

// hasChangedAccess spares the store a list for each write of an ExternalEtcd's status.
func hasChangedAccess(e event.UpdateEvent) bool {
	was, is := e.ObjectOld.(*v1alpha1.ExternalEtcd), e.ObjectNew.(*v1alpha1.ExternalEtcd)
	return was.Spec.CredentialsRef != is.Spec.CredentialsRef || was.Spec.CARef != is.Spec.CARef ||
		!slices.Equal(endpointsOf(was), endpointsOf(is))
}

func (r *Reconciler) backupsOfExternalEtcd(ctx context.Context, e client.Object) (out []reconcile.Request) {
	var all v1alpha1.ExternalEtcdBackupList
	if err := r.Client.List(ctx, &all, client.InNamespace(e.GetNamespace())); err != nil {
		r.Log.Error(err, "could not list the backups of an ExternalEtcd", "externaletcd", client.ObjectKeyFromObject(e))
	}
	for _, b := range all.Items {
		if b.Spec.ExternalEtcdRef.Name == e.GetName() {
			out = append(out, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&b)})
		}
	}
	return out
}
