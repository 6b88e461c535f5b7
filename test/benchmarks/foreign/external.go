package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/disrupt"
)

const externalEtcds, chartNamespaces = 100, 10

// Selectors keep other namespaces, and the deletions of other pods, from the match conditions. Selecting every StatefulSet's pods, instead
// of the members by name, takes 1.34 times as long.
var besideExternalEtcds = []operation{
	{"100 ExternalEtcds: delete a pod in another namespace", 1.1, stopPod(disrupt.DeletePod, namespace, true)},
	{"100 ExternalEtcds: evict a pod in another namespace", 1.1, stopPod(disrupt.Evict, namespace, true)},
	{"100 ExternalEtcds: delete a pod beside them", 1.1, stopPod(disrupt.DeletePod, "charts-0", false)},
	{"100 ExternalEtcds: delete a StatefulSet's pod beside them", 1.1, stopPod(disrupt.DeletePod, "charts-0", true)},
	{"100 ExternalEtcds: evict a pod beside them", 1.1, stopPod(disrupt.Evict, "charts-0", true)},
}

// No pod of these StatefulSets runs. The webhooks list their objects all the same, and the manager checks them as often as healthy ones.
const (
	chartNamespace = `---
{apiVersion: v1, kind: Namespace, metadata: {name: charts-%[1]d}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: charts-%[1]d}}
`
	chartStatefulSet = `---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd-%[1]d, namespace: charts-%[2]d}
spec:
  replicas: 3
  selector: {matchLabels: {app: etcd-%[1]d}}
  template:
    metadata: {labels: {app: etcd-%[1]d}}
    spec: {containers: [{name: etcd, image: etcd}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`
	externalEtcd = `---
apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcd
metadata: {name: etcd-%[1]d, namespace: charts-%[2]d}
spec: {statefulSetRef: {name: etcd-%[1]d}}
`
)

// createExternalEtcds gives both sides the StatefulSets, and returns once the webhooks of the first side list them all.
func createExternalEtcds(ctx context.Context, with, without *cluster.Cluster) error {
	var charts, externals strings.Builder
	for i := range chartNamespaces {
		fmt.Fprintf(&charts, chartNamespace, i)
	}
	for i := range externalEtcds {
		fmt.Fprintf(&charts, chartStatefulSet, i, i%chartNamespaces)
		fmt.Fprintf(&externals, externalEtcd, i, i%chartNamespaces)
	}
	if err := errors.Join(without.Apply(ctx, charts.String()), with.Apply(ctx, charts.String()+externals.String())); err != nil {
		return err
	}
	result, err := with.Kubectl(ctx, with.Admin().Kubeconfig,
		"wait", "externaletcds", "--all", "--all-namespaces", "--timeout=2m",
		`--for=jsonpath={.status.conditions[?(@.type=="Protected")].reason}=MembersUnknown`)
	if err == nil && result.Code != 0 {
		err = fmt.Errorf("wait for the ExternalEtcds: %s", result.Stderr)
	}
	return err
}
