rule: deletion-protection
defaults:
  operation: DELETE
  old: {spec: {replicas: 3, deletionProtection: true}}
  message: >-
    Deleting this Etcd is refused: spec.deletionProtection is set. To delete it, set spec.deletionProtection to false first. (deletion-protection)
cases:
- {name: protected, expect: deny}
- {name: not protected, old: {spec: {deletionProtection: null}}, expect: allow}
- {name: with its namespace, user: {name: 'system:serviceaccount:kube-system:namespace-controller'}, expect: allow}
- {name: by a controller manager without service accounts, user: {name: 'system:kube-controller-manager'}, expect: allow}
- {name: with an owner, user: {name: 'system:serviceaccount:kube-system:generic-garbage-collector'}, expect: deny}
