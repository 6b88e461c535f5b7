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
	"strconv"
	"strings"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// Network connects sites, such as clusters, through a router that has no way out. A site reaches only the other sites'
// public addresses, and all its connections come from one translated address. The sites share the names of Publish.
// Add one site at a time.
type Network struct {
	tools  tools
	claim  *claim
	router *machine
	names  sync.Map // from a fully qualified name to its net.IP

	sites    int
	clusters []*Cluster
	doors    []io.Closer
	contexts *api.Config
}

// Site is a cluster's or some machines' part of a Network.
type Site struct {
	number  int
	gateway *machine
	router  *machine
}

// routerAddress also serves DNS.
const routerAddress = "198.18.0.1"

// routerScript prepares the router. Cut fills the set "cut".
const routerScript = `set -e
ip link set lo up
ip addr add ` + routerAddress + `/32 dev lo
echo 1 >/proc/sys/net/ipv4/ip_forward
nft -f - <<N
table ip links {
  set cut { type ipv4_addr; }
  chain forward { type filter hook forward priority 0; ip daddr @cut drop; ip saddr @cut drop; }
}
N
`

// uplinkScript runs on the router. $1: the site's number, $2: the ID of its gateway's first process on this machine.
const uplinkScript = `set -e
ip link add "site$1" type veth peer name uplink netns "$2"
ip addr add "198.18.$1.1/24" dev "site$1"
ip link set "site$1" up
ip route add "198.19.$1.0/24" via "198.18.$1.2"
`

// gatewayScript runs on a site's gateway, which has all public addresses of the site. $1: the site's number.
const gatewayScript = `set -e
ip link set lo up
ip addr add "198.19.$1.1/24" dev lo
ip addr add "198.18.$1.2/24" dev uplink
ip link set uplink up
ip route add 198.18.0.0/15 via "198.18.$1.1"
nft -f - <<N
table ip translation {
  chain postrouting { type nat hook postrouting priority 100; oifname "uplink" masquerade; }
}
N
`

// StartNetwork starts a router without sites.
func StartNetwork(ctx context.Context) (*Network, error) {
	n := &Network{contexts: api.NewConfig()}
	if err := n.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start a network of sites: %w", err), n.Stop())
	}
	return n, nil
}

func (n *Network) start(ctx context.Context) (err error) {
	if n.tools, err = findTools(ctx, Options{Progress: os.Stderr}); err != nil {
		return err
	}
	if n.claim, err = newClaim(); err != nil {
		return err
	}
	if n.router, err = n.startMachine(ctx, "router"); err != nil {
		return err
	}
	if err := n.router.configure(ctx, routerScript); err != nil {
		return err
	}
	return n.startDNS()
}

func (n *Network) startMachine(ctx context.Context, name string) (*machine, error) {
	m := &machine{name: name, dir: filepath.Join(n.claim.dir, name)}
	script, err := sources.ReadFile("files/site.sh")
	err = errors.Join(err, os.Mkdir(m.dir, 0o755), write(m.dir, "site.sh", script), write(m.dir, "resolv.conf", []byte("nameserver "+routerAddress+"\n")))
	if err != nil {
		return nil, err
	}
	if err := m.powerOn("site.sh", n.tools.environment(), func(int) error { return nil }); err != nil {
		return nil, err
	}
	return m, m.waitRunning(ctx)
}

func (n *Network) newSite() *Site {
	n.sites++
	return &Site{number: n.sites, router: n.router}
}

func (s *Site) connect(ctx context.Context, gateway *machine) error {
	s.gateway = gateway
	number := strconv.Itoa(s.number)
	if err := s.router.configure(ctx, uplinkScript, number, strconv.Itoa(gateway.cmd.Process.Pid)); err != nil {
		return err
	}
	return gateway.configure(ctx, gatewayScript, number)
}

// AddMachines adds a site that knows nothing of Kubernetes. Its programs listen on its public addresses.
func (n *Network) AddMachines(ctx context.Context) (*Site, error) {
	s := n.newSite()
	m, err := n.startMachine(ctx, "site"+strconv.Itoa(s.number))
	if err != nil {
		return nil, err
	}
	return s, s.connect(ctx, m)
}

