package cli

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/api/v1alpha1"
)

// shortNames has the short name that the CRD of each kind declares. The commands work without API discovery.
var shortNames = map[string]string{
	"AdmissionRule": "qrule", "Etcd": "qe", "EtcdBackup": "qeb", "EtcdOperation": "qeo", "ExternalEtcd": "xe", "ExternalEtcdBackup": "xeb",
	"TalosCluster": "tc", "TalosEtcdBackup": "teb", "TalosMachine": "tm", "TalosOperation": "top",
}

// ParseKind returns the kind that the first part of KIND/NAME stands for, or "" unless it is one of the given kinds. As in kubectl, that
// part is the singular, the plural or the short name, in any case, and with or without the group.
func ParseKind(text string, kinds ...string) string {
	text = strings.TrimSuffix(strings.ToLower(text), "."+v1alpha1.Group)
	for _, kind := range kinds {
		if singular := strings.ToLower(kind); slices.Contains([]string{singular, singular + "s", shortNames[kind]}, text) {
			return kind
		}
	}
	return ""
}
