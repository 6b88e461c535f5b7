rule: operation-kind-known
# covers: C-1
defaults:
  operation: CREATE
cases:
- name: a restore
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters, name: prod}]
  expect: allow
- name: an unknown kind
  new: {spec: {kind: etcd-defrag, clusterRef: {name: prod}}}
  expect: deny
  message: 'An operation of this kind is refused: this version of Quorate supports only etcd-restore. Set spec.kind to etcd-restore, or upgrade Quorate. (operation-kind-known)'
