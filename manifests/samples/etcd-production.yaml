# An etcd cluster for production, with TLS, a user, a backup, metrics, a NetworkPolicy and deletion
# protection. docs/etcd/configure.md says what to change, and which Secrets to create first.
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: payments
spec:
  replicas: 3
  deletionProtection: true
  storage:
    size: 8Gi
  etcd:
    version: 3.6.16
    tls: {}
    auth:
      users:
      - name: checkout
        keys:
        - {prefix: /checkout/, access: ReadWrite}
    metricsPort: 2381
  networkPolicy:
    clients:
    - podLabels: {app: checkout}
    metricsClients:
    - namespace: monitoring
  pod:
    # Each member runs on its own node. Zone also spreads the members across zones.
    spread: Zone
    resources:
      requests: {cpu: 500m, memory: 1Gi}
      limits: {memory: 2Gi}
---
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata:
  name: payments-hourly
spec:
  etcdRef: {name: payments}
  schedule: "@hourly"
  compression: zstd
  # Retained beside the last 48 snapshots. The default has no monthly ones.
  keep: {daily: 7, weekly: 4, monthly: 6}
  # Also records the changes between snapshots.
  continuous: {interval: 30s, window: 24h}
  identityRef: {name: payments-identity}
  objectStore:
    endpoint: https://s3.example.com
    bucket: backups
    # Your Kubernetes cluster, namespace and Etcd. Each backup needs its own prefix.
    prefix: prod-eu-1/default/payments
    credentialsRef: {name: store}
