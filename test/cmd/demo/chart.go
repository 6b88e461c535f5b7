package main

import (
	"context"

	corev1 "k8s.io/api/core/v1"
)

// chartManifests is what a minimal Helm chart installs. Nothing in it refers to Quorate.
const chartManifests = `apiVersion: v1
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
        image: registry.example.com/etcd:v3.6.16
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
`

const externalManifest = `apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcd
metadata: {name: search-etcd}
spec: {statefulSetRef: {name: search-etcd}}
`

func (s *story) chart() chapter {
	return chapter{"A chart's etcd", "A Helm chart runs another etcd, with three members, as the StatefulSet search-etcd.", []scene{
		{"One manifest puts the gate in front of it. No data moves, and the chart's objects stay as they are.", "it is Ready", s.protectChart},
		s.refusal("alice scales the StatefulSet down to one member.", "scale-down-keeps-quorum", "scale statefulset search-etcd --replicas=1", ""),
		s.refusal("She deletes the StatefulSet, as helm uninstall does.", "statefulset-kept", "delete statefulset search-etcd", ""),
		{"The quorum can spare one member, so she can delete one pod.", "admitted", s.deleteFirstChartPod},
		s.refusal("A second pod has to wait until the first one is back.", "member-needed", "delete pod search-etcd-1", ""),
	}}
}

func (s *story) protectChart(ctx context.Context) error {
	if _, err := s.kubectlAsAdmin(ctx, chartManifests, "apply", "-f", "-"); err != nil {
		return err
	}
	if err := s.awaitReadyPods(ctx, "search-etcd", 3); err != nil {
		return err
	}
	if err := s.succeed(ctx, "apply -f -", externalManifest); err != nil {
		return err
	}
	return s.succeed(ctx, "wait --for=condition=Ready --timeout=2m externaletcd/search-etcd", "")
}

// deleteFirstChartPod keeps the new pod from starting, so that the next scene does not race with it.
func (s *story) deleteFirstChartPod(ctx context.Context) error {
	s.world.Nodes.HoldPod(func(p *corev1.Pod) bool { return p.Namespace == plantNamespace && p.Name == "search-etcd-0" })
	return s.succeed(ctx, "delete pod search-etcd-0", "")
}
