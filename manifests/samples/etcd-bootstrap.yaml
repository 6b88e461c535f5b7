# Migrates an existing etcd cluster to Quorate without downtime. See docs/etcd/migrate.md.
#
# The new members join the existing cluster and serve the same data. Once the
# BootstrappedWithExistingCluster condition is True, remove the old members from the list,
# or remove bootstrapWithExistingCluster entirely. The controller then removes the old
# members from etcd one at a time, until only the new members remain.
#
#   kubectl apply -f etcd-bootstrap.yaml
#   kubectl wait etcd/orders-moved --for=condition=BootstrappedWithExistingCluster --timeout=15m
#   kubectl patch etcd orders-moved --type=json \
#     -p '[{"op":"remove","path":"/spec/etcd/bootstrapWithExistingCluster"}]'
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: orders-moved
spec:
  replicas: 3
  etcd:
    # The existing cluster's version, or the next minor version.
    version: 3.6.16
    clientTLS:
      # The old and the new members must trust the same CA.
      serverSecretRef: {name: orders-moved-etcd-server}
      clientSecretRef: {name: orders-moved-etcd-client}
    peerTLS:
      secretRef: {name: orders-moved-etcd-peer}
    # Can be added only at creation: an Etcd that has its own data cannot join another
    # cluster.
    bootstrapWithExistingCluster:
      # The name and peer URLs of every existing member, from `etcdctl member list`.
      members:
      - name: orders-0
        peerURLs: ["https://orders-0.old.example.com:2380"]
      - name: orders-1
        peerURLs: ["https://orders-1.old.example.com:2380"]
      - name: orders-2
        peerURLs: ["https://orders-2.old.example.com:2380"]
      # The existing cluster's client URLs. At least one must be reachable.
      clientEndpoints:
      - https://orders-0.old.example.com:2379
      - https://orders-1.old.example.com:2379
      - https://orders-2.old.example.com:2379
