rule: pvc-owner-not-added
defaults:
  old: {metadata: {labels: {app.kubernetes.io/instance: orders}}}
  message: >-
    Adding an owner to this PVC is refused: Kubernetes would delete the PVC with that owner, even while its etcd member needs the data. Only the PVC's own Etcd can be added as an owner. (pvc-owner-not-added)
cases:
- {name: it has no owner, patch: {metadata: {labels: {team: shop}}}, expect: allow}
- name: its Etcd is added
  patch: {metadata: {ownerReferences: [&etcd {apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}}
  expect: allow
- name: another kind with the Etcd's name is added
  patch: {metadata: {ownerReferences: [&app {apiVersion: example.com/v1, kind: App, name: orders, uid: b}]}}
  expect: deny
- name: another Etcd is added
  patch: {metadata: {ownerReferences: [{apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: carts, uid: c}]}}
  expect: deny
- name: a second owner is added
  old: {metadata: {ownerReferences: [*etcd]}}
  patch: {metadata: {ownerReferences: [*etcd, *app]}}
  expect: deny
- name: earlier owners stay
  old: {metadata: {ownerReferences: [*etcd, *app]}}
  patch: {metadata: {labels: {team: shop}}}
  expect: allow
- name: an owner is removed
  old: {metadata: {ownerReferences: [*app]}}
  patch: {metadata: {ownerReferences: null}}
  expect: allow
- name: its Etcd is added together with the label
  old: {metadata: {labels: {app.kubernetes.io/instance: null}}}
  patch: {metadata: {labels: {app.kubernetes.io/instance: orders}, ownerReferences: [*etcd]}}
  expect: allow
