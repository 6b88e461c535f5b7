apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata: {name: main, namespace: plant, uid: 11111111-2222-3333-4444-555555555555}
spec:
  replicas: 3
  podDisruptionBudget: Disabled
  service: {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24], labels: {team: shop, app.kubernetes.io/name: mine}, annotations: {example.com/internal: "true"}}
  storage:
    pvcMetadata: {labels: {team: shop}, annotations: {example.com/tier: gold, quorate.dev/skip-protection: "true"}}
  networkPolicy:
    metricsClients: [{namespace: monitoring}]
  etcd:
    metricsPort: 2381
    clientCertificates: Ignored
    clientTLS: {serverSecretRef: {name: server}, clientSecretRef: {name: server}}
    auth: {rootPasswordSecretRef: {name: root}}
    options: {max-txn-ops: 512, grpc-keepalive-timeout: 30s}
  pod:
    spread: Zone
    securityContext: {assignedByPlatform: true}
    topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{matchExpressions: [{key: example.com/disk, operator: In, values: [ssd]}]}]
