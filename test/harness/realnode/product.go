//go:build linux

package realnode

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/admission/components"
	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/product"
)

// Root is the repository's folder.
func (c *Cluster) Root() string { return c.tools.root }

// Assets is the folder that has kubectl and the control plane's programs.
func (c *Cluster) Assets() string { return c.tools.plane }

// Etcdctl is the path of that program.
func (c *Cluster) Etcdctl() string { return filepath.Join(c.tools.nodes, "etcdctl") }

// Dir is the cluster's folder, which Stop removes.
func (c *Cluster) Dir() string { return c.claim.dir }

// Helm returns the folder that has Helm, and installs Helm there if it is missing.
func (c *Cluster) Helm(ctx context.Context) (string, error) {
	return c.tools.build(ctx, c.options, "--helm")
}

// LoadProduct makes the product's image from a checkout, with the programs that other tests
// have built already, and brings it to every node. It answers the programs' folder.
func (c *Cluster) LoadProduct(ctx context.Context, source, name string) (string, error) {
	var programs string
	for _, program := range []string{"quorate", "quorate-guard"} { // and what the guard starts
		built, err := product.Build(ctx, source, program)
		if err != nil {
			return "", err
		}
		programs = filepath.Dir(built)
	}
	image := Image{Name: name, Entrypoint: "/quorate", User: "65532:65532"}
	for _, program := range []string{"quorate", "quorate-guard", "quorate-guard-reader"} {
		image.Files = append(image.Files, filepath.Join(programs, program))
	}
	return programs, c.LoadImage(ctx, image)
}

// LoadEtcd brings etcd's image of the newest release of a minor, such as 3.7, to every node,
// under the name that etcd publishes it by. It answers the release, such as 3.7.3.
func (c *Cluster) LoadEtcd(ctx context.Context, minor string) (string, error) {
	folder, err := c.EtcdPrograms(ctx, minor)
	if err != nil {
		return "", err
	}
	_, version, _ := strings.Cut(filepath.Base(folder), "-")
	const inside = "/usr/local/bin/"
	return version, c.LoadImage(ctx, Image{
		Name: etcdRepository + ":v" + version, Entrypoint: inside + "etcd",
		Files: []string{
			filepath.Join(folder, "etcd") + "=" + inside + "etcd", filepath.Join(folder, "etcdutl") + "=" + inside + "etcdutl",
			c.Etcdctl() + "=" + inside + "etcdctl",
		},
	})
}

// ManagerImage is the image that a kustomization folder gives to the manager.
func (c *Cluster) ManagerImage(ctx context.Context, folder string) (string, error) {
	result, err := c.Kubectl(ctx, "", "kustomize", folder)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(result.Stdout) {
		if image, ok := strings.CutPrefix(strings.TrimSpace(line), "image: "); ok {
			return image, nil
		}
	}
	return "", fmt.Errorf("kubectl kustomize %s: no image: %s: %w", folder, result.Stderr, cluster.ErrRefused)
}

// WaitManager waits until every replica of the manager and the webhook is new and ready, and the old ones are gone.
func (c *Cluster) WaitManager(ctx context.Context) error {
	return cluster.UntilStable(ctx, "the manager", func(ctx context.Context) error {
		if err := c.Deployed(ctx, "quorate-system", "quorate-webhook"); client.IgnoreNotFound(err) != nil { // Older releases have none.
			return err
		}
		return c.Deployed(ctx, "quorate-system", "quorate-manager")
	})
}

// WaitProtection waits until the manager has activated the webhooks for an Etcd's components.
func (c *Cluster) WaitProtection(ctx context.Context) error {
	return cluster.UntilStable(ctx, "rules in the component webhooks", func(ctx context.Context) error {
		configuration := &admissionregistrationv1.ValidatingWebhookConfiguration{}
		if err := c.Client.Get(ctx, client.ObjectKey{Name: "quorate-gate"}, configuration); err != nil {
			return err
		}
		for _, webhook := range configuration.Webhooks {
			if components.IsWebhook(webhook) && len(webhook.Rules) == 0 {
				return fmt.Errorf("%s: %w", webhook.Name, errNotYet)
			}
		}
		return nil
	})
}

// InstallDefaults builds Quorate, applies manifests/default, and waits until it protects Etcds.
func (c *Cluster) InstallDefaults(ctx context.Context) error {
	manifests := filepath.Join(c.Root(), "manifests", "default")
	image, err := c.ManagerImage(ctx, manifests)
	if err != nil {
		return err
	}
	if _, err := c.LoadProduct(ctx, c.Root(), image); err != nil {
		return err
	}
	if result, err := c.Kubectl(ctx, "", "apply", "-k", manifests); err != nil || result.Code != 0 {
		return errors.Join(err, fmt.Errorf("apply %s: %s", manifests, result.Stderr))
	}
	if err := c.WaitManager(ctx); err != nil {
		return err
	}
	return c.WaitProtection(ctx)
}
