//go:build linux

package move

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/quorate/quorate/test/harness/realnode"
)

// ownCertificates takes the place of tls and auth in the page's Etcd.
const ownCertificates = `    clientTLS: {serverSecretRef: {name: orders-moved-server}, clientSecretRef: {name: orders-moved-client}}
    peerTLS: {secretRef: {name: orders-moved-peer}}
`

func TestManualOfMovingFromMachines(t *testing.T) {
	target := newSide(t, "new", "machines", "orders-moved")
	machines, err := network.AddMachines(within(t, limit))
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(machines.Logs())
		}
	})
	issueCertificates(t, machines, target)
	credentials := target.credentials("client")
	source := machines.Etcd(clientv3.Config{Endpoints: startPlainEtcd(t, machines, target), TLS: credentials})
	app := startApplication(t, source)

	target.create(regexp.MustCompile(`    tls: \{\}\n    auth:\n(      .*\n)+`).ReplaceAllString(target.example(newEtcd), ownCertificates))
	target.shell(target.example(waitForJoin))
	app.wantNoDowntime("joining")
	for name, want := range map[string]bool{target.host("new", 0): true, "orders-moved-0.orders-moved-peer.machines.svc.cluster.local": false} {
		if _, err := machines.Exec(within(t, limit), "getent", "hosts", name); (err == nil) != want {
			t.Errorf("the machines look up %s with %v, want an address: %t", name, err, want)
		}
	}

	app.switchTo(target.with(credentials))
	target.removeField("bootstrapWithExistingCluster")
	target.awaitReady(replicas)
	app.wantNoDowntime("removing the source")

	target.dropURLs()
	app.wantNoDowntime("dropping the URLs")
	target.wantAlone("client")
	app.wantAllKeys(app.etcd)
}

// issueCertificates writes the machines' files and the new Etcd's Secrets, all from one CA.
func issueCertificates(t *testing.T, machines *realnode.Site, target *side) {
	ca, err := realnode.NewAuthority("orders")
	must(t, err)
	must(t, ca.Write(machines.Dir(), "ca"))
	issue := func(subject realnode.Subject) {
		pair, err := ca.Issue(subject)
		must(t, err)
		must(t, pair.Write(machines.Dir(), subject.Name))
	}
	const members = "*.orders-moved-peer.machines.svc"
	peer := realnode.Subject{Name: "peer", DNS: []string{members, members + ".cluster.local"}}
	for i := range replicas {
		issue(realnode.Subject{Name: fmt.Sprint("orders-", i), DNS: []string{target.host("old", i)}, IPs: []string{machines.Address(i + 1)}})
		peer.DNS = append(peer.DNS, target.host("new", i))
	}
	for _, subject := range []realnode.Subject{peer, {Name: "client"}, {Name: "server", DNS: []string{members, "orders-moved.machines.svc"}}} {
		issue(subject)
		target.kubectl(fmt.Sprintf("create secret generic orders-moved-%[1]s --from-file=tls.crt=%[2]s/%[1]s.crt,tls.key=%[2]s/%[1]s.key,%[2]s/ca.crt", subject.Name, machines.Dir()))
	}
}

// startPlainEtcd starts the members that the page's Etcd lists, with the flag that the page requires.
func startPlainEtcd(t *testing.T, machines *realnode.Site, target *side) (endpoints []string) {
	programs, err := target.Cluster.EtcdPrograms(within(t, buildTimeout), minor)
	must(t, err)
	var members []string
	for i := range replicas {
		network.Publish(target.host("old", i), machines.Address(i+1))
		members = append(members, fmt.Sprintf("orders-%d=https://%s:2380", i, target.host("old", i)))
		endpoints = append(endpoints, "https://"+machines.Address(i+1)+":2379")
	}
	for i := range replicas {
		name := fmt.Sprint("orders-", i)
		flags := strings.Fields(fmt.Sprintf(`--name=%[1]s --initial-cluster=%[4]s --peer-skip-client-san-verification
			--listen-client-urls=https://%[2]s:2379 --advertise-client-urls=https://%[3]s:2379
			--listen-peer-urls=https://%[2]s:2380 --initial-advertise-peer-urls=https://%[3]s:2380
			--client-cert-auth --trusted-ca-file=ca.crt --cert-file=%[1]s.crt --key-file=%[1]s.key
			--peer-client-cert-auth --peer-trusted-ca-file=ca.crt --peer-cert-file=%[1]s.crt --peer-key-file=%[1]s.key`,
			name, machines.Address(i+1), target.host("old", i), strings.Join(members, ",")))
		must(t, machines.Spawn(within(t, limit), name, append([]string{filepath.Join(programs, "etcd")}, flags...)...))
	}
	return endpoints
}
