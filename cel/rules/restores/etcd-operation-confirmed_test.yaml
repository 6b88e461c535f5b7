rule: etcd-operation-confirmed
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders, clusterID: c1}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    An unconfirmed operation is refused: it can lose writes, so spec.confirm must match spec.etcdRef.name. Set spec.confirm to the name of the Etcd. (etcd-operation-confirmed)
cases:
- name: the name
  expect: allow
- name: another name
  patch: {spec: {confirm: stock}}
  expect: deny
