rule: statefulset-deletion
defaults:
  operation: DELETE
  old: {metadata: {ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}, spec: {replicas: 3}}
  message: >-
    Deleting the StatefulSet of an Etcd is refused: all members would stop at once. To stop them, set spec.replicas of the Etcd to 0. To remove them, delete the Etcd. (statefulset-deletion)
cases:
- {name: without options, expect: deny}
- {name: with its pods, options: {propagationPolicy: Background}, expect: deny}
- {name: of a single member, old: {spec: {replicas: 1}}, expect: deny}
- {name: without its pods, options: {propagationPolicy: Orphan}, expect: allow}
- {name: while it has no pods, old: {spec: {replicas: 0}}, expect: allow}
- {name: orphaned by its Etcd, old: {metadata: {ownerReferences: null}}, expect: allow}
- {name: of another owner, old: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: App, name: shop, uid: b}]}}, expect: allow}
