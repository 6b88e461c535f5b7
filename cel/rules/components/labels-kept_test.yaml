rule: labels-kept
defaults:
  old:
    metadata:
      labels: {app.kubernetes.io/name: etcd, app.kubernetes.io/instance: orders, app.kubernetes.io/managed-by: quorate}
    spec: {containers: []}
  message: >-
    Changing the labels app.kubernetes.io/name, instance or managed-by, or removing the Etcd as owner, is refused: Quorate would no longer manage or protect this object. You can add other labels; for pods, use spec.pod.labels of the Etcd. (labels-kept)
cases:
- {name: a label of one's own, patch: {metadata: {labels: {team: shop}}}, expect: allow}
- {name: name is removed, patch: {metadata: {labels: {app.kubernetes.io/name: null}}}, expect: deny}
- {name: instance is changed, patch: {metadata: {labels: {app.kubernetes.io/instance: other}}}, expect: deny}
- {name: managed-by is changed, patch: {metadata: {labels: {app.kubernetes.io/managed-by: Helm}}}, expect: deny}
- name: a PVC loses all labels
  resource: v1/persistentvolumeclaims
  old: {spec: null}
  patch: {metadata: {labels: null}}
  expect: deny
- name: a missing label is put back
  old: {metadata: {labels: {app.kubernetes.io/name: null}}}
  patch: {metadata: {labels: {app.kubernetes.io/name: etcd}}}
  expect: allow
- name: the Etcd is removed as owner
  resource: v1/configmaps
  old: {spec: null, metadata: {ownerReferences: [&etcd {apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}, &app {apiVersion: example.com/v1, kind: App, name: shop, uid: b}]}}
  patch: {metadata: {ownerReferences: [*app]}}
  expect: deny
- name: another owner is removed
  resource: v1/configmaps
  old: {spec: null, metadata: {ownerReferences: [*etcd, *app]}}
  patch: {metadata: {ownerReferences: [*etcd]}}
  expect: allow
- name: another owner is added
  resource: v1/configmaps
  old: {spec: null, metadata: {ownerReferences: [*etcd]}}
  patch: {metadata: {ownerReferences: [*etcd, *app]}}
  expect: allow
- name: by the controller
  controller: true
  fires: false
  patch: {metadata: {labels: null}}
  expect: allow
