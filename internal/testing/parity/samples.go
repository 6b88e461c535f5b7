package parity

import (
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/utils/ptr"
)

// texts are tried for every string; each schema keeps those that fit. Some are
// as long as a limit allows, or not of ASCII.
var texts = []any{
	"", "a", "prod", "staging", "ünïcode 😀", "no", "3.5.21", "3.6.14", "3.7.0",
	strings.Repeat("a", 63), strings.Repeat("a", 253), strings.Repeat("b", 300),
	"https://a.example.com:2379", "http://b.example.com:2380", "https://store.example.com/x",
	"@hourly", "*/5 * * * *", "22:00-04:30", "ERR_QUORUM_UNSAFE_MEMBER_REMOVAL", "8Gi", "1", "Reason", "path/to", "30s",
	"2030-01-02T15:04:05Z", "2031-12-31T23:59:59Z",
	"etcd-20300102T150405Z.snapshot.age", "age1" + strings.Repeat("q", 58),
}

// numbers are tried for every integer, beside the schema's own limits.
var numbers = []int64{0, 1, 2, 3, 5, 1 << 40}

// samplesOf gives a scalar schema's values: limits, default, enumeration, texts.
func samplesOf(s *schema.Structural) []any {
	v := ptr.Deref(s.ValueValidation, schema.ValueValidation{})
	var out []any
	for _, e := range v.Enum {
		out = append(out, e.Object)
	}
	if len(out) > 0 {
		return out
	}
	switch {
	case s.Type == "boolean":
		return []any{true, false}
	case s.XIntOrString:
		return []any{"8Gi", "500m", int64(1)}
	case s.Type == "integer":
		for _, limit := range []*float64{v.Minimum, v.Maximum} {
			if limit != nil {
				out = append(out, int64(*limit), int64(*limit)-1, int64(*limit)+1)
			}
		}
		for _, n := range numbers {
			if v.Format != "int32" || n < 1<<31 {
				out = append(out, n)
			}
		}
		return out
	}
	return texts
}

// hints are the values that rules are about, so that these meet often enough.
// Repetition is weight.
var hints = map[string][]any{
	"status.conditions[*].type":   {"ScaleOperationInProgress", "ScaleOperationInProgress", "BootstrappedWithExistingCluster", "Stalled", "Removal", "Ready", "ClusterShared"},
	"status.conditions[*].status": {"True", "True", "True", "False", "Unknown"},
	"status.conditions[*].reason": {"ScalingIn", "ScalingIn", "ScalingOut", "BootstrapMembersRemoval", "NoScaleOperation", "Joining"},

	"spec.replicas":              {int64(0), int64(1), int64(1), int64(2), int64(3), int64(5), int64(9)},
	"status.hibernatedReplicas":  {int64(1), int64(3), int64(5)},
	"status.scaleOperation.type": {"ScalingOut", "ScalingOut", "ScalingIn", "BootstrapMembersRemoval"},
	"status.scaleOperation.from": {int64(1), int64(3)},

	"spec.etcd.bootstrapWithExistingCluster.members[*].name":        sources,
	"spec.etcd.bootstrapWithExistingCluster.members[*].peerURLs[*]": {"https://src.example.com:2380", "https://moved.example.com:2380"},
	"status.bootstrapWithExistingClusterMembers[*].name":            sources,

	"spec.etcd.version":         {"3.5.21", "3.5.35", "3.6.14", "v3.6.14", "3.7.3", "v3.7.3"},
	"spec.etcd.image":           {"registry.example.com/etcd:v3.5.21", "registry.example.com:5000/etcd:3.6.14-0", "registry.example.com/etcd:v3.7.3", "10.3.9.1/etcd:latest"},
	"status.clusterVersion":     {"3.5.0", "3.6.0", "3.7.0"},
	"status.members[*].version": {"3.5.21", "3.5.35", "3.6.9", "3.6.14", "3.7.3"},

	"spec.storage.size":                  {"8Gi", "8Gi", "1Gi"},
	"spec.storage.onResize":              {"Replace", "Replace", "Replace", "Keep"},
	"status.space.volume":                {"8Gi", "8Gi", "1Gi"},
	"spec.etcd.quota":                    {"1Gi", "4Gi"},
	"spec.pod.resources.requests.memory": {"8Gi"},

	"spec.etcd.additionalAdvertisePeerURLs[*].memberName": {"it-0", "it-0", "it-0", "it-1", "other-0"},
	"spec.etcd.additionalAdvertisePeerURLs[*].urls[*]":    {"https://a.example.com:2380"},
	"status.additionalPeerURLs[*].memberName":             {"it-0", "it-0", "it-1"},
	"status.additionalPeerURLs[*].urls[*]":                {"https://a.example.com:2380"},

	"spec.etcd.metricsPort": {int64(2381), int64(2381), int64(8081)},

	"spec.etcd.auth.users[*].name": {"root", "shop", "report"},

	"spec.retention":               {int64(1), int64(48), int64(48), int64(500)},
	"spec.lifecycleExpirationDays": {int64(1), int64(15), int64(90), int64(3660)},

	"spec.endpoints[*]": {
		"https://a.example.com:2379", "https://b.example.com:2379", "http://c.example.com:2379", "https://a.example.com:2380",
	},

	"spec.continuous.interval": {"4s", "5s", "30s", "10m", "11m"},
	"spec.continuous.window":   {"10s", "24h", "24h", "720h"},

	"spec.statefulSetRef.name": {"prod", "staging"},

	"spec.etcdRef.name": {"prod", "staging"},
	"spec.confirm":      {"prod", "prod", "staging"},

	"spec.clusterRef.name":        {"prod", "staging"},
	"spec.without[*]":             {"restore-keys needs a newer Quorate", "restore-keys needs a newer Quorate", "prod-1"},
	"spec.controlPlane.count":     {int64(1), int64(3), int64(5), int64(5)},
	"spec.kind":                   {"etcd-restore", "etcd-restore", "etcd-restore", "etcd-defrag"},
	"spec.etcdRestore.confirm":    {"prod", "prod", "staging", "ünïcode 😀"},
	"spec.etcdRestore.snapshot":   {"etcd-20300102T150405Z.snapshot.age", "etcd-20300102T150405Z.snapshot.age", "etcd-latest.snapshot.age"},
	"status.etcdRestore.step":     {"Wiping", "Recovering", "Rejoining", "Reconciling"},
	"status.etcdMember.id":        {"a1", "a2"},
	"status.members[*].id":        {"a1", "a2", "a3"},
	"status.removedMembers[*].id": {"b1", "b2"},
}