// AddCluster starts a cluster whose Services of type LoadBalancer get public addresses. The name is its context in Shell.
func (n *Network) AddCluster(ctx context.Context, name string, options Options) (*Cluster, error) {
	s := n.newSite()
	options.site = s.number
	c, err := Start(ctx, options)
	if err != nil {
		return nil, err
	}
	n.clusters = append(n.clusters, c)
	if err := s.connect(ctx, c.plane); err != nil {
		return nil, err
	}
	go (&balancers{cluster: c, site: s}).run()
	door, err := n.router.listen("127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	n.doors = append(n.doors, door)
	go relay(door, func() (net.Conn, error) { return c.plane.dial(context.Background(), ipv4.apiServer()) })
	n.contexts.Clusters[name] = &api.Cluster{Server: "https://" + door.Addr().String(), CertificateAuthority: c.Config.CAFile}
	n.contexts.AuthInfos[name] = &api.AuthInfo{ClientCertificate: c.Config.CertFile, ClientKey: c.Config.KeyFile}
	n.contexts.Contexts[name] = &api.Context{Cluster: name, AuthInfo: name}
	return c, clientcmd.WriteToFile(*n.contexts, filepath.Join(n.router.dir, "kubeconfig"))
}

// Shell runs a script as an administrator does, whose kubeconfig has a context for each cluster, and who
// reaches every public address even while it is cut. It returns what the script printed.
func (n *Network) Shell(ctx context.Context, script string) (string, error) {
	return n.router.run(ctx, "env", "--chdir="+n.router.dir, "HOME="+n.router.dir, "KUBECONFIG="+filepath.Join(n.router.dir, "kubeconfig"),
		"bash", "-euo", "pipefail", "-c", script)
}

// Cut silently drops all packets of the connections that other sites have made or make to some public addresses.
// Connections in the other direction keep working, so a link is fully broken only if the addresses at both ends are cut.
func (n *Network) Cut(ctx context.Context, addresses ...string) (heal func(context.Context) error, _ error) {
	const script = `nft "$1" element ip links cut "{ $2 }"`
	list := strings.Join(addresses, ", ")
	return func(ctx context.Context) error { return n.router.configure(ctx, script, "delete", list) }, n.router.configure(ctx, script, "add", list)
}

// Stop ends the router and all sites, and removes what they wrote.
func (n *Network) Stop() error {
	var errs []error
	for _, door := range n.doors {
		errs = append(errs, door.Close())
	}
	for _, c := range n.clusters {
		errs = append(errs, c.Stop())
	}
	if n.claim != nil {
		errs = append(errs, n.claim.release())
	}
	return errors.Join(errs...)
}

// Address returns one of the site's public addresses, from 1 to 254.
func (s *Site) Address(host int) string { return fmt.Sprintf("198.19.%d.%d", s.number, host) }

// Etcd returns an etcd that a site of machines reaches at some IP addresses.
func (s *Site) Etcd(config clientv3.Config) Etcd {
	config.Logger, config.DialOptions = zap.NewNop(), []grpc.DialOption{grpc.WithContextDialer(s.gateway.dial)}
	return Etcd{direct: &config}
}

// Logs returns the last lines of the output of each program that Spawn has started.
func (s *Site) Logs() string { return lastLines(s.Dir(), 20, "*.log") }

// Dir is the working directory of the programs that Spawn starts.
func (s *Site) Dir() string { return s.gateway.dir }

// Exec runs a command on a site of machines, and returns what it printed.
func (s *Site) Exec(ctx context.Context, args ...string) (string, error) {
	return s.gateway.run(ctx, args...)
}

// Spawn starts a program on a site of machines. Its output goes to NAME.log.
func (s *Site) Spawn(ctx context.Context, name string, args ...string) error {
	return s.gateway.spawn(ctx, name, args...)
}
