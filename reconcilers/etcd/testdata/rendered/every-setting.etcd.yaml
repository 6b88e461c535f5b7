spec:
  replicas: 5
  storage: {size: 32Gi, class: fast}
  etcd:
    version: v3.7.3
    clientPort: 4001
    peerPort: 7001
    quota: 4Gi
    autoCompaction: {mode: Revision, retention: "1000"}
    clientTLS: {serverSecretRef: {name: server}, clientSecretRef: {name: client}, caSecretRef: {name: ca}}
    peerTLS: {secretRef: {name: peer}}
  pod:
    labels: {example.com/team: shop, app.kubernetes.io/name: ignored}
    annotations: {example.com/owner: shop, quorate.dev/options: ignored}
    nodeSelector: {example.com/disk: ssd}
    tolerations: [{key: example.com/etcd, operator: Equal, value: "true", effect: NoExecute, tolerationSeconds: 60}]
    imagePullSecrets: [{name: registry}]
    priorityClassName: critical
    serviceAccountName: etcd
    terminationGracePeriodSeconds: 6
    antiAffinity: Preferred
    spread: Zone
    resources: {requests: {cpu: 500m, memory: 1Gi}, limits: {memory: 2Gi}}
    agentResources: {requests: {cpu: "1"}}
