rule: pvc-finalizer-kept
defaults:
  old: {metadata: {finalizers: [kubernetes.io/pvc-protection, example.com/snapshot]}}
  message: >-
    Removing the finalizer kubernetes.io/pvc-protection is refused: the volume could be deleted while its etcd member still needs the data. Kubernetes removes the finalizer once the pod is gone. (pvc-finalizer-kept)
cases:
- {name: it is removed, patch: {metadata: {finalizers: null}}, expect: deny}
- {name: a storage driver removes its own, patch: {metadata: {finalizers: [kubernetes.io/pvc-protection]}}, expect: allow}
- name: it was gone before
  old: {metadata: {finalizers: [example.com/snapshot]}}
  patch: {metadata: {finalizers: null}}
  expect: allow
