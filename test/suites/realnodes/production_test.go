//go:build linux

package realnodes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	pages "github.com/quorate/quorate/test/harness/manual"
	"github.com/quorate/quorate/test/harness/realnode"
)

// The manifest is applied as it stands. Only its object store does not exist, and is replaced afterwards.
// The Etcd then moves to certificates of its own.
func TestManualOfProduction(t *testing.T) {
	installed(t)
	const section = "run-in-production"
	page, err := pages.Read(shared.Root(), "docs/etcd/configure.md")
	must(t, err)
	example, err := page.Example(section, "yaml")
	must(t, err)
	commands := page.Commands(section)
	sample := filepath.Join(shared.Root(), "manifests", "samples", "etcd-production.yaml")
	if content, err := os.ReadFile(sample); err != nil || !strings.HasSuffix(strings.TrimSpace(string(content)), strings.TrimSpace(example)) {
		t.Fatalf("the page and the sample differ (%v)", err)
	}
	_, err = shared.LoadEtcd(t.Context(), "3.6")
	must(t, err)
	for node := range strings.FieldsSeq(kubectl(t, "get", "nodes", "-o", "jsonpath={.items[*].metadata.name}")) {
		kubectl(t, "label", "--overwrite", "node", node, corev1.LabelTopologyZone+"="+node)
	}
	s := secured{t, realnode.Etcd{Cluster: shared, Namespace: "default", Name: "payments"}}
	t.Cleanup(func() {
		kubectlLater(t, "label", "nodes", "--all", corev1.LabelTopologyZone+"-")
		kubectlLater(t, "delete", "--wait=false", "-f", sample)
		kubectlLater(t, "delete", "--ignore-not-found", "secret/own-server", "secret/own-root", "secret/own-peer")
	})
	kubectl(t, "apply", "-f", sample)
	// The sample's store is a placeholder, and the Etcd starts only once its backup has seen that there is no earlier data.
	kubectl(t, "wait", "--for=jsonpath={.status.lastErrors[0].code}=ERR_EARLIER_DATA", "--timeout=3m", "etcd/payments")
	startStore(t)
	patch, err := yaml.YAMLToJSON([]byte("{spec: {" + store + "}}"))
	must(t, err)
	kubectl(t, "patch", "etcdbackup/payments-hourly", "--type=merge", "-p", string(patch))
	s.settle(3)
	for _, line := range commands[len(commands)-2:] {
		typeLine(t, line)
	}

	w := written(t, s.with("payments-quorate-root"))
	for role, ca := range map[string]string{"server": "client", "root": "client", "peer": "peer"} {
		data := s.reissued("payments-quorate-"+role, "payments-quorate-"+ca+"-ca")
		must(t, shared.Client.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: "own-" + role}, Data: data}))
	}
	before := members(t, s.Etcd)
	s.change(`{"etcd": {"tls": null, "peerTLS": {"secretRef": {"name": "own-peer"}},
		"clientTLS": {"serverSecretRef": {"name": "own-server"}, "clientSecretRef": {"name": "own-root"}}}}`)
	s.settle(3)
	for i, pod := range members(t, s.Etcd) {
		if pod.UID == before[i].UID {
			t.Errorf("pod %s still has Quorate's certificates", pod.Name)
		}
	}
	goesOn(t, w, 20)
	t.Logf("the longest pause in the move to own certificates was %s", w.LongestPause())
	c, err := s.with("payments-quorate-user-checkout").Connect(t.Context())
	must(t, err)
	_, err = c.Put(within(t, limit), "/checkout/cart", "")
	must(t, err)
	must(t, c.Close())
}
