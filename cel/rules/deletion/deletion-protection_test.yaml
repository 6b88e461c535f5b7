rule: deletion-protection
defaults:
  operation: DELETE
  old: {metadata: {name: orders, namespace: shop}, spec: {replicas: 3}, status: {clusterID: cdf818194e3a8c32}}
  message: >-
    Deleting Etcd orders is refused: it is protected, because all its members would stop. To allow the deletion, first run: kubectl patch -n shop etcds.quorate.dev/orders --type=merge -p '{"spec":{"deletionProtection":false}}' (deletion-protection)
cases:
- {name: formed, expect: deny}
- {name: formed and hibernated, old: {spec: {replicas: 0}}, expect: deny}
- {name: formed and not protected, old: {spec: {deletionProtection: false}}, expect: allow}
- {name: not formed, old: {status: {clusterID: null}}, expect: allow}
- {name: not formed but protected, old: {spec: {deletionProtection: true}, status: {clusterID: null}}, expect: deny}
- {name: already being deleted, old: {metadata: {deletionTimestamp: '2030-01-02T15:04:05Z', finalizers: [quorate.dev/etcd]}}, expect: allow}
- {name: with its namespace, user: {name: 'system:serviceaccount:kube-system:namespace-controller'}, expect: allow}
- {name: by a controller manager without service accounts, user: {name: 'system:kube-controller-manager'}, expect: allow}
- {name: with an owner, user: {name: 'system:serviceaccount:kube-system:generic-garbage-collector'}, expect: deny}
