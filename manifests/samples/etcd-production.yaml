# An etcd cluster for production, with certificates that Quorate issues and renews, etcd's own
# metrics, resource requests, and members spread across zones. Clients mount the Secret
# payments-client-tls. See docs/etcd/tls.md.
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: payments
spec:
  replicas: 3
  storage:
    size: 8Gi
  etcd:
    version: 3.6.16
    tls: {}
    metricsPort: 2381
  pod:
    # Each member runs on its own node. Zone also spreads the members across zones.
    spread: Zone
    resources:
      requests: {cpu: 500m, memory: 1Gi}
      limits: {memory: 2Gi}
