//go:build linux

package realnode

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"text/template"
	"time"

	"github.com/siderolabs/crypto/x509"
	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	talosclient "github.com/siderolabs/talos/pkg/machinery/client"
	clientconfig "github.com/siderolabs/talos/pkg/machinery/client/config"
	"github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/role"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/internal/drain"
	"github.com/quorate/quorate/internal/talos"
	"github.com/quorate/quorate/test/harness/cluster"
)

// TalosOptions say how the nodes of a Talos cluster find and reach each other.
type TalosOptions struct {
	// Endpoint is the address of the cluster endpoint: a node's, or TalosHub for the load balancer.
	Endpoint  string
	Discovery bool
	// ControlPlaneDocuments are further YAML documents for the configuration of the control plane nodes.
	ControlPlaneDocuments string
}

// Talos is a cluster of real Talos nodes: n1 to n3 are control planes, and n4 is a worker. It has no
// scheduler and no pod network. One cluster runs at a site at a time.
type Talos struct {
	Nodes []*TalosNode
	// Bundle is the secrets bundle, as YAML.
	Bundle []byte
	// Dir has the nodes' disks and logs. Kubeconfig and Client lead to the load balancer.
	Dir, Kubeconfig string
	Client          client.Client

	secrets *secrets.Bundle
}

// StartTalos boots the nodes, bootstraps etcd on n1, and waits until the cluster is ready.
func (s *TalosSite) StartTalos(ctx context.Context, options TalosOptions) (*Talos, error) {
	t := &Talos{Dir: filepath.Join(s.Dir, "cluster")}
	if err := t.start(ctx, s, options); err != nil {
		return nil, errors.Join(fmt.Errorf("start Talos: %w%s", err, t.Logs()), t.Stop())
	}
	return t, nil
}

func (t *Talos) start(ctx context.Context, site *TalosSite, options TalosOptions) (err error) {
	if t.secrets, err = secrets.NewBundle(secrets.NewFixedClock(time.Now().Add(-time.Hour)), config.TalosVersionCurrent); err != nil {
		return err
	}
	t.secrets.Clock = secrets.NewClock()
	if t.Bundle, err = yaml.Marshal(t.secrets); err != nil {
		return err
	}
	for number := 1; number <= 4; number++ {
		name := nodeName(number)
		n := &TalosNode{Name: name, Address: TalosAddress(number), Worker: number == 4, site: site, number: number, machine: machine{name: name, dir: filepath.Join(t.Dir, name)}}
		t.Nodes = append(t.Nodes, n)
		if err := t.install(n, options); err != nil {
			return err
		}
		if err := n.PowerOn(); err != nil {
			return err
		}
	}
	if err := t.bootstrap(ctx); err != nil {
		return err
	}
	return t.WaitReady(ctx)
}

func (t *Talos) install(n *TalosNode, options TalosOptions) error {
	encode := base64.StdEncoding.EncodeToString
	values := map[string]any{
		"Name": n.Name, "Address": n.Address, "Worker": n.Worker, "Hub": TalosHub, "Endpoint": options.Endpoint, "Discovery": options.Discovery,
		"Kubernetes": n.site.Kubernetes, "Secrets": t.secrets, "ServiceAccountKey": encode(t.secrets.Certs.K8sServiceAccount.Key),
		"Documents": options.ControlPlaneDocuments,
		"Authority": func(ca *x509.PEMEncodedCertificateAndKey) string {
			if n.Worker {
				return fmt.Sprintf("{crt: %s}", encode(ca.Crt))
			}
			return fmt.Sprintf("{crt: %s, key: %s}", encode(ca.Crt), encode(ca.Key))
		},
	}
	templates, err := template.ParseFS(sources, "files/talos-*")
	if err = errors.Join(err, os.MkdirAll(n.machine.dir, 0o755)); err != nil {
		return err
	}
	for _, name := range []string{"boot.sh", "config.yaml"} {
		var text bytes.Buffer
		if err := errors.Join(templates.ExecuteTemplate(&text, "talos-"+name, values), write(n.machine.dir, name, text.Bytes())); err != nil {
			return err
		}
	}
	return nil
}

