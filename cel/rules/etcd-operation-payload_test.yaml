rule: etcd-operation-payload
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    A payload of another kind, or none, is refused: spec.restore belongs to kind restore and to no other. Give the operation the payload of its kind. (etcd-operation-payload)
cases:
- name: a recovery
  expect: allow
- name: a recovery with a snapshot
  patch: {spec: {restore: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: deny
- name: a restore
  patch: {spec: {kind: restore, restore: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: allow
- name: a restore without a snapshot
  patch: {spec: {kind: restore}}
  expect: deny
