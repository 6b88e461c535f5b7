package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/dial"
	"github.com/quorate/quorate/internal/base/pause"
)

// A restore replaces all pods at once. etcd looks its peers up every four seconds to probe them, so a
// DNS cache answers with the old addresses until long after the new pods have started. Nobody has asked
// for the addresses of the headless Service, though, or for the names of those addresses. The agent asks
// that way, and gives etcd the result in a hosts file. Two members connect if one knows the other.

const (
	// HostsFile is beside etcd's configuration once the cluster has been restored, and is etcd's /etc/hosts after a staged restore.
	HostsFile = "hosts"
	// podHostsFile is written by the kubelet.
	podHostsFile = "/etc/hosts"
	// peersHeading begins the part of HostsFile that expires.
	peersHeading = "\n# The other members, until DNS caches have expired.\n"
	// cachedFor is how long the DNS servers of many clusters cache an answer.
	cachedFor = 30 * time.Second
	// lookupTimeout bounds all lookups together.
	lookupTimeout = 2 * time.Second
)

type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, address string) ([]string, error)
}

// Tests replace these.
var (
	clusterDNS    resolver = net.DefaultResolver
	clusterDomain          = dial.ClusterDomain
)

func (a *Agent) hostsFile() string { return filepath.Join(filepath.Dir(a.EtcdConfig), HostsFile) }

// writeHosts writes HostsFile for a restored cluster. began is when the pod's first container started. Only
// members that start from staged data start together, so no other waits for the addresses.
func (a *Agent) writeHosts(ctx context.Context, began time.Time, wasStaged bool) error {
	if len(a.Replaced) == 0 {
		return nil
	}
	c, id, err := a.load()
	if err != nil {
		return err
	}
	content, err := os.ReadFile(podHostsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if wasStaged && c.Cluster.Replicas > 1 {
		// The first answer is cached for all members, so it must have at least the pod that asks.
		if pause.For(ctx, publishDelay()-time.Since(began)) != nil {
			return context.Cause(ctx)
		}
		entries, err := peerEntries(ctx, id.PeerURLs[0])
		if err != nil {
			a.Log.Info("cannot find the addresses of all members, so etcd may wait for DNS", "because", err)
		}
		if len(entries) > 0 {
			a.Log.Info("found the new addresses of other members", "hosts", entries)
			content = append(content, peersHeading+strings.Join(entries, "\n")+"\n"...)
		}
	}
	return replaceFile(a.hostsFile(), content)
}

// peerEntries returns lines of a hosts file for the other pods of the Service in a peer URL.
func peerEntries(ctx context.Context, peerURL string) (entries []string, _ error) {
	u, err := url.Parse(peerURL)
	if err != nil || clusterDomain() == "" || !strings.HasSuffix(u.Hostname(), ".svc") {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	own, service, _ := strings.Cut(u.Hostname(), ".")
	fullService := service + "." + clusterDomain() + "."
	addresses, err := clusterDNS.LookupHost(ctx, fullService)
	errs := []error{err}
	for _, address := range addresses {
		names, err := clusterDNS.LookupAddr(ctx, address)
		errs = append(errs, err)
		for _, name := range names {
			// etcd also looks a peer's address up to match a wildcard in its certificate, which may have either name.
			if pod, rest, _ := strings.Cut(name, "."); rest == fullService && pod != own {
				entries = append(entries, fmt.Sprintf("%s %s %s.%s", address, strings.TrimSuffix(name, "."), pod, service))
			}
		}
	}
	return entries, errors.Join(errs...)
}

// expireHosts removes the other members from HostsFile once DNS is up to date, because their next pods
// have other addresses. It keeps the file itself, which is mounted into etcd's container.
func (a *Agent) expireHosts(ctx context.Context) {
	info, err := os.Stat(a.hostsFile())
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	wait := cachedFor
	if err == nil {
		wait -= max(0, time.Since(info.ModTime()))
	}
	for ; pause.For(ctx, wait) == nil; wait = keepEvery {
		content, err := os.ReadFile(a.hostsFile())
		if at := bytes.Index(content, []byte(peersHeading)); at >= 0 {
			err = os.Truncate(a.hostsFile(), int64(at))
		}
		if err == nil {
			return
		}
		a.Log.Warn("cannot remove the other members from etcd's hosts file", "error", err)
	}
}
