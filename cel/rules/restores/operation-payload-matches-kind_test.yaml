rule: operation-payload-matches-kind
# covers: C-1
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters, name: prod}]
cases:
- name: a restore with its payload
  expect: allow
- name: a restore without its payload
  patch: {spec: {etcdRestore: null}}
  expect: deny
  message: 'This operation is refused: spec.etcdRestore is required for kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind. (operation-payload-matches-kind)'
- name: the payload under another kind
  patch: {spec: {kind: etcd-defrag}}
  expect: {verdict: deny, also: [operation-kind-known]}
  message: 'This operation is refused: spec.etcdRestore is required for kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind. (operation-payload-matches-kind)'
- name: another kind without the payload
  patch: {spec: {kind: etcd-defrag, etcdRestore: null}}
  expect: {verdict: deny, rule: operation-kind-known}
  message: 'An operation of this kind is refused: this version of Quorate supports only etcd-restore. Set spec.kind to etcd-restore, or upgrade Quorate. (operation-kind-known)'
