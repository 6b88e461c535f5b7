package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
)

// nodesPlan answers what a real node runs, of one Kubernetes minor. containerd
// is the first, as nothing on a node works without it.
func nodesPlan(root, minor string) (*plan, error) {
	tools := filepath.Join(root, "test", "tools")
	kube := filepath.Join(tools, "kubernetes-"+minor)
	kubeVersion, err := pinned(kube, "k8s.io/kubernetes")
	if err != nil {
		return nil, err
	}
	containerd, err := containerdTargets(filepath.Join(tools, "containerd"))
	if err != nil {
		return nil, err
	}
	small, err := smallNodeTargets(tools)
	if err != nil {
		return nil, err
	}
	return &plan{
		dir: filepath.Join(root, "bin", "nodes-"+minor),
		targets: slices.Concat(
			containerd,
			kubeTargets(kube, minor, kubeVersion, "kubelet", "kube-proxy", "kube-scheduler"),
			small),
	}, nil
}

// kubeadmMinor is the newest supported Kubernetes that conda-forge has.
const kubeadmMinor = "1.34"

// installKubeadm installs kubeadm, and prints its folder.
func installKubeadm(ctx context.Context, root string, stdout, stderr io.Writer) error {
	pkg := kubePackage(kubeadmMinor, "kubeadm")
	dir := filepath.Join(root, "bin", "kubeadm-"+pkg.version)
	if err := pkg.installOnce(ctx, dir, stderr); err != nil {
		return fmt.Errorf("install kubeadm: %w", err)
	}
	_, err := fmt.Fprintln(stdout, filepath.Join(dir, "bin"))
	return err
}

// containerdTargets leaves out the snapshotters that need a C compiler or tools
// that few machines have.
func containerdTargets(module string) ([]target, error) {
	const path = "github.com/containerd/containerd/v2"
	version, err := pinned(module, path)
	if err != nil {
		return nil, err
	}
	var out []target
	for _, name := range []string{"containerd", "containerd-shim-runc-v2", "ctr"} {
		out = append(out, target{
			name: name, version: version, module: module, pkg: path + "/cmd/" + name,
			flags:   []string{"-tags=no_btrfs,no_zfs,no_devmapper", "-ldflags=-s -w -X " + path + "/version.Version=" + version},
			release: containerdRelease(version, name),
		})
	}
	return out, nil
}

// smallNodeTargets are the cluster's DNS, the first process of each pod, and a
// client that looks at etcd as a person does.
func smallNodeTargets(tools string) ([]target, error) {
	const etcdctl = "go.etcd.io/etcd/etcdctl/v3"
	dns, etcd := filepath.Join(tools, "coredns"), filepath.Join(tools, "etcd-3.6")
	dnsVersion, err := pinned(dns, "github.com/coredns/coredns")
	if err != nil {
		return nil, err
	}
	etcdVersion, err := pinned(etcd, etcdctl)
	if err != nil {
		return nil, err
	}
	flags := []string{"-ldflags=-s -w"}
	return []target{
		{name: "coredns", version: dnsVersion, module: dns, pkg: ".", flags: flags, release: corednsRelease(dnsVersion)},
		{name: "pause", version: "of this repository", module: filepath.Join(tools, "build"), pkg: "./pause", flags: flags},
		{name: "etcdctl", version: etcdVersion, module: etcd, pkg: etcdctl, flags: flags, release: etcdRelease(etcdVersion, "etcdctl")},
	}, nil
}
