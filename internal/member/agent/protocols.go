package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/guard/rejoin/tombstone"
)

// CheckProtocolsFile is beside the configuration file while an Etcd adopts volumes. Only those know whether their members use TLS.
const CheckProtocolsFile = "check-protocols"

// These are the contents of CheckProtocolsFile. A spec that names TLS decides the clients' protocol itself.
const (
	CheckPeerPort  = "peers"
	CheckBothPorts = "peers,clients"
)

// ErrOtherProtocol means that the members on a disk, or their clients, do not use the configured protocol.
var ErrOtherProtocol = errors.New("the volume's members use another protocol")

// Protocols says which of a member's ports use TLS.
type Protocols struct {
	PeerTLS   bool `json:"peerTLS"`
	ClientTLS bool `json:"clientTLS"`
}

const protocolsFormat = " [peerTLS=%t clientTLS=%t]"

// ListensWithPeerTLS reports whether etcd's peer port is configured with TLS.
func (c *Config) ListensWithPeerTLS() bool {
	urls, _ := c.Etcd["listen-peer-urls"].(string)
	return isHTTPS(urls)
}

func isHTTPS(url string) bool { return strings.HasPrefix(url, "https://") }

// checkProtocols passes a database that cannot be read. Its member then starts as the spec says, or with TLS.
func (a *Agent) checkProtocols(ctx context.Context, c *Config, id Identity) error {
	ports, err := os.ReadFile(filepath.Join(filepath.Dir(a.ConfigFile), CheckProtocolsFile))
	if err != nil {
		return nil //nolint:nilerr // The file exists only during an adoption.
	}
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	stored, _ := a.Witnesses.Membership(ctx, c.DataDir)
	configured := Protocols{PeerTLS: c.ListensWithPeerTLS(), ClientTLS: c.TLS != nil}
	if found := otherProtocols(stored.Members, id, configured, string(ports) == CheckBothPorts); found != nil {
		return fmt.Errorf("%w: the controller will restart the pod with that protocol"+protocolsFormat,
			ErrOtherProtocol, found.PeerTLS, found.ClientTLS)
	}
	return nil
}

// otherProtocols returns nil if each of the Etcd's own members has a peer URL with the configured protocol, and if the clients
// can keep theirs.
func otherProtocols(members []tombstone.Member, id Identity, configured Protocols, comparesClients bool) *Protocols {
	_, service, _ := strings.Cut(id.PeerURLs[0], id.Name+".")
	found := configured
	var clientURLs []string
	for _, m := range members {
		own := slices.DeleteFunc(slices.Clone(m.PeerURLs), func(u string) bool { return !strings.HasSuffix(u, "."+service) })
		if len(own) > 0 && !slices.ContainsFunc(own, func(u string) bool { return isHTTPS(u) == configured.PeerTLS }) {
			found.PeerTLS = !configured.PeerTLS
		}
		clientURLs = append(clientURLs, m.ClientURLs...)
	}
	found.ClientTLS = slices.ContainsFunc(clientURLs, isHTTPS)
	if found.PeerTLS != configured.PeerTLS || comparesClients && len(clientURLs) > 0 && found.ClientTLS != configured.ClientTLS {
		return &found
	}
	return nil
}

// awaitsPeerCertificate reports whether this pod is from before TLS between members was added. etcd would exit for lack of the
// files, although it needs none while the other members still have their HTTP URLs.
func (c *Config) awaitsPeerCertificate() bool {
	security, _ := c.Etcd["peer-transport-security"].(map[string]any)
	file, _ := security["cert-file"].(string)
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist) && !c.ListensWithPeerTLS()
}

// parseProtocols reads the fields that end the text of ErrOtherProtocol. It returns nil for any other text.
func parseProtocols(r Result) *Protocols {
	var found Protocols
	_, err := fmt.Sscanf(r.Text[max(0, strings.LastIndex(r.Text, " [")):], protocolsFormat, &found.PeerTLS, &found.ClientTLS)
	if err != nil || r.Cause != CauseOtherProtocol {
		return nil
	}
	return &found
}

// onceAcceptingPeers returns a probe that also requires checkOwnPeerPort, until that has passed once. A member whose
// certificate etcd rejects is healthy for as long as the leader listens without TLS. The rolling update has to stop at it.
func (a *Agent) onceAcceptingPeers(ready func(context.Context) error) func(context.Context) error {
	var hasPassed atomic.Bool
	return func(ctx context.Context) error {
		err := ready(ctx)
		if err == nil && !hasPassed.Load() {
			err = a.checkOwnPeerPort(ctx)
			a.obstacles.setWaiting(err)
			hasPassed.Store(err == nil)
		}
		return err
	}
}

// checkOwnPeerPort connects as another member would, while the members switch to TLS.
func (a *Agent) checkOwnPeerPort(ctx context.Context) error {
	c, id, err := a.started()
	if err != nil || len(id.PeerURLs) < 2 || c.Cluster.Replicas < 2 || !c.ListensWithPeerTLS() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	security, _ := c.Etcd["peer-transport-security"].(map[string]any)
	file := func(option string) string { return fmt.Sprint(security[option]) }
	files := &TLS{CertFile: file("cert-file"), KeyFile: file("key-file"), CAFile: file("trusted-ca-file")}
	response, err := get(ctx, files, "", id.PeerURLs[len(id.PeerURLs)-1]+"/version", nil)
	if err != nil {
		return fmt.Errorf("the peer port rejects the members' certificate, and etcd's log says why: %w", err)
	}
	return response.Body.Close()
}
