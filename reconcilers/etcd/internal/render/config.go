package render

import (
	"cmp"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/guard/rejoin"
	"github.com/quorate/quorate/internal/member/agent"
)

// ConfigKey is the key of the agents' configuration in the ConfigMap.
const ConfigKey = "guard.yaml"

// ConfigMap returns the configuration that all agents of an Etcd read: who belongs to the cluster,
// and who was removed. If defragment is set, that member defragments its database when it starts.
func ConfigMap(n Names, cluster agent.Cluster, ledger []rejoin.Removal, accepted []rejoin.ID, quota int64, defragment *guard.Member) (*corev1.ConfigMap, error) {
	config := &agent.Config{
		DataDir: dataDir, PeerURLs: n.PeerURLs("{name}"), ClientURLs: []string{n.ClientURL("{name}")},
		Cluster: cluster, Ledger: ledger, Accept: accepted, Etcd: etcdOptions(n, quota),
	}
	if defragment != nil {
		option := "bootstrap-defrag-threshold-megabytes"
		if guard.ReleaseOf(defragment.Version).Minor == 5 {
			option = "experimental-" + option
		}
		// Any member that starts meanwhile follows the option, unless it has much less to gain.
		config.Etcd[option] = max(1, (defragment.DatabaseSize-defragment.DatabaseInUse)/2>>20)
	}
	if n.Settings().ClientTLS != nil {
		config.TLS = tlsFiles(agentTLSDir)
	}
	content, err := yaml.Marshal(config)
	if err != nil {
		return nil, fmt.Errorf("encode the agents' configuration: %w", err)
	}
	meta := n.Meta(n.ConfigMap())
	// The agents read changes by themselves. Reloader would answer each of them with a rolling update, even during a repair.
	meta.Annotations = map[string]string{"reloader.stakater.com/ignore": "true"}
	return &corev1.ConfigMap{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
		ObjectMeta: meta,
		Data:       map[string]string{ConfigKey: string(content)},
	}, nil
}

// Compaction returns spec.etcd.autoCompaction, or the default that the Etcd was created with.
func Compaction(n Names) v1alpha1.AutoCompaction {
	return *cmp.Or(n.Settings().AutoCompaction, n.Etcd.Status.AutoCompaction, &v1alpha1.AutoCompaction{})
}

// etcdOptions may use only keys that mean the same from etcd 3.5 to 3.7, because etcd silently
// ignores keys that it does not know.
func etcdOptions(n Names, quota int64) map[string]any {
	options := map[string]any{
		"listen-client-urls": urlOf(n.clientScheme(), "0.0.0.0", n.clientPort()),
		"listen-peer-urls":   urlOf(n.peerScheme(), "0.0.0.0", n.peerPort()),
		// etcd then also refuses a membership change that would cost the quorum.
		"strict-reconfig-check": true,
	}
	if quota != guard.DefaultQuota {
		options["quota-backend-bytes"] = quota
	}
	if a := Compaction(n); a.Retention != "" {
		options["auto-compaction-mode"], options["auto-compaction-retention"] = strings.ToLower(a.Mode), a.Retention
	}
	if n.Settings().ClientTLS != nil {
		security := transportSecurity(clientTLSDir)
		if n.Settings().ClientCertificates == v1alpha1.ClientCertificatesIgnored {
			delete(security, "client-cert-auth")
			delete(security, "trusted-ca-file") // It alone makes etcd require certificates.
		}
		options["client-transport-security"] = security
	}
	if n.Settings().PeerTLS != nil {
		security := transportSecurity(peerTLSDir)
		if n.HasAdditionalPeerURLs() { // A load balancer changes the source address, which etcd would look for in the peer's certificate.
			security["skip-client-san-verification"] = true
			// etcd 3.5 has only a flag for that, and ignores flags beside a file. It decodes the file into the flag's field, though.
			options["PeerTLSInfo"] = map[string]any{"SkipClientSANVerify": true}
		}
		options["peer-transport-security"] = security
	}
	return options
}

// QuotaOf returns the quota in a configuration that was decoded from a ConfigMap.
func QuotaOf(config *agent.Config) int64 {
	if quota, set := config.Etcd["quota-backend-bytes"].(float64); set {
		return int64(quota)
	}
	return guard.DefaultQuota
}

// CompactionOf returns the compaction in a configuration, or nil if etcd keeps all history.
func CompactionOf(config *agent.Config) *v1alpha1.AutoCompaction {
	retention, _ := config.Etcd["auto-compaction-retention"].(string)
	for _, mode := range []string{v1alpha1.CompactionPeriodic, v1alpha1.CompactionRevision} {
		if config.Etcd["auto-compaction-mode"] == strings.ToLower(mode) {
			return &v1alpha1.AutoCompaction{Mode: mode, Retention: retention}
		}
	}
	return nil
}

func tlsFiles(dir string) *agent.TLS {
	return &agent.TLS{CertFile: dir + "/tls.crt", KeyFile: dir + "/tls.key", CAFile: dir + "/ca.crt"}
}

func transportSecurity(dir string) map[string]any {
	return map[string]any{
		"cert-file": dir + "/tls.crt", "key-file": dir + "/tls.key", "trusted-ca-file": dir + "/ca.crt", "client-cert-auth": true,
	}
}

// Strings converts a list of URLs or IDs.
func Strings[S ~string](list []S) (out []string) {
	for _, s := range list {
		out = append(out, string(s))
	}
	return out
}
