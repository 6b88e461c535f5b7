rule: pvc-owner-not-added
defaults:
  old: {metadata: {labels: {app.kubernetes.io/instance: orders}}}
  message: >-
    Adding an owner to this PVC is refused: Kubernetes would delete the PVC with that owner, even while its etcd member needs the data. (pvc-owner-not-added)
cases:
- {name: it has no owner, patch: {metadata: {labels: {team: shop}}}, expect: allow}
- name: its Etcd is added with a UID that may be wrong
  patch: {metadata: {ownerReferences: [&etcd {apiVersion: quorate.dev/v1alpha1, kind: Etcd, name: orders, uid: a}]}}
  expect: deny
- name: another kind is added
  patch: {metadata: {ownerReferences: [&app {apiVersion: example.com/v1, kind: App, name: orders, uid: b}]}}
  expect: deny
- name: the UID of an owner is changed
  old: {metadata: {ownerReferences: [*app]}}
  patch: {metadata: {ownerReferences: [{apiVersion: example.com/v1, kind: App, name: orders, uid: c}]}}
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
