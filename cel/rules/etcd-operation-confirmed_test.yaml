rule: etcd-operation-confirmed
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    An operation without the Etcd's name is refused: confirm must repeat spec.etcdRef.name, since writes may be lost. Set confirm to the Etcd's name. (etcd-operation-confirmed)
cases:
- name: the name
  expect: allow
- name: another name
  patch: {spec: {confirm: stock}}
  expect: deny