// Admin returns Talos' own client for a node. The caller closes it.
func (t *Talos) Admin(ctx context.Context, address string) (*talosclient.Client, error) {
	certificate, err := t.secrets.GenerateTalosAPIClientCertificate(role.MakeSet(role.Admin))
	if err != nil {
		return nil, err
	}
	return talosclient.New(ctx, talosclient.WithConfig(clientconfig.NewConfig("test", []string{address}, t.secrets.Certs.OS.Crt, certificate)))
}

// ApplyDocuments gives a running node its first configuration and further YAML documents, without a reboot.
func (t *Talos) ApplyDocuments(ctx context.Context, n *TalosNode, documents string) error {
	first, err := os.ReadFile(filepath.Join(n.machine.dir, "config.yaml"))
	if err != nil {
		return err
	}
	admin, err := t.Admin(ctx, n.Address)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close() }()
	request := &machineapi.ApplyConfigurationRequest{Data: fmt.Appendf(first, "---\n%s", documents), Mode: machineapi.ApplyConfigurationRequest_NO_REBOOT}
	if _, err := admin.ApplyConfiguration(ctx, request); err != nil {
		return fmt.Errorf("configure %s: %w", n.Name, err)
	}
	return nil
}

func (t *Talos) bootstrap(ctx context.Context) error {
	admin, err := t.Admin(ctx, t.Nodes[0].Address)
	if err != nil {
		return err
	}
	defer func() { _ = admin.Close() }()
	err = cluster.UntilStable(ctx, "the bootstrap", func(ctx context.Context) error {
		if err := t.Nodes[0].machine.alive(); err != nil {
			return err
		}
		return admin.Bootstrap(ctx, &machineapi.BootstrapRequest{})
	})
	if err != nil {
		return err
	}
	data, err := admin.Kubeconfig(ctx)
	if err != nil {
		return fmt.Errorf("get a kubeconfig: %w", err)
	}
	kubeconfig, err := clientcmd.Load(data)
	if err != nil {
		return err
	}
	for _, c := range kubeconfig.Clusters {
		c.Server = "https://" + TalosHub + ":6443"
	}
	t.Kubeconfig = filepath.Join(t.Dir, "kubeconfig")
	if err := clientcmd.WriteToFile(*kubeconfig, t.Kubeconfig); err != nil {
		return err
	}
	_, t.Client, err = newClient(t.Kubeconfig, 10*time.Second)
	return err
}

// WaitReady waits until every control plane node has a healthy voter, and every Node is Ready.
func (t *Talos) WaitReady(ctx context.Context) error {
	bundle, err := talos.LoadBundle(t.Bundle)
	if err != nil {
		return err
	}
	for _, n := range t.Nodes {
		api, err := talos.NewNode(bundle, talos.Options{Address: n.Address})
		if err != nil {
			return err
		}
		err = cluster.UntilStable(ctx, "node "+n.Name, func(ctx context.Context) error {
			if _, err := api.MemberID(ctx); err != nil && !n.Worker {
				return err
			}
			node := &corev1.Node{}
			if err := t.Client.Get(ctx, client.ObjectKey{Name: n.Name}, node); err != nil || drain.NodeReady(node) {
				return err
			}
			return fmt.Errorf("%w: %v", errNotYet, node.Status.Conditions)
		})
		if err = errors.Join(err, api.Close()); err != nil {
			return err
		}
	}
	return nil
}

// Etcd returns the cluster's own etcd, for Connect and Write only.
func (t *Talos) Etcd() (Etcd, error) {
	bundle, err := talos.LoadBundle(t.Bundle)
	if err != nil {
		return Etcd{}, err
	}
	direct := &clientv3.Config{TLS: bundle.EtcdTLS(), Logger: zap.NewNop()}
	for _, n := range t.Nodes[:3] {
		direct.Endpoints = append(direct.Endpoints, "https://"+n.Address+":2379")
	}
	return Etcd{Name: "Talos", WritesEvery: 50 * time.Millisecond, direct: direct}, nil
}

// Stop powers the nodes off and removes their disks.
func (t *Talos) Stop() error {
	var errs []error
	for _, n := range t.Nodes {
		errs = append(errs, n.PowerOff())
	}
	return errors.Join(append(errs, os.RemoveAll(t.Dir))...)
}

// Logs returns the last lines of each node's console and of the manager.
func (t *Talos) Logs() string {
	return lastLines(t.Dir, 15, "*/init.log", "*/ephemeral/var/log/pods/quorate-system_*/*/*.log")
}
