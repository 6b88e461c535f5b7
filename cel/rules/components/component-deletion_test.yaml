rule: component-deletion
defaults:
  operation: DELETE
  old: {metadata: {ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}}
cases:
- name: a Service
  expect: deny
  message: 'Deleting Service sample is refused: until the controller recreates it, members or clients could not reach etcd. It is deleted together with its Etcd. (component-deletion)'
- name: the ConfigMap
  resource: v1/configmaps
  expect: deny
  message: 'Deleting ConfigMap sample is refused: until the controller recreates it, no etcd member could start. It is deleted together with its Etcd. (component-deletion)'
- name: the PodDisruptionBudget
  resource: policy/v1/poddisruptionbudgets
  expect: deny
  message: 'Deleting PodDisruptionBudget sample is refused: until the controller recreates it, evictions could cause a loss of quorum. It is deleted together with its Etcd. (component-deletion)'
- {name: a user's Service with the same labels, old: {metadata: {ownerReferences: null}}, expect: allow}
- {name: of another owner, old: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: App, name: shop, uid: b}]}}, expect: allow}
