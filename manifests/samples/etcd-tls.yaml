# An etcd cluster with your own client and peer certificates. It requires cert-manager
# (https://cert-manager.io). See docs/etcd/connect.md.
#
#   kubectl apply -n default -f etcd-tls.yaml
#
# If you change the namespace or the name, update the certificates' dnsNames to match.
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: orders
spec:
  replicas: 3
  storage:
    size: 16Gi
  etcd:
    version: 3.6.16
    # etcd rejects writes at this database size. Keep it well below the volume size.
    quotaBackendBytes: 4294967296 # 4 GiB
    # Each Secret contains tls.crt, tls.key and ca.crt. Renewed certificates are used
    # without a restart.
    clientTLS:
      serverSecretRef: {name: orders-etcd-server}
      clientSecretRef: {name: orders-etcd-client}
    peerTLS:
      secretRef: {name: orders-etcd-peer}
  pod:
    # Each member runs on its own node. Zone also spreads the members across zones.
    spread: Zone
    resources:
      requests: {cpu: 500m, memory: 1Gi}
      limits: {memory: 2Gi}
---
# The server certificate. Clients connect to the Service names, and the controller connects
# to individual members by the wildcard names. Add localhost only if your own clients use
# that name, for example through kubectl port-forward.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: orders-etcd-server
spec:
  secretName: orders-etcd-server
  commonName: orders
  dnsNames:
  - orders.default.svc
  - orders.default.svc.cluster.local
  - "*.orders-peer.default.svc"
  - "*.orders-peer.default.svc.cluster.local"
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: {name: orders-etcd}
---
# The client certificate of the controller and the agents. Issue a similar one for each of
# your applications.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: orders-etcd-client
spec:
  secretName: orders-etcd-client
  # If etcd authentication is enabled, this must be an etcd user with the root role.
  commonName: root
  usages: [digital signature, key encipherment, client auth]
  issuerRef: {name: orders-etcd}
---
# The peer certificate. Both names are required. Members connect to each other by the first
# name, and verify incoming connections with a reverse DNS lookup, which returns the second.
# Replace cluster.local if your cluster uses another domain.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: orders-etcd-peer
spec:
  secretName: orders-etcd-peer
  commonName: orders-peer
  dnsNames:
  - "*.orders-peer.default.svc"
  - "*.orders-peer.default.svc.cluster.local"
  usages: [digital signature, key encipherment, server auth, client auth]
  issuerRef: {name: orders-etcd}
---
# A dedicated CA for this cluster. Any client with a certificate from this CA can connect.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: orders-etcd
spec:
  ca: {secretName: orders-etcd-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: orders-etcd-ca
spec:
  secretName: orders-etcd-ca
  commonName: orders-etcd
  isCA: true
  duration: 87600h # ten years
  # By default, cert-manager renews a CA with a new key, and certificates from before and after
  # that renewal would reject each other.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {name: orders-etcd-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: orders-etcd-self-signed
spec:
  selfSigned: {}
