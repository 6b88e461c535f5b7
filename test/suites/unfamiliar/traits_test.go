//go:build linux

package unfamiliar

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/discovery"
)

// The checks in this file fail if the harness has started an ordinary cluster, on which the other steps would prove nothing.

var nodeNames = []string{"n1", "n2", "n3"}

func (s *scenario) checkVersion(t *testing.T) {
	server, err := discovery.NewDiscoveryClientForConfigOrDie(s.Config).ServerVersion()
	must(t, err)
	versions := server.GitVersion + " " + s.kubectl(t, "get", "nodes", "-o", "jsonpath={..kubeletVersion}")
	if strings.Count(versions, "v"+kubernetes+".") != 1+len(nodeNames) {
		t.Errorf("the API server and the kubelets have the versions %s, want %s", versions, kubernetes)
	}
}

func (s *scenario) checkAddresses(t *testing.T) {
	for kind, path := range map[string]string{"pods": "{..podIPs[*].ip}", "services": "{..clusterIPs[*]}"} {
		for text := range strings.SplitSeq(s.kubectl(t, "get", kind, "-A", "-o", "jsonpath="+path), " ") {
			if address, _ := netip.ParseAddr(text); !address.Is6() && text != "None" {
				t.Errorf("one of the %s has the address %q", kind, text)
			}
		}
	}
	for _, node := range nodeNames {
		if found, err := s.Exec(within(t, limit), node, "ip", "-4", "-oneline", "address", "show", "scope", "global"); err != nil || found != "" {
			t.Errorf("%s has the IPv4 addresses %q (%v)", node, found, err)
		}
	}
}

func (s *scenario) checkDomain(t *testing.T) {
	server := net.JoinHostPort(s.kubectl(t, "get", "service/kube-dns", "-n", "kube-system", "-o", "jsonpath={.spec.clusterIP}"), "53")
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) { return s.Dial(ctx, server) }}
	const service = "orders." + tenant + ".svc."
	_, err := resolver.LookupHost(within(t, limit), service+domain+".")
	must(t, err)
	if found, err := resolver.LookupHost(within(t, limit), service+"cluster.local."); err == nil {
		t.Errorf("the name in cluster.local resolves to %v", found)
	}
}

func (s *scenario) checkAdmission(t *testing.T) {
	wantRefusal := func(want, stdin string, args ...string) {
		t.Helper()
		eventually(t, "the refusal "+want, func(ctx context.Context) error {
			result, err := s.Kubectl(ctx, stdin, append(args, "-n", tenant, "--dry-run=server")...)
			if err == nil && (result.Code == 0 || !strings.Contains(result.Stderr, want)) {
				return errors.New(result.Stdout + result.Stderr)
			}
			return err
		})
	}
	wantRefusal(`violates PodSecurity "restricted`, "", "run", "plain", "--image=registry.example.com/plain")

	s.kubectl(t, "create", "role", "author", "--verb=create", "--resource=configmaps")
	s.kubectl(t, "create", "rolebinding", "author", "--role=author", "--user=author")
	const owned = `{apiVersion: v1, kind: ConfigMap, metadata: {name: owned,
  ownerReferences: [{apiVersion: v1, kind: Service, name: orders, uid: any, blockOwnerDeletion: true}]}}`
	wantRefusal("cannot set blockOwnerDeletion", owned, "create", "--as=author", "-f", "-")
}

func (s *scenario) checkProxy(t *testing.T) {
	conn, err := s.Dial(within(t, limit), s.store.Proxy)
	must(t, err)
	defer func() { must(t, conn.Close()) }()
	must(t, conn.SetDeadline(time.Now().Add(limit)))
	fmt.Fprintf(conn, "CONNECT %s:443 HTTP/1.0\r\n\r\n", strings.TrimPrefix(s.store.Endpoint, "https://"))
	if status, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(status, " 407 ") {
		t.Errorf("a request without a password gets %q (%v), want status 407", status, err)
	}
}
