//go:build linux

package realnode

import (
	"context"
	"crypto/rand"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// kubeadmMinor is the version that test/tools/build installs, and kubeadmEtcd is that version's default.
	kubeadmMinor, kubeadmEtcd = "1.34", "3.6"
	// kubeadmEndpoint is the control plane's name in each node's /etc/hosts.
	kubeadmEndpoint = "api.example.com"
)

// Kubeadm is a control plane that the real kubeadm has set up. Each node has its own /etc and /usr/local/bin, and disks at
// /var/lib/etcd and /mnt/backup. There is no systemd, kube-proxy or DNS, and a node that has lost power stays off.
type Kubeadm struct {
	cluster *Cluster
}

// kubeadmValues are what the templates need for kubeadm.
type kubeadmValues struct {
	Version, EtcdTag, Endpoint, CertificateKey string
}

// StartKubeadm runs kubeadm init on n1, and kubeadm join --control-plane on the other nodes. After an error nothing is left running.
func StartKubeadm(ctx context.Context, nodes int) (*Kubeadm, error) {
	k := &Kubeadm{&Cluster{options: Options{Progress: os.Stderr, Kubernetes: kubeadmMinor}}}
	err := k.cluster.runSteps(ctx, []step{
		{"finding the programs of a node", k.findTools},
		{"taking a place on this machine", k.cluster.prepare},
		{"making images", k.makeImages},
		{"starting the switch", k.cluster.powerPlane},
		{"running kubeadm", func(ctx context.Context) error { return k.form(ctx, nodes) }},
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start a cluster with kubeadm: %w%s", err, k.Logs()), k.Stop())
	}
	return k, nil
}

func (k *Kubeadm) findTools(ctx context.Context) (err error) {
	c := k.cluster
	if err := c.findTools(ctx); err != nil {
		return err
	}
	c.tools.kubeadm, err = c.tools.build(ctx, c.options, "--kubeadm")
	return err
}

func (k *Kubeadm) makeImages(ctx context.Context) error {
	c := k.cluster
	version, err := exec.CommandContext(ctx, filepath.Join(c.tools.kubeadm, "kubeadm"), "version", "-o", "short").Output()
	if err != nil {
		return fmt.Errorf("read kubeadm's version: %w", err)
	}
	etcd, err := c.EtcdPrograms(ctx, kubeadmEtcd)
	if err != nil {
		return err
	}
	key := make([]byte, 32)
	_, _ = rand.Read(key) // It never fails.
	v := &kubeadmValues{
		Version: strings.TrimSpace(string(version)), EtcdTag: strings.TrimPrefix(filepath.Base(etcd), "etcd-") + "-0",
		Endpoint: kubeadmEndpoint, CertificateKey: fmt.Sprintf("%x", key),
	}
	c.files.kubeadm = v
	for program, tag := range map[string]string{
		filepath.Join(etcd, "etcd"):                             v.EtcdTag,
		filepath.Join(c.tools.plane, "kube-apiserver"):          v.Version,
		filepath.Join(c.tools.plane, "kube-controller-manager"): v.Version,
		filepath.Join(c.tools.nodes, "kube-scheduler"):          v.Version,
	} {
		image, err := controlPlaneImage(program, tag)
		if err == nil {
			_, err = c.archive(ctx, image)
		}
		if err != nil {
			return err
		}
	}
	_, err = c.archive(ctx, c.tools.pause())
	return err
}

// controlPlaneImage includes the program's loader, if it has one. conda-forge's programs need a loader, but no library.
func controlPlaneImage(program, tag string) (Image, error) {
	name := filepath.Base(program)
	image := Image{Name: "registry.k8s.io/" + name + ":" + tag, User: "0", Files: []string{program + "=/usr/local/bin/" + name}}
	file, err := elf.Open(program)
	if err != nil {
		return image, fmt.Errorf("read %s: %w", program, err)
	}
	defer func() { _ = file.Close() }() // It is only read.
	section := file.Section(".interp")
	if section == nil {
		return image, nil
	}
	data, err := section.Data()
	if err != nil {
		return image, err
	}
	loader := strings.TrimRight(string(data), "\x00")
	target, err := filepath.EvalSymlinks(loader)
	image.Files = append(image.Files, target+"="+loader)
	return image, err
}

func (k *Kubeadm) form(ctx context.Context, nodes int) error {
	if err := k.cluster.plane.waitRunning(ctx); err != nil {
		return err
	}
	first := nodeName(1)
	for range nodes {
		node, err := k.AddMachine(ctx)
		if err == nil {
			err = k.PointEndpoint(ctx, node, first)
		}
		if err != nil {
			return err
		}
		if node == first {
			_, err = k.Shell(ctx, node, "kubeadm init --config kubeadm.yaml --upload-certs >&2")
		} else {
			err = k.Join(ctx, node, first)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// AddMachine starts a node that is ready for kubeadm, and has the cluster's kubeadm.yaml in its Dir.
func (k *Kubeadm) AddMachine(ctx context.Context) (node string, _ error) {
	m, err := k.cluster.addNode()
	if err != nil {
		return "", err
	}
	return m.name, m.waitRunning(ctx)
}

// PointEndpoint makes the control plane's name lead from one node to another.
func (k *Kubeadm) PointEndpoint(ctx context.Context, from, to string) error {
	_, err := k.Shell(ctx, from, fmt.Sprintf(`printf '127.0.0.1 localhost\n%s %s\n' >/etc/hosts`, k.Address(to), kubeadmEndpoint))
	return err
}

// Join adds a machine to the control plane that runs on another node.
func (k *Kubeadm) Join(ctx context.Context, node, running string) error {
	key := k.cluster.files.kubeadm.CertificateKey
	command, err := k.Shell(ctx, running, "kubeadm token create --print-join-command --certificate-key "+key)
	if err == nil {
		_, err = k.Shell(ctx, node, strings.TrimSpace(command)+" --skip-phases preflight >&2")
	}
	return err
}

// Address returns a node's IP address.
func (k *Kubeadm) Address(node string) string {
	return ipv4.node(1 + slices.IndexFunc(k.cluster.nodes, func(m *machine) bool { return m.name == node }))
}

// Dir returns a node's working directory, which this process and all nodes see under the same path. The node's disks are below it.
func (k *Kubeadm) Dir(node string) string { return filepath.Join(k.cluster.Dir(), node) }

// shellTimeout is several times what kubeadm join takes.
const shellTimeout = 3 * time.Minute

// Shell runs a script in a node's Dir, with the administrator's kubeconfig, until a command fails. It returns the standard output.
func (k *Kubeadm) Shell(ctx context.Context, node, script string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, shellTimeout)
	defer cancel()
	return k.cluster.Exec(ctx, node, "env", "--chdir", k.Dir(node), "HOME="+k.Dir(node), "KUBECONFIG=/etc/kubernetes/admin.conf",
		"bash", "-e", "-o", "pipefail", "-c", script)
}

// Running returns the IDs of a node's running containers that have one of these names. It needs no API server.
func (k *Kubeadm) Running(ctx context.Context, node string, names ...string) ([]string, error) {
	list := "ctr -n k8s.io containers list --quiet"
	for _, name := range names {
		list += ` 'labels."io.kubernetes.container.name"==` + name + `'`
	}
	named, err := k.Shell(ctx, node, list)
	if err != nil {
		return nil, err
	}
	tasks, err := k.Shell(ctx, node, "ctr -n k8s.io tasks list --quiet")
	return slices.DeleteFunc(strings.Fields(named), func(id string) bool { return !strings.Contains(tasks, id) }), err
}

// Signal sends a signal, such as SIGKILL, to a node's running container of this name.
func (k *Kubeadm) Signal(ctx context.Context, node, container, signal string) error {
	ids, err := k.Running(ctx, node, container)
	if err != nil || len(ids) != 1 {
		return errors.Join(err, fmt.Errorf("%s runs %d containers named %s", node, len(ids), container))
	}
	return k.cluster.signal(ctx, node, ids[0], signal)
}

// Kill takes the power from a node.
func (k *Kubeadm) Kill(ctx context.Context, node string) error { return k.cluster.Kill(ctx, node) }

// Logs returns the last lines of each program's and each container's log.
func (k *Kubeadm) Logs() string {
	if k.cluster.claim == nil {
		return ""
	}
	return lastLines(k.cluster.Dir(), 25, "*/*.log", "*/var/log/pods/*/*/*.log")
}

// Stop ends all nodes, and removes what they wrote.
func (k *Kubeadm) Stop() error { return k.cluster.Stop() }
