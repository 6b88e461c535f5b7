rule: statefulset-scale
defaults:
  subresource: scale
  old: {metadata: {name: orders, namespace: shop}, spec: {replicas: 3}}
  patch: {spec: {replicas: 1}}
  message: >-
    Scaling the StatefulSet of an Etcd is refused: pods would stop or start while etcd's membership stays the same, which can cause a loss of quorum. Change spec.replicas of the Etcd instead: kubectl scale -n shop etcd/orders --replicas=1 (statefulset-scale)
cases:
- {name: to one, expect: deny}
- {name: to the same size, patch: {spec: {replicas: 3}}, expect: allow}
- {name: protection is skipped, old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, expect: allow}
- {name: protection is not skipped, old: {metadata: {annotations: {quorate.dev/skip-protection: 'false'}}}, expect: deny}
- {name: an annotation sent along skips nothing, raw: true, patch: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, expect: deny}