// coherentSpecs have fields that fit each other, which random ones seldom do, or just one mistake that shrinking
// does not lead to. Without them, some rules would never be the only ones that refuse a pair.
var coherentSpecs = map[string][]map[string]any{
	"etcdoperations": {
		restoringKeys(map[string]any{"revision": int64(5)}),
		restoringKeys(map[string]any{"latest": true}), // It lacks a backupRef.
	},
	"talosoperations": {
		{"kind": "etcd-defrag", "clusterRef": map[string]any{"name": "prod"}},
		{ // It has neither a snapshot nor a target.
			"kind": "etcd-restore", "clusterRef": map[string]any{"name": "prod"},
			"etcdRestore": map[string]any{"confirm": "prod", "backupRef": map[string]any{"name": "prod"}},
		},
	},
}

func restoringKeys(target map[string]any) map[string]any {
	return map[string]any{
		"kind": "restore-keys", "etcdRef": map[string]any{"name": "prod"}, "confirm": "prod", "clusterID": "a1",
		"without":     []any{"restore-keys needs a newer Quorate"},
		"restoreKeys": map[string]any{"prefix": "/a", "target": target, "plannedRevision": int64(5)},
	}
}

// sources are the members of a cluster that is joined.
var sources = []any{"src-0", "src-1", "src-2", "src-3"}

// presence is how often an optional property is there; usual is for all others.
var presence = map[string]float64{
	"status": 0.95, "status.conditions": 0.9, "status.clusterID": 0.7,
	"spec.etcd": 0.85, "spec.etcd.bootstrapWithExistingCluster": 0.75, "spec.pod": 0.1, "spec.etcd.restoreFrom": 0.05,
	"spec.etcd.options": 0.05, "spec.etcd.tls": 0.25, "spec.service": 0.05, "status.authenticationEnabled": 0.1,
	"spec.restoreKeys": 0.4, "spec.restoreKeys.backupRef": 0.8, "spec.restoreKeys.snapshot": 0.7, "spec.restoreKeys.plannedRevision": 0.7, "spec.without": 0.6, "spec.clusterID": 0.7,
	"spec.etcd.additionalAdvertisePeerURLs": 0.1, "status.additionalPeerURLs": 0.95,
	"spec.etcd.autoCompaction": 0.05, "status.space": 0.6, "status.space.volume": 0.8,
	"status.space.quota": 0.8, "spec.storage.onResize": 0.5,
	"status.bootstrapWithExistingClusterMembers": 0.6, "status.scaleOperation": 0.6, "status.hibernatedReplicas": 0.7,
	"spec.etcd.quota": 0.1, "spec.pod.resources": 0.8, "spec.pod.resources.requests": 0.8, "spec.pod.resources.limits": 0.8,
	"spec.pod.resources.requests.memory": 0.8, "spec.pod.resources.limits.memory": 0.8,
	"spec.objectStore.provider": 0.6, "spec.objectStore.endpoint": 0.6, "spec.etcd.restoreFrom.objectStore.provider": 0.8,
	"spec.endpoints": 0.85, "spec.externalEtcdRef": 0.15,
	"spec.etcdRestore": 0.8, "status.etcdRestore": 0.6, "status.etcdMember": 0.7,
	"spec.restore.snapshot": 0.8, "spec.etcdRestore.snapshot": 0.85, "spec.etcd.restoreFrom.snapshot": 0.8,
	"spec.restore.target": 0.2, "spec.etcdRestore.target": 0.15, "spec.etcd.restoreFrom.target": 0.2,
}

const usual = 0.3

func presenceOf(path string) float64 {
	if share, ok := presence[path]; ok {
		return share
	}
	return usual
}
