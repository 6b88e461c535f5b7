//go:build linux

package realnode

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/product"
)

// Image is a container image made of programs alone.
type Image struct {
	// Name is what manifests call it, with its tag.
	Name       string
	Entrypoint string
	User       string
	// Files are paths on this machine, each with = and its path in the image if that is
	// not the root.
	Files []string
}

const (
	pauseImage   = "registry.k8s.io/pause:3.10.1"
	coreDNSImage = "registry.k8s.io/coredns/coredns:v1.15.0"
)

// tools are the folders of the programs.
type tools struct {
	root  string // the repository's
	plane string // kube-apiserver, kube-controller-manager, kubectl, etcd
	nodes string // kubelet, containerd and the rest
	// kubeadm is empty unless kubeadm sets up the nodes.
	kubeadm string
}

func (c *Cluster) findTools(ctx context.Context) (err error) {
	c.tools, err = findTools(ctx, c.options)
	return err
}

func findTools(ctx context.Context, options Options) (t tools, err error) {
	version := "--version=" + options.Kubernetes
	if t.root, err = product.Root(ctx); err != nil {
		return t, err
	}
	if t.plane, err = t.build(ctx, options, version); err != nil {
		return t, err
	}
	t.nodes, err = t.build(ctx, options, version, "--nodes")
	return t, err
}

// build asks the repository's builder for a folder; what is there is reused.
func (t tools) build(ctx context.Context, options Options, args ...string) (string, error) {
	args = append([]string{"-C", filepath.Join(t.root, "test", "tools", "build"), "run", "."}, args...)
	return cluster.GoCommand(ctx, options.Progress, args...)
}

func (t tools) environment() []string {
	path := []string{t.nodes, t.plane, "/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}
	if t.kubeadm != "" {
		path = slices.Insert(path, 2, t.kubeadm)
	}
	return []string{"PATH=" + strings.Join(path, ":"), "HOME=/"}
}

func (t tools) pause() Image {
	return Image{Name: pauseImage, Entrypoint: "/pause", User: "65535:65535", Files: []string{filepath.Join(t.nodes, "pause")}}
}

func (t tools) coreDNS() Image {
	return Image{Name: coreDNSImage, Entrypoint: "/coredns", Files: []string{filepath.Join(t.nodes, "coredns")}}
}

// archive makes the image's archive, unless it is there, and answers its path.
func (c *Cluster) archive(ctx context.Context, image Image) (string, error) {
	path := filepath.Join(c.claim.dir, "images", strings.NewReplacer("/", "-", ":", "-").Replace(image.Name)+".tar")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	args := []string{"-C", filepath.Join(c.tools.root, "release"), "run", ".", "image", "--out", path, "--name", image.Name}
	if image.Entrypoint != "" {
		args = append(args, "--entrypoint", image.Entrypoint)
	}
	if image.User != "" {
		args = append(args, "--user", image.User)
	}
	if _, err := cluster.GoCommand(ctx, c.options.Progress, append(args, image.Files...)...); err != nil {
		return "", fmt.Errorf("make the image %s: %w", image.Name, err)
	}
	return path, nil
}

func (c *Cluster) archives() []string {
	paths, _ := filepath.Glob(filepath.Join(c.claim.dir, "images", "*.tar")) // the pattern is right
	return paths
}

// LoadImage brings an image to every node that is on.
func (c *Cluster) LoadImage(ctx context.Context, image Image) error {
	path, err := c.archive(ctx, image)
	if err != nil {
		return err
	}
	return c.LoadArchive(ctx, path)
}

// LoadArchive brings an image to every node that is on, as kind load image-archive does.
func (c *Cluster) LoadArchive(ctx context.Context, path string) error {
	return c.importImage(ctx, path)
}

// LoadArchiveAs also gives the image a name, as if the nodes had pulled it from a registry.
func (c *Cluster) LoadArchiveAs(ctx context.Context, path, name string) error {
	return c.importImage(ctx, "--index-name", name, path)
}

func (c *Cluster) importImage(ctx context.Context, args ...string) error {
	var all errgroup.Group
	for _, n := range c.nodes {
		if n.alive() != nil {
			continue
		}
		all.Go(func() error {
			_, err := n.run(ctx, append([]string{"ctr", "-n", "k8s.io", "images", "import"}, args...)...)
			return err
		})
	}
	return all.Wait()
}
