//go:build linux

package realnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/test/harness/cluster"
)

// Options say what cluster to start.
type Options struct {
	// Nodes is their number, 3 if it is 0. They are called n1, n2 and so on, and have no zones.
	Nodes int
	// Progress hears what is being done, a line each. Nil means standard error.
	Progress io.Writer
	// Kubernetes is a minor version, such as 1.33. Empty means that of the other tests.
	Kubernetes string
	// IPv6 leaves the nodes, pods and Services without IPv4 addresses, except on loopback.
	IPv6 bool
	// Domain is the cluster's DNS domain. Empty means cluster.local.
	Domain string
	// AdmissionPlugins are enabled in addition to those of a kubeadm cluster.
	AdmissionPlugins []string

	site int // the number in a Network, or 0
}

// Cluster is a cluster of real nodes that runs. Kill, PowerOn, LoadImage and Stop are not
// for several goroutines at once.
type Cluster struct {
	// Kubeconfig is the administrator's, and good for every program on this machine.
	Kubeconfig string
	// Config is the same for Go clients.
	Config *rest.Config
	// Client knows Kubernetes' own kinds and Quorate's.
	Client client.Client

	options Options
	tools   tools
	claim   *claim
	plane   *machine
	nodes   []*machine
	door    net.Listener // leads to the API server
	files   *files
}

// startTimeout bounds the start of the processes, with everything built.
const startTimeout = 5 * time.Minute

// Start builds what is missing, starts the cluster and waits until every node is ready and
// DNS answers. After an error nothing is left running; the error ends with the last lines
// of the logs.
func Start(ctx context.Context, options Options) (*Cluster, error) {
	if options.Nodes == 0 {
		options.Nodes = 3
	}
	if options.Progress == nil {
		options.Progress = os.Stderr
	}
	c := &Cluster{options: options}
	if err := c.start(ctx); err != nil {
		err = fmt.Errorf("start a cluster of nodes: %w%s", err, c.Logs())
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context) error {
	return c.runSteps(ctx, []step{
		{"finding the programs of a node", c.findTools},
		{"taking a place on this machine", c.prepare},
		{"making images", c.makeImages},
		{"starting the control plane", c.startPlane},
		{fmt.Sprintf("starting %d nodes", c.options.Nodes), c.startNodes},
		{"waiting for nodes and DNS", c.waitReady},
	})
}

type step struct {
	what string
	do   func(context.Context) error
}

func (c *Cluster) runSteps(ctx context.Context, steps []step) error {
	for _, step := range steps {
		began := time.Now()
		if err := step.do(ctx); err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
		_, _ = fmt.Fprintf(c.options.Progress, "nodes: %s: %.0f s\n", step.what, time.Since(began).Seconds())
	}
	return nil
}

// prepare claims a place on this machine and fills it.
func (c *Cluster) prepare(context.Context) (err error) {
	if c.claim, err = newClaim(); err != nil {
		return err
	}
	c.files, err = newFiles(c.claim, c.options)
	return err
}

func (c *Cluster) makeImages(ctx context.Context) error {
	for _, image := range []Image{c.tools.pause(), c.tools.coreDNS()} {
		if _, err := c.archive(ctx, image); err != nil {
			return err
		}
	}
	return nil
}

// powerPlane starts the control plane's machine, to which the nodes are connected.
func (c *Cluster) powerPlane(context.Context) error {
	c.plane = &machine{name: planeName, dir: filepath.Join(c.claim.dir, planeName)}
	if err := c.files.plane(); err != nil {
		return err
	}
	return c.plane.powerOn("plane.sh", c.tools.environment(), func(int) error { return nil })
}

func (c *Cluster) startPlane(ctx context.Context) (err error) {
	if err := c.powerPlane(ctx); err != nil {
		return err
	}
	if c.door, err = c.plane.forward(c.options.addresses().apiServer()); err != nil {
		return err
	}
	if c.Kubeconfig, err = c.files.kubeconfig(c.claim.dir, "admin", "https://"+c.door.Addr().String()); err != nil {
		return err
	}
	if c.Config, c.Client, err = newClient(c.Kubeconfig, 0); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err = cluster.UntilStable(ctx, "the API server", func(ctx context.Context) error {
		if err := c.plane.alive(); err != nil {
			return err
		}
		// The controller manager makes it, so that runs too.
		return c.Client.Get(ctx, client.ObjectKey{Namespace: "kube-system", Name: "default"}, &corev1.ServiceAccount{})
	})
	if err != nil {
		return err
	}
	addons, err := c.files.addons()
	if err != nil {
		return err
	}
	return c.Apply(ctx, addons)
}

func newClient(kubeconfig string, timeout time.Duration) (*rest.Config, client.Client, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, nil, fmt.Errorf("read the administrator's kubeconfig: %w", err)
	}
	config.QPS, config.Timeout = -1, timeout // tests wait for the server, not for themselves
	kinds := runtime.NewScheme()
	if err := errors.Join(scheme.AddToScheme(kinds), v1alpha1.AddToScheme(kinds)); err != nil {
		return nil, nil, fmt.Errorf("list the kinds of objects: %w", err)
	}
	c, err := client.New(config, client.Options{Scheme: kinds})
	if err != nil {
		return nil, nil, fmt.Errorf("make the administrator's client: %w", err)
	}
	return config, c, nil
}

