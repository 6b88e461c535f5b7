package etcd

import (
	"context"
	"os/exec"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/cluster"
)

// grantViewer gives the plant's viewer the role quorate-viewer in a namespace, and waits until the API server applies it.
func (p *plant) grantViewer(namespace string) {
	p.t.Helper()
	must(p.t, admin.Create(p.t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: p.ns + "-viewer"},
		RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: "quorate-viewer"},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: p.viewer()}},
	}))
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	must(p.t, cluster.UntilStable(ctx, "the viewer's role", func(ctx context.Context) error {
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User:               p.viewer(),
			ResourceAttributes: &authorizationv1.ResourceAttributes{Namespace: namespace, Verb: "list", Group: "quorate.dev", Resource: "etcds"},
		}}
		if err := admin.Create(ctx, review); err != nil || review.Status.Allowed {
			return err
		}
		return errNotYet
	}))
}

func (p *plant) viewer() string { return p.ns + "@example.com" }

// statusScreen runs quorate status as the plant's viewer.
func (p *plant) statusScreen(ctx context.Context) (string, error) {
	args := []string{"status", p.name, "-n", p.ns, "--as", p.viewer(), "--kubeconfig", shared.Admin().Kubeconfig}
	output, err := exec.CommandContext(ctx, shared.Binary, args...).CombinedOutput()
	return string(output), err
}

func TestStatusNeedsOnlyTheViewersRole(t *testing.T) {
	t.Parallel()
	p := newPlant(t, 1)
	status := "status --as " + p.viewer()
	p.quorate(status, 1, "forbidden", "quorate-viewer")
	p.grantViewer(p.ns)
	p.quorate(status+" -A", 1, "Pass -n")
	p.quorate(status, 0, "main Etcd Quorate (unconfirmed) 0 No backup", "you need the role quorate-viewer in namespace quorate-system")
	p.grantViewer("quorate-system")
	p.quorate(status+" main", 0, "main: Quorate Manager: Running", "main-0 Healthy leader", "No problems.")
}
