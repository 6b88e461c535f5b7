rule: volume-kept
defaults:
  old:
    metadata:
      labels: {quorate.dev/member-of: orders}
      finalizers: [kubernetes.io/pv-protection]
      ownerReferences: [&node {apiVersion: v1, kind: Node, name: node-a, uid: a}, &other {apiVersion: v1, kind: Node, name: node-b, uid: b}]
    spec: {claimRef: {namespace: shop, name: data-orders-0, uid: c}}
    status: {phase: Bound}
  messageContains: an etcd member could lose its data
cases:
- {name: the reclaim policy, patch: {spec: {persistentVolumeReclaimPolicy: Retain}}, expect: allow}
- {name: the claim's UID, patch: {spec: {claimRef: {uid: null}}}, expect: deny}
- {name: the claim's name, patch: {spec: {claimRef: {name: other}}}, expect: deny}
- {name: the claim's namespace, patch: {spec: {claimRef: {namespace: other}}}, expect: deny}
- {name: the label is removed, patch: {metadata: {labels: null}}, expect: deny}
- {name: the label is changed, patch: {metadata: {labels: {quorate.dev/member-of: other}}}, expect: deny}
- {name: the label is added, old: {metadata: {labels: null}}, patch: {metadata: {labels: {quorate.dev/member-of: orders}}}, expect: allow}
- {name: the finalizer is removed, patch: {metadata: {finalizers: null}}, expect: deny}
- {name: without the finalizer, old: {metadata: {finalizers: null}}, patch: {metadata: {labels: {team: shop}}}, expect: allow}
- {name: an owner is added, patch: {metadata: {ownerReferences: [*node, {<<: *other, uid: d}]}}, expect: deny}
- {name: an owner is removed, patch: {metadata: {ownerReferences: [*node]}}, expect: allow}