func (c *Cluster) startNodes(context.Context) error {
	for range c.options.Nodes {
		if _, err := c.addNode(); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) addNode() (*machine, error) {
	number := len(c.nodes) + 1
	m := &machine{name: nodeName(number), dir: filepath.Join(c.claim.dir, nodeName(number))}
	if err := c.files.node(number, c.archives()); err != nil {
		return nil, err
	}
	c.nodes = append(c.nodes, m)
	return m, c.PowerOn(m.name)
}

func (c *Cluster) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for _, n := range c.nodes {
		if err := c.WaitReady(ctx, n.name); err != nil {
			return err
		}
	}
	return cluster.UntilStable(ctx, "DNS", func(ctx context.Context) error {
		return c.Deployed(ctx, "kube-system", "coredns")
	})
}

// Deployed answers what a Deployment still lacks.
func (c *Cluster) Deployed(ctx context.Context, namespace, name string) error {
	d := &appsv1.Deployment{}
	if err := c.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, d); err != nil {
		return err
	}
	s, want := d.Status, *d.Spec.Replicas
	if s.ObservedGeneration < d.Generation || s.UpdatedReplicas < want || s.ReadyReplicas < want || s.Replicas > want {
		return fmt.Errorf("%s: of %d replicas %d are new, %d are ready, %d exist: %w", name, want, s.UpdatedReplicas, s.ReadyReplicas, s.Replicas, errNotYet)
	}
	return nil
}

var errNotYet = errors.New("not yet")

// WaitReady waits until Kubernetes calls the node ready.
func (c *Cluster) WaitReady(ctx context.Context, node string) error {
	m, err := c.find(node)
	if err != nil {
		return err
	}
	return cluster.UntilStable(ctx, "node "+node, func(ctx context.Context) error {
		if err := m.alive(); err != nil {
			return fmt.Errorf("%w%s", err, lastLines(m.dir, 4, "*.log"))
		}
		n := &corev1.Node{}
		if err := c.Client.Get(ctx, client.ObjectKey{Name: node}, n); err != nil {
			return err
		}
		for _, condition := range n.Status.Conditions {
			if condition.Type == corev1.NodeReady && condition.Status != corev1.ConditionTrue {
				return fmt.Errorf("%w: %s", errNotYet, condition.Message)
			}
		}
		return nil
	})
}

// Stop ends every container, node and the control plane, and removes what they wrote. A
// second call does nothing.
func (c *Cluster) Stop() error {
	if c.door != nil {
		_ = c.door.Close()
	}
	if c.claim == nil {
		return nil
	}
	defer func() { c.claim = nil }()
	return c.claim.release()
}

// Logs answers the last lines of each program's log, for an error or a failing test.
func (c *Cluster) Logs() string {
	if c.claim == nil {
		return ""
	}
	return lastLines(c.claim.dir, 8, "*/*.log")
}

// lastLines returns the ends of the files below dir that match the patterns.
func lastLines(dir string, count int, patterns ...string) string {
	var paths []string
	for _, pattern := range patterns {
		found, _ := filepath.Glob(filepath.Join(dir, pattern)) // the pattern is right
		paths = append(paths, found...)
	}
	var text strings.Builder
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil || len(content) == 0 {
			continue
		}
		lines := strings.Split(strings.TrimSpace(string(content)), "\n")
		name, _ := strings.CutPrefix(path, dir+"/")
		fmt.Fprintf(&text, "\n--- %s\n%s", name, strings.Join(lines[max(0, len(lines)-count):], "\n"))
	}
	return text.String()
}
