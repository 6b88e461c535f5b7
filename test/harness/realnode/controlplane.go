//go:build linux

package realnode

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// ControlPlaneEtcd describes the API server's etcd, which has one member and requires client certificates.
type ControlPlaneEtcd struct {
	// Name and PeerURL are what a restore of the member needs.
	Name, PeerURL string
	// ClientURL is reachable from pods, and from the programs that Cluster.Command runs.
	ClientURL string
	// PKI and DataDir stand for kubeadm's /etc/kubernetes/pki and /var/lib/etcd.
	PKI, DataDir string
}

// ControlPlaneEtcd returns the addresses and the folders of the API server's etcd.
func (c *Cluster) ControlPlaneEtcd() ControlPlaneEtcd {
	host := c.options.addresses().PlaneHost
	return ControlPlaneEtcd{
		Name: planeName, PeerURL: "https://" + host + ":2380", ClientURL: "https://" + host + ":2379",
		PKI: filepath.Join(c.plane.dir, "pki"), DataDir: filepath.Join(c.plane.dir, "etcd"),
	}
}

// EtcdPrograms returns the folder with etcd and etcdutl of the newest release of a minor, such as 3.7.
func (c *Cluster) EtcdPrograms(ctx context.Context, minor string) (string, error) {
	return c.tools.build(ctx, c.options, "--etcd", minor)
}

// stopScript kills the programs that plane.sh has listed, and waits until they are gone. $1: the machine's folder.
const stopScript = `set -e
cd "$1"
mv running stopped
kill -9 $(cat stopped)
for pid in $(cat stopped); do while [ -e /proc/$pid ]; do sleep 0.1; done; done
`

// StopControlPlane kills etcd, the API server, the controller manager and the scheduler. The network and the pods keep running.
func (c *Cluster) StopControlPlane(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	_, err := c.plane.run(ctx, "/bin/sh", "-c", stopScript, "stop", c.plane.dir)
	return err
}

// StartControlPlane starts a stopped control plane with whatever is in etcd's DataDir, and waits until the API server is ready.
func (c *Cluster) StartControlPlane(ctx context.Context) error {
	if err := os.Remove(filepath.Join(c.plane.dir, "stopped")); err != nil {
		return fmt.Errorf("start the control plane: %w", err)
	}
	return c.plane.waitRunning(ctx)
}

// writeEtcdCertificates writes etcd's own CA and its certificates in kubeadm's layout.
func writeEtcdCertificates(pki, address string) error {
	ca, err := NewAuthority("etcd-ca")
	if err != nil {
		return err
	}
	member := Subject{Name: planeName, DNS: []string{planeName, "localhost"}, IPs: []string{address, "127.0.0.1"}}
	for name, subject := range map[string]Subject{
		"etcd/server":             member,
		"etcd/peer":               member,
		"etcd/healthcheck-client": {Name: "kube-etcd-healthcheck-client"},
		"apiserver-etcd-client":   {Name: "kube-apiserver-etcd-client"},
	} {
		pair, err := ca.Issue(subject)
		if err != nil {
			return err
		}
		if err := pair.Write(pki, name); err != nil {
			return err
		}
	}
	return ca.Write(pki, "etcd/ca")
}
