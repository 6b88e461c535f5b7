package main

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/quorate/quorate/test/harness/cluster"
	"github.com/quorate/quorate/test/harness/world"
)

// chart is what a minimal Helm chart installs, and alice's permission to scale it. Nothing in it refers to Quorate.
const chart = `apiVersion: v1
kind: Service
metadata: {name: search-etcd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: search-etcd}
  ports: [{name: client, port: 2379}, {name: peer, port: 2380}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: search-etcd}
spec:
  serviceName: search-etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: search-etcd}}
  template:
    metadata: {labels: {app: search-etcd}}
    spec:
      containers:
      - name: etcd
        image: registry.example.com/etcd:v3.7.3
        command:
        - etcd
        - --name=$(POD)
        - --data-dir=/var/lib/etcd/data
        - --listen-client-urls=http://0.0.0.0:2379
        - --listen-peer-urls=http://0.0.0.0:2380
        - --advertise-client-urls=http://$(POD).$(DOMAIN):2379
        - --initial-advertise-peer-urls=http://$(POD).$(DOMAIN):2380
        - "--initial-cluster=search-etcd-0=http://search-etcd-0.$(DOMAIN):2380,search-etcd-1=http://search-etcd-1.$(DOMAIN):2380,\
          search-etcd-2=http://search-etcd-2.$(DOMAIN):2380"
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: DOMAIN, value: search-etcd.plant.svc}
        volumeMounts: [{name: data, mountPath: /var/lib/etcd}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: scale}
rules: [{apiGroups: [apps], resources: [statefulsets, statefulsets/scale], verbs: [get, patch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: scale}
roleRef: {kind: Role, name: scale}
subjects: [{kind: User, name: ` + world.AliceUser + `}]
`

const externalManifest = `apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcd
metadata: {name: search-etcd}
spec: {statefulSetRef: {name: search-etcd}}`

// externalScenes protect an etcd that Quorate does not run.
func (m *members) externalScenes() []scene {
	return []scene{
		{
			"Last, a Helm chart runs another etcd as the StatefulSet search-etcd. One manifest protects it, and changes nothing in it.",
			"kubectl apply -f - <<EOF\n" + externalManifest + "\nEOF", "the ExternalEtcd is Ready", m.protectChart,
		},
		{
			"Scale the chart's StatefulSet from three members to one, which would lose the quorum.",
			"kubectl scale statefulset search-etcd --replicas=1", "refused by scale-down-keeps-quorum", m.scaleChart,
		},
	}
}

func (m *members) protectChart(ctx context.Context) error {
	result, err := m.world.Kubectl(ctx, world.Admin, chart, "-n", plantNamespace, "apply", "-f", "-")
	if err != nil {
		return err
	}
	if result.Code != 0 {
		return fmt.Errorf("install the chart: %w: %s", cluster.ErrRefused, result.Stderr)
	}
	err = cluster.UntilStable(ctx, "the chart's pods", func(ctx context.Context) error {
		set, err := m.client.AppsV1().StatefulSets(plantNamespace).Get(ctx, "search-etcd", metav1.GetOptions{})
		if err == nil && set.Status.ReadyReplicas != 3 {
			err = errNotYet
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := m.kubectl(ctx, externalManifest, "apply", "-f", "-"); err != nil {
		return err
	}
	wait := []string{"wait", "--for=condition=Ready", "--timeout=2m", "externaletcd/search-etcd"}
	m.say("alice$ kubectl " + strings.Join(wait, " "))
	return m.kubectl(ctx, "", wait...)
}

func (m *members) scaleChart(ctx context.Context) error {
	err := m.kubectl(ctx, "", "scale", "statefulset", "search-etcd", "--replicas=1")
	if err == nil || !strings.Contains(err.Error(), "(scale-down-keeps-quorum)") {
		return fmt.Errorf("expected a refusal by scale-down-keeps-quorum: %w", err)
	}
	m.say(err.Error())
	return nil
}
